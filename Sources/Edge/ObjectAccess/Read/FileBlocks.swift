import CachePolicy
import Catalog
import Cryptography
import IORuntime
import Primitives
import Wire

/// The 4 MiB blocks of a file, and their hashes.
///
/// A write may record a `BlockDigest` with the chunk in which each block ends, so hashes come from
/// the manifest. Blocks without one are read, such as those of inline files.
///
/// A file may consist of other files' chunks, which bring their digests along. `block(_:)` is the
/// one place that decides whether such a digest holds here. Say that the first block of a file is
/// the chunks A and B, of 2 MiB each. An upload of X, B and C reuses B, whose digest now ends the
/// first block again, and has the right size. But it names A and B, so the block is read.
///
/// Methods throw an `AccessError` if the manifest or the content can't be read.
package final class FileBlocks {
    /// The maximum number of blocks whose digests one request examines, which is 256 GiB.
    package static let maxBlocks = 1 << 16
    /// The maximum number of blocks that one request reads.
    package static let maxReadBlocks = 16

    private let reader: ObjectReader
    private let acceptsUnboundDigests: Bool
    private var cursor: SliceCursor?
    /// The digests of the blocks that had none.
    package private(set) var spanning = SpanningBlocks()
    /// The bytes that were read for those digests.
    package private(set) var readBytes: UInt64 = 0

    /// A block whose hashes were recorded.
    package struct Block: Sendable {
        package let digest: BlockDigest
        /// The chunks that hold exactly this block. There is one, unless the edge was short of
        /// memory.
        package let chunks: [ChunkReference]
    }

    /// - Parameter forClients: Whether the hashes go to a client that compares them with the bytes,
    ///   and stand in for nothing. Unbound digests then count, as they did for the file's content
    ///   hash. If they are forged, the client thus rejects the file.
    package init(_ reader: ObjectReader, forClients: Bool = false) {
        self.reader = reader
        self.acceptsUnboundDigests = forClients
    }

    /// The number of blocks. An empty file has none.
    package var count: Int {
        Int((self.reader.head.size + CatalogLimits.blockBytes - 1) / CatalogLimits.blockBytes)
    }

    private func range(ofBlock index: Int) -> Range<UInt64> {
        let start = UInt64(index) * CatalogLimits.blockBytes
        return start..<min(start + CatalogLimits.blockBytes, self.reader.head.size)
    }

    // MARK: Recorded hashes

    /// Returns a block, or `nil` unless it has a digest and consists of whole chunks that fit into
    /// a row. Ask in ascending order, since the manifest is read in pages.
    package func recorded(_ index: Int) async throws -> Block? {
        let (chunks, digest) = try await self.block(index)
        guard let digest, chunks.count <= CatalogLimits.chunksPerRow,
            chunks.reduce(0, { $0 + Int($1.plainLength) }) == Int(digest.sizeBytes)
        else { return nil }
        return Block(digest: digest, chunks: chunks)
    }

    /// Calls `visit` with each of the first `maxBlocks` blocks that `recorded` returns.
    package func forEachRecorded(_ visit: (Block) -> Void) async throws {
        for index in 0..<min(self.count, Self.maxBlocks) {
            if let block = try await self.recorded(index) { visit(block) }
        }
    }

    /// Calls `visit` with each of the first `maxBlocks` chunks.
    package func forEachChunk(_ visit: (ChunkReference) -> Void) async throws {
        var position: UInt64 = 0
        for _ in 0..<Self.maxBlocks {
            guard position < self.reader.head.size,
                let found = try await self.location(at: position)
            else { return }
            visit(found.chunk)
            position = found.chunkStart + UInt64(found.chunk.plainLength)
        }
    }

    /// Returns the recorded SHA-256s among the first `maxBlocks` blocks. The last block is read if
    /// it has none, since it may end in the chunk that has its predecessor's digest.
    package func recordedHashes() async throws -> [[UInt8]] {
        var page = try await self.page(of: 0..<min(self.count, Self.maxBlocks), maxReads: .max)
        if page.count > 1, page[page.count - 1] == nil {
            page.append(try await self.completing([nil], from: page.count - 1))
        }
        return page.compactMap { $0 }
    }

    /// Returns the chunks that overlap a block, and its digest if one was recorded for these bytes.
    private func block(_ index: Int) async throws -> (
        chunks: [ChunkReference], digest: BlockDigest?
    ) {
        let range = self.range(ofBlock: index)
        var (chunks, end) = ([ChunkReference](), range.lowerBound)
        while end < range.upperBound {
            guard let found = try await self.location(at: end) else { return ([], nil) }
            chunks.append(found.chunk)
            end = found.chunkStart + UInt64(found.chunk.plainLength)
        }
        guard let last = chunks.last, let digest = last.block, Int(digest.sizeBytes) == range.count,
            end == range.upperBound + UInt64(digest.trailingBytes)
        else { return (chunks, nil) }
        let holds =
            digest.chunkNames == BlockDigest.hash(ofNames: chunks.map(\.name))
            || (last.hasUnboundDigest && self.acceptsUnboundDigests)
            || PlantedBug.trustUnboundDigests.isPlanted
        return (chunks, holds ? digest : nil)
    }

    private func location(at position: UInt64) async throws -> SliceCursor.Location? {
        var location = self.cursor?.location(at: position)
        if location == nil, case .chunks(let source) = self.reader.content {
            let deadline = self.reader.slices.deadline
            self.cursor = SliceCursor(try await source.run(at: position, deadline: deadline))
            location = self.cursor?.location(at: position)
        }
        return location
    }

    // MARK: All hashes

    /// Returns the concatenated SHA-256s of all blocks, or `nil` if that takes more than
    /// `maxBlocks` blocks or `maxReads` reads.
    package func allHashes(maxReads: Int) async throws -> [UInt8]? {
        guard self.count <= Self.maxBlocks else { return nil }
        let page = try await self.page(of: 0..<self.count, maxReads: maxReads)
        return page.count == self.count ? try await self.completing(page, from: 0) : nil
    }

    /// Returns the concatenated SHA-256s of the blocks from `first` on: at least one if there is
    /// any, and at most `limit`.
    package func hashes(from first: Int, limit: Int) async throws -> [UInt8] {
        let indices = (first..<first + limit).clamped(to: 0..<self.count)
        let page = try await self.page(of: indices, maxReads: Self.maxReadBlocks)
        return try await self.completing(page, from: first)
    }

    /// Returns the recorded hash of each block or `nil`, and ends before too many are `nil`.
    private func page(of indices: Range<Int>, maxReads: Int) async throws -> [[UInt8]?] {
        var page: [[UInt8]?] = []
        var readsLeft = maxReads
        for index in indices {
            let hash = try await self.block(index).digest?.sha256
            if hash == nil { readsLeft -= 1 }
            if readsLeft < 0 { break }
            page.append(hash)
        }
        return page
    }

    private func completing(_ page: [[UInt8]?], from first: Int) async throws -> [UInt8] {
        var hashes: [UInt8] = []
        for (index, hash) in zip(first..., page) {
            if let hash {
                hashes += hash
                continue
            }
            let range = self.range(ofBlock: index)
            let names = try await self.block(index).chunks.map(\.name)
            var found: BlockDigest?
            self.readBytes += UInt64(range.count)
            try await self.hashPieces(of: range, pieceBytes: range.count, crc: .crc32) {
                found = BlockDigest(
                    sizeBytes: UInt32(range.count), sha256: $0.sha256, crc32: $0.crc,
                    chunkNames: BlockDigest.hash(ofNames: names))
            }
            guard let digest = found else { throw AccessError.unavailable("a block ended early") }
            hashes += digest.sha256
            guard let part = self.reader.parts?.part(at: range.upperBound - 1) else { continue }
            let end = range.upperBound - part.range.lowerBound
            self.spanning.all.append(.init(digest: digest, lastPart: part.number, end: end))
        }
        return hashes
    }

    // MARK: Reading

    package enum CRC: Sendable { case crc32, crc32c }

    /// The hashes of a piece of a file.
    package struct Piece: Sendable {
        package let crc: UInt32
        package let sha256: [UInt8]
    }

    /// Reads a range and calls `take` for each `pieceBytes` of it. The last piece may be short.
    /// The content is hashed as it arrives, so memory doesn't grow with the pieces' size.
    package func hashPieces(
        of range: Range<UInt64>, pieceBytes: Int, crc: CRC, _ take: (Piece) -> Void
    ) async throws {
        self.reader.restrict(to: range)
        var hasher = PieceHasher(pieceBytes: pieceBytes, kind: crc)
        while let bytes = try await self.reader.nextCharged() {
            let (before, isLast) = (hasher, self.reader.remainingBytes == 0)
            let (after, pieces) = await self.reader.slices.environment.blocking(.compute) {
                () -> (PieceHasher, [Piece]) in
                var hasher = before
                let pieces = hasher.update(bytes, isLast: isLast)
                return (hasher, pieces)
            }
            hasher = after
            pieces.forEach(take)
        }
    }
}

