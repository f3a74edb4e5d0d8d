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
/// For example, of three blocks, `partial` has the first from an interrupted attempt, and the base
/// has all but 100 KiB of the second. The first is kept, the second is built from the base and 100
/// KiB from an edge, and the third comes whole from the cache node.
struct BlockDownload: Sendable {
    let remote: DriveVersion
    /// The file to write. It may have blocks from an earlier attempt.
    let partial: any File
    /// A file from which unchanged data is taken. It may change meanwhile.
    let base: (any File)?
    let tally: PartTally

    private var client: FileClient { self.remote.client }

    /// Gives `partial` the version's content and size, without syncing it.
    ///
    /// - Throws: `.corrupted` if a block repeatedly fails its hash.
    func run() async throws(FileClientError) -> BlockHashes {
        do {
            let url = RenewedURL(self.remote)
            // Request the signed URL for the cache node together with the hashes, so that the first
            // block doesn't wait for another round trip. `url` keeps the result.
            async let signed = url.current()
            let hashes = try await self.remote.hashes()
            _ = await signed
            try await self.fill(hashes, url)
            self.tally.end(isWhole: true, isResumable: false)
            return hashes
        } catch {
            // A fatal error, such as a full disk or an expired session, says nothing against this
            // file, so a later run can continue with the blocks that were written.
            self.tally.end(isWhole: false, isResumable: error.isFatal)
            throw error
        }
    }

    private func fill(_ hashes: BlockHashes, _ url: RenewedURL) async throws(FileClientError) {
        let missing = try await self.missingBlocks(of: hashes)
        let copies = try await self.copies(for: missing, of: hashes)
        let groups = missing.batches(of: self.client.blocksPerRequest(of: missing.count))
        _ = try await self.client.withPermits(groups, ofBytes: hashes.sizeBytes) {
            (blocks) async throws(FileClientError) in
            var rest: [Int] = []
            for block in blocks {
                let range = hashes.range(block)
                let gaps = copies.segments(of: range).filter { $0.source == nil }
                // The cache node is asked only for whole blocks. If the base has at least half of a
                // block, only its gaps are fetched, from an edge.
                if gaps.reduce(0, { $0 + $1.target.count }) > range.count / 2,
                    try await self.readFromCacheNode(block, of: hashes, url)
                {
                    continue
                }
                rest.append(block)
            }
            var wrong = try await self.build(rest, of: hashes, copies)
            // A wrong hash means that the base has changed, or that the response was damaged. We
            // can't tell which, so fetch the whole block, without copies from the base.
            for _ in 0..<TransferBounds.maxCorruptResponses where !wrong.isEmpty {
                wrong = try await self.build(wrong.map(\.block), of: hashes, CopyList())
            }
            guard let (block, hash) = wrong.first else { return }
            throw .corrupted(
                subject: self.remote.subject, expected: Hex.encode(hashes.blocks[block]),
                received: Hex.encode(hash))
        }
    }

    /// Cuts off what `partial` has beyond the version's end, and returns the blocks that it lacks.
    private func missingBlocks(of hashes: BlockHashes) async throws(FileClientError) -> [Int] {
        try await self.client.environment.onDisk { () throws(FileError) in
            guard try self.partial.sizeBytes() > hashes.sizeBytes else { return }
            try self.partial.truncate(to: hashes.sizeBytes)
        }
        let present = try await BlockHashes.of(self.partial, self.client.environment).blocks
        var missing: [Int] = []
        for (block, hash) in hashes.blocks.enumerated() {
            if block < present.count, present[block] == hash {
                self.tally.finished(keptBytes: UInt64(hashes.range(block).count))
            } else {
                missing.append(block)
            }
        }
        return missing
    }

    private func copies(
        for blocks: [Int], of hashes: BlockHashes
    ) async throws(FileClientError) -> CopyList {
        guard let base, !blocks.isEmpty else { return CopyList() }
        let search = DeltaSearch(
            local: base, localHashes: try await BlockHashes.of(base, self.client.environment),
            remote: self.remote, remoteHashes: hashes)
        return try await search.copiesToDownload(blocks)
    }

    /// Writes a block from the cache node, and returns whether it is complete and verified.
    private func readFromCacheNode(
        _ block: Int, of hashes: BlockHashes, _ url: RenewedURL
    ) async throws(FileClientError) -> Bool {
        guard let current = await url.current() else { return false }
        let (cache, range) = (self.client.edges.cache, hashes.range(block))
        var pendingBytes: UInt64 = 0
        defer { self.tally.progress.rolledBack(pendingBytes) }
        let isComplete = try await cache.read(range, of: current) {
            (bytes, offset) async throws(FileClientError) in
            pendingBytes += try await self.write(bytes, at: offset)
        }
        guard isComplete else {
            url.failed()
            return false
        }
        let hash = try await self.client.environment.onDisk { () throws(FileError) in
            try self.partial.sha256(range)
        }
        guard hash == hashes.blocks[block] else {
            cache.failed(.corrupted)
            return false
        }
        self.tally.finished(movedBytes: pendingBytes, countedBytes: pendingBytes)
        pendingBytes = 0
        return true
    }

    /// Writes received bytes, counts them as progress, and returns their number.
    private func write(_ bytes: [UInt8], at offset: UInt64) async throws(FileClientError) -> UInt64
    {
        try await self.client.environment.onDisk { () throws(FileError) in
            try self.partial.write(bytes, at: offset)
        }
        self.tally.progress.moved(bytes.count)
        return UInt64(bytes.count)
    }

    /// Writes blocks from the copies and one request for the gaps between them.
    ///
    /// - Returns: The blocks that failed verification, with their actual hashes.
    private func build(
        _ blocks: [Int], of hashes: BlockHashes, _ copies: CopyList
    ) async throws(FileClientError) -> [(block: Int, hash: [UInt8])] {
        let (environment, progress) = (self.client.environment, self.tally.progress)
        let segments = blocks.map { copies.segments(of: hashes.range($0)) }
        // The bytes that count as progress, but are not yet in a verified block.
        var pendingBytes: UInt64 = 0
        defer { progress.rolledBack(pendingBytes) }
        let gaps = segments.joined().filter { $0.source == nil }.map(\.target)
        try await self.remote.read(gaps) { (bytes, offset) async throws(FileClientError) in
            pendingBytes += try await self.write(bytes, at: offset)
        }
        var wrong: [(block: Int, hash: [UInt8])] = []
        for (block, segments) in zip(blocks, segments) {
            let range = hashes.range(block)
            let hash = try await environment.onDisk { () throws(FileError) in
                for segment in segments { try self.copy(segment) }
                return try self.partial.sha256(range)
            }
            guard hash == hashes.blocks[block] else {
                wrong.append((block, hash))
                continue
            }
            let moved = UInt64(segments.reduce(0) { $0 + ($1.source == nil ? $1.target.count : 0) })
            pendingBytes -= moved
            self.tally.finished(
                movedBytes: moved, countedBytes: moved, keptBytes: UInt64(range.count) - moved)
        }
        return wrong
    }

    private func copy(_ segment: CopyList.Segment) throws(FileError) {
        guard let base, let source = segment.source else { return }
        try base.read(source..<source + UInt64(segment.target.count)) {
            (bytes, offset) throws(FileError) in
            try self.partial.write(bytes, at: segment.target.lowerBound + (offset - source))
        }
    }
}
