import APIDocuments
import Catalog
import Delta
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The hashes by which a client finds out which parts of a file it needn't transfer.
///
/// Without `piece_size`, the response has the hash of each block. With it, the response has a
/// `PieceSum` for each *piece* of that size in a range of blocks, so that a client can find the
/// unchanged bytes within a block.
enum SumOperations {
    private static let blockBytes = Int(CatalogLimits.blockBytes)
    /// The maximum number of block hashes in a page, which covers 16 GiB.
    private static let pageBlocks = 4_096

    static func get(_ request: FilesRequest) async throws -> BlockHashesDocument? {
        let (file, subject) = (try request.file, try request.subject)
        let version = try request.version
        let offset = try self.blocks("offset", in: 0...Int.max / Self.blockBytes / 2, request)
        let length = try self.blocks("length", in: 1...FileBlocks.maxReadBlocks, request)
        let pieceBytes = try self.pieceBytes(request)
        if pieceBytes == nil {
            try RequestValue.refuse(request.parameter("length"), "length", "without piece_size")
        }
        let found = try await request.find(file, version: version, withBytes: true)
        guard found.located.isPresent else { throw DriveRefusal.noSuchItem }
        guard let object = found.object else { throw DriveRefusal.wrongKind }
        let loop = request.exchange.loop
        // Sums tell enough about the content to confirm a guess of it.
        request.drives.reads.note(found.item, in: file.drive, by: subject, on: loop)
        let reader = try await request.drive(file.drive).read(object, of: found.item, on: loop)
        guard let pieceBytes else {
            return try await self.document(hashesOf: reader, from: offset, request)
        }
        let range = UInt64(offset * Self.blockBytes)..<UInt64((offset + length) * Self.blockBytes)
        var sums = ByteWriter()
        let blocks = FileBlocks(reader)
        do throws {
            try await blocks.hashPieces(of: range, pieceBytes: pieceBytes, crc: .crc32c) {
                PieceSum(crc32c: $0.crc, sha256: $0.sha256).encode(into: &sums)
            }
        } catch AccessError.unreadable { throw Refusal.baseGone }
        var headers = request.exchange.makeHeaders()
        headers.addChecked("Cache-Control", "no-store")
        headers.addChecked("Content-Type", "application/octet-stream")
        await request.exchange.respond(.ok, headers, body: sums.bytes)
        return nil
    }

    private static func document(
        hashesOf reader: ObjectReader, from first: Int, _ request: FilesRequest
    ) async throws -> BlockHashesDocument {
        let blocks = FileBlocks(reader, forClients: true)
        let hashes = try await blocks.hashes(from: first, limit: Self.pageBlocks)
        // `hashes` has 32 bytes for each block.
        let next = first + hashes.count / 32
        return BlockHashesDocument(
            versionID: "\(reader.head.version)", size: reader.head.size,
            blocks: Base64.encode(hashes),
            nextOffset: next < blocks.count ? next * Self.blockBytes : nil)
    }

    /// Reads a parameter in bytes as a number of blocks. It defaults to the lowest in `range`.
    private static func blocks(
        _ name: String, in range: ClosedRange<Int>, _ request: FilesRequest
    ) throws -> Int {
        let bounds = range.lowerBound * Self.blockBytes...range.upperBound * Self.blockBytes
        let bytes = try request.number(name, in: bounds, default: bounds.lowerBound)
        guard bytes.isMultiple(of: Self.blockBytes) else {
            throw Refusal.invalid(name, "\(name) must be a multiple of 4 MiB")
        }
        return bytes / Self.blockBytes
    }

    private static func pieceBytes(_ request: FilesRequest) throws -> Int? {
        guard request.parameter("piece_size") != nil else { return nil }
        let bytes = try request.number("piece_size", in: PieceSum.pieceSizes, default: 0)
        guard bytes.nonzeroBitCount == 1 else {
            throw Refusal.invalid("piece_size", "piece_size must be a power of two")
        }
        return bytes
    }
}
