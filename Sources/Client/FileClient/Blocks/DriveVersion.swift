import APIDocuments
import Delta
import HTTPSyntax
import Primitives

/// A version of a file in a drive, which never changes.
///
/// Methods throw `.refused` if the version no longer exists or the user may not read it.
struct DriveVersion: Sendable {
    /// The maximum number of blocks whose piece sums fit into one request.
    static let maxSummedBlocks = 16
    /// The maximum number of ranges in a request.
    private static let maxRanges = 4_096

    let client: FileClient
    /// The file's ID.
    let file: String
    let version: String
    /// See `RemoteFolder.restoreGeneration`. It is `nil` if the file was looked up just now.
    var restoreGeneration: String?
    /// What error messages should name.
    let subject: String

    /// Returns the hashes of the blocks.
    func hashes() async throws(FileClientError) -> BlockHashes {
        var blocks: [[UInt8]] = []
        while true {
            let page: BlockHashesDocument = try await self.sums(from: blocks.count).decode()
            guard case let size = page.size, size <= Int64.max,
                let bytes = Base64.decode(page.blocks),
                bytes.count.isMultiple(of: 32)
            else { throw .malformedResponse(subject: self.subject) }
            blocks += bytes.batches(of: 32)
            let missing = BlockHashes.blocks(in: 0..<size).count - blocks.count
            if missing == 0 { return BlockHashes(sizeBytes: size, blocks: blocks) }
            guard missing > 0, !bytes.isEmpty else {
                throw .malformedResponse(subject: self.subject)
            }
        }
    }

    /// Returns the pieces of at most `maxSummedBlocks` blocks, or none if they are unreadable.
    func pieces(
        of blocks: Range<Int>, pieceBytes: Int
    ) async throws(FileClientError) -> [PieceIndex.Piece] {
        let length = UInt64(blocks.count) * BlockHashes.blockBytes
        let query = [("length", "\(length)"), ("piece_size", "\(pieceBytes)")]
        let response: EdgeResponse
        do { response = try await self.sums(from: blocks.lowerBound, query) } catch {
            if case .refused(let refusal, _) = error, refusal.code == "base-gone" { return [] }
            throw error
        }
        let sums: [PieceSum]
        do { sums = try PieceSum.decode(response.body) } catch {
            throw .malformedResponse(subject: self.subject)
        }
        let start = UInt64(blocks.lowerBound) * BlockHashes.blockBytes
        return zip(stride(from: start, to: start + length, by: pieceBytes), sums).map {
            PieceIndex.Piece(offset: $0, sum: $1)
        }
    }

    private func sums(
        from block: Int, _ query: [(String, String)] = []
    ) async throws(FileClientError) -> EdgeResponse {
        let offset = UInt64(block) * BlockHashes.blockBytes
        let query = [("version_id", self.version), ("offset", "\(offset)")] + query
        return try await self.client.objects.drives.send(
            API.getSums(self.file, query: query, about: self.subject))
    }

    /// Streams byte ranges of a version, and resumes after a broken connection.
    ///
    /// - Parameters:
    ///   - ranges: Non-empty ranges within the file, in ascending order and without overlap.
    ///   - take: Receives the bytes in order with their offset in the file, never across two
    ///     ranges.
    /// - Throws: Whatever `take` throws.
    func read(
        _ ranges: [Range<UInt64>],
        _ take: (_ bytes: [UInt8], _ offset: UInt64) async throws(FileClientError) -> Void
    ) async throws(FileClientError) {
        var rest = ranges.filter { !$0.isEmpty }[...]
        var attempts = self.client.edges.attempts()
        while !rest.isEmpty {
            let wanted = Array(rest.prefix(Self.maxRanges))
            let pairs = wanted.map { [$0.lowerBound, UInt64($0.count)] }
            let response = try await FetchResponse(
                [.init(id: self.file, versionID: self.version, ranges: pairs)],
                restoreGeneration: self.restoreGeneration, about: self.subject,
                through: self.client.edges, &attempts)
            defer { response.close() }
            var left = wanted.reduce(0) { $0 + $1.count }
            try await response.begin(expectingBytes: left)
            while left > 0, let range = rest.first,
                let bytes = await response.read(upTo: range.count)
            {
                try await take(Array(bytes), range.lowerBound)
                left -= bytes.count
                rest[rest.startIndex] = range.dropFirst(bytes.count)
                if bytes.count == range.count { rest.removeFirst() }
                attempts.progressed()
            }
            try await response.finish(&attempts)
        }
    }
}

extension DriveVersion {
    /// Returns a file's current version, or `nil` for a folder.
    init?(_ file: FileDocument, _ client: FileClient) {
        guard let version = file.version else { return nil }
        self.init(client: client, file: file.id, version: version, subject: file.path)
    }
}
