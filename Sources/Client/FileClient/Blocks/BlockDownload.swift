import Delta
import IORuntime
import Primitives

/// Downloads a version of a drive's file, fetching only what the local machine lacks.
///
/// Requests run in parallel and across edges. Every block is verified against the server's hash,
/// wherever its bytes came from. So resuming needs no record of earlier progress, and neither a
/// cache node nor a base that changes meanwhile can corrupt the result.
///
/// The *base* is a local file with similar content. A *copy* is a range of the version that the
/// base has too, and a *gap* is a range that it lacks. Blocks come from the client's cache node if
/// it has one. An edge supplies the hashes, the gaps in blocks that the base mostly has, and
/// whatever the cache node fails to deliver.
///
/// For example, of three blocks, the file has the first from an interrupted attempt, and the base
/// has all but 100 KiB of the second. The first is kept, the second is built from the base and 100
/// KiB from an edge, and the third comes whole from the cache node.
struct BlockDownload: PartDownload {
    private let remote: DriveVersion
    /// A file from which unchanged data is taken. It may change meanwhile.
    private let base: (any File)?
    private let url: RenewedURL
    /// The version's hashes, once `missingParts` has fetched them.
    private(set) var hashes = BlockHashes(bytes: [])
    private var copies = CopyList()

    init(_ remote: DriveVersion, base: (any File)?) {
        (self.remote, self.base, self.url) = (remote, base, RenewedURL(remote))
    }

    var client: FileClient { self.remote.client }
    var plan: PartPlan { self.hashes.plan }

    /// A fatal error, such as a full disk or an expired session, says nothing against this file.
    static func isResumable(after error: FileClientError) -> Bool { error.isFatal }

    /// Also cuts off what `file` has beyond the version's end, and searches the base.
    mutating func missingParts(in file: any File) async throws(FileClientError) -> [[Int]] {
        let (environment, url) = (self.client.environment, self.url)
        // Request the signed URL for the cache node together with the hashes, so that the first
        // block doesn't wait for another round trip. `url` keeps the result.
        async let signed = url.current()
        self.hashes = try await self.remote.hashes()
        _ = await signed
        try await environment.onDisk { [size = self.hashes.sizeBytes] () throws(FileError) in
            if try file.sizeBytes() > size { try file.truncate(to: size) }
        }
        let (wanted, present) = (self.hashes.blocks, try await BlockHashes.of(file, environment))
        let missing = wanted.indices.filter { present.blocks.dropFirst($0).first != wanted[$0] }
        if let base, !missing.isEmpty {
            self.copies = try await DeltaSearch(
                local: base, localHashes: BlockHashes.of(base, environment), remote: self.remote,
                remoteHashes: self.hashes
            ).copiesToDownload(missing)
        }
        return missing.batches(of: self.client.blocksPerRequest(of: missing.count))
    }

    /// - Throws: `.corrupted` if a block repeatedly fails its hash.
    func fetch(_ blocks: [Int], into writer: PartWriter) async throws(FileClientError) {
        var rest: [Int] = []
        for block in blocks where try await !self.readFromCacheNode(block, into: writer) {
            rest.append(block)
        }
        var wrong = try await self.build(rest, self.copies, writer)
        // A wrong hash means that the base has changed, or that the response was damaged. We can't
        // tell which, so fetch the whole block, without copies from the base.
        for _ in 0..<TransferBounds.maxCorruptResponses where !wrong.isEmpty {
            wrong = try await self.build(wrong.map(\.block), CopyList(), writer)
        }
        guard let (block, hash) = wrong.first else { return }
        throw .corrupted(
            subject: self.remote.subject, expected: Hex.encode(self.hashes.blocks[block]),
            received: Hex.encode(hash))
    }

    /// Does nothing, since every block has been verified.
    func verify(_: any File) {}

    /// Writes a block from the cache node, and returns whether it is complete and verified.
    private func readFromCacheNode(
        _ block: Int, into writer: PartWriter
    ) async throws(FileClientError) -> Bool {
        let (cache, range) = (self.client.edges.cache, self.hashes.range(block))
        let gaps = self.copies.segments(of: range).filter { $0.source == nil }
        // The cache node is asked only for whole blocks. If the base has at least half of a block,
        // only its gaps are fetched, from an edge.
        guard gaps.reduce(0, { $0 + $1.target.count }) > range.count / 2,
            let current = await self.url.current()
        else { return false }
        guard try await cache.read(range, of: current, writer.write) else {
            self.url.failed()
            return false
        }
        guard try await self.finish(block, [], writer) != nil else { return true }
        cache.failed(.corrupted)
        return false
    }

    /// Writes blocks from the copies and one request for the gaps between them.
    ///
    /// - Returns: The blocks that failed verification, with their actual hashes.
    private func build(
        _ blocks: [Int], _ copies: CopyList, _ writer: PartWriter
    ) async throws(FileClientError) -> [(block: Int, hash: [UInt8])] {
        for block in blocks { writer.tally.restart(self.hashes.range(block)) }
        let segments = blocks.map { copies.segments(of: self.hashes.range($0)) }
        let gaps = segments.joined().filter { $0.source == nil }.map(\.target)
        try await self.remote.read(gaps, writer.write)
        var wrong: [(block: Int, hash: [UInt8])] = []
        for (block, segments) in zip(blocks, segments) {
            if let hash = try await self.finish(block, segments, writer) {
                wrong.append((block, hash))
            }
        }
        return wrong
    }

    /// Adds the copies among a block's segments, and verifies the block.
    ///
    /// - Returns: The block's actual hash if it is wrong.
    private func finish(
        _ block: Int, _ segments: [CopyList.Segment], _ writer: PartWriter
    ) async throws(FileClientError) -> [UInt8]? {
        let (file, range) = (writer.file, self.hashes.range(block))
        let hash = try await self.client.environment.onDisk { () throws(FileError) in
            for segment in segments {
                guard let base, let source = segment.source else { continue }
                try base.read(source..<source + UInt64(segment.target.count)) {
                    (bytes, offset) throws(FileError) in
                    try file.write(bytes, at: segment.target.lowerBound + (offset - source))
                }
            }
            return try file.sha256(range)
        }
        guard hash == self.hashes.blocks[block] else { return hash }
        writer.tally.finished(range)
        return nil
    }
}