extension BlockDigest {
    /// Returns the `chunkNames` of a block that overlaps these chunks.
    static func hash(ofNames names: [ChunkName]) -> [UInt8]? {
        names.count > 1 ? SHA256.hash(names.flatMap(\.encoded)) : nil
    }
}

/// Hashes consecutive pieces of equal size.
private struct PieceHasher: Sendable {
    let pieceBytes: Int
    let kind: FileBlocks.CRC
    var doneBytes = 0
    var crc: UInt32 = 0
    var digest = SHA256Digest()

    /// Returns the pieces that end within `bytes`.
    mutating func update(_ bytes: ArraySlice<UInt8>, isLast: Bool) -> [FileBlocks.Piece] {
        var pieces: [FileBlocks.Piece] = []
        var rest = bytes
        while !rest.isEmpty {
            let part = rest.prefix(self.pieceBytes - self.doneBytes)
            rest = rest.dropFirst(part.count)
            self.crc = part.withUnsafeBytes { [kind, crc] in
                kind == .crc32 ? CRC32.of($0, after: crc) : CRC32C.of($0, after: crc)
            }
            self.digest.update(part)
            self.doneBytes += part.count
            guard self.doneBytes == self.pieceBytes || (isLast && rest.isEmpty) else { continue }
            pieces.append(.init(crc: self.crc, sha256: self.digest.finish()))
            self = PieceHasher(pieceBytes: self.pieceBytes, kind: self.kind)
        }
        return pieces
    }
}
