import Cryptography
import IORuntime
import Primitives

/// The SHA-256 of each block of a file. A block is 4 MiB, or the rest of the file.
@Memberwise package struct BlockHashes: Equatable, Sendable {
    package static let blockBytes: UInt64 = 4 << 20
    /// The number of blocks that are read and hashed at the same time.
    private static let concurrentBlocks = 4

    package var sizeBytes: UInt64
    /// An empty file has no blocks.
    package var blocks: [[UInt8]]

    package init(bytes: [UInt8]) {
        let size = Int(Self.blockBytes)
        self.sizeBytes = UInt64(bytes.count)
        self.blocks = stride(from: 0, to: bytes.count, by: size).map {
            SHA256.hash(bytes[$0...].prefix(size))
        }
    }

    /// Reads and hashes a file. If it changes meanwhile, the result may match none of its states.
    ///
    /// - Parameter maxBytes: Limits the result to the beginning of the file.
    /// - Throws: `.file` or `.cancelled`.
    package static func of(
        _ file: any File, _ environment: any Environment, maxBytes: UInt64 = .max
    ) async throws(FileClientError) -> BlockHashes {
        let size = try await environment.onDisk { () throws(FileError) in
            min(try file.sizeBytes(), maxBytes)
        }
        let plan = PartPlan(sizeBytes: size, partBytes: Self.blockBytes)
        var blocks: [[UInt8]] = []
        for ranges in (0..<plan.partCount).map(plan.range).batches(of: Self.concurrentBlocks) {
            let hashes = await ranges.concurrentResults { range throws(FileClientError) in
                try await environment.onDisk { () throws(FileError) in try file.sha256(range) }
            }
            for hash in hashes { blocks.append(try hash.get()) }
            if Task.isCancelled { throw .cancelled }
        }
        return BlockHashes(sizeBytes: size, blocks: blocks)
    }

    /// The API's `content_hash`: the SHA-256 of the blocks' hashes.
    package var contentHash: [UInt8] { SHA256.hash(self.blocks.flatMap { $0 }) }

    var plan: PartPlan { PartPlan(sizeBytes: self.sizeBytes, partBytes: Self.blockBytes) }

    /// Returns the byte range of the block with this zero-based index.
    func range(_ block: Int) -> Range<UInt64> { self.plan.range(block) }

    /// Returns the blocks of a byte range that begins and ends where blocks do.
    static func blocks(in range: Range<UInt64>) -> Range<Int> {
        let end = (range.upperBound + Self.blockBytes - 1) / Self.blockBytes
        return Int(range.lowerBound / Self.blockBytes)..<Int(end)
    }
}

extension File {
    /// Hashes as much of a range as the file has. It blocks.
    func sha256(_ range: Range<UInt64>) throws(FileError) -> [UInt8] {
        var digest = SHA256Digest()
        try self.read(range) { (bytes, _) throws(FileError) in digest.update(bytes) }
        return digest.finish()
    }

    /// Reads as much of a range as the file has, in pieces that stay in the processor's cache.
    func read(
        _ range: Range<UInt64>,
        _ take: (_ bytes: [UInt8], _ offset: UInt64) throws(FileError) -> Void
    ) throws(FileError) {
        let step = TransferBounds.readBytes
        for offset in stride(from: range.lowerBound, to: range.upperBound, by: step) {
            try take(try self.read(min(step, Int(range.upperBound - offset)), at: offset), offset)
        }
    }
}

extension FileClient {
    /// Returns how many of `count` blocks to transfer in one request: what suits the connection,
    /// but few enough to keep several requests in flight.
    func blocksPerRequest(of count: Int) -> Int {
        let transferLimits = self.edges.network.transferLimits
        let suitable = transferLimits.requestBytes / Int(BlockHashes.blockBytes)
        return max(1, min(suitable, count / (4 * transferLimits.requestsInFlight)))
    }
}
