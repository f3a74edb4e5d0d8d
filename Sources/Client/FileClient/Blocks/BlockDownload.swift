import Delta
import IORuntime
import Primitives

/// Downloads a version of a drive's file, in parallel and across edges, and fetches only what the
/// local machine lacks. Every block is verified, so resuming needs no record of earlier progress.
///
/// Blocks come from the client's cache node if it has one. An edge supplies the hashes, the gaps in
/// blocks that the base mostly has, and whatever the cache node fails to deliver.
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
            // The two requests share a round trip.
            async let signed = url.current()
            let hashes = try await self.remote.hashes()
            _ = await signed
            try await self.fill(hashes, url)
            self.tally.end(isWhole: true, isResumable: false)
            return hashes
        } catch {
            // Such an error is not about this file, so a later run can continue it.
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
                if gaps.reduce(0, { $0 + $1.target.count }) > range.count / 2,
                    try await self.readFromCacheNode(block, of: hashes, url)
                {
                    continue
                }
                rest.append(block)
            }
            var wrong = try await self.build(rest, of: hashes, copies)
            // The base has changed, or the response was damaged.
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
