import Catalog
import Primitives

/// Consecutive chunks of one version.
package struct ChunkRun: Sendable {
    /// The offset of the first chunk in the object.
    package let start: UInt64
    package let chunks: [ChunkReference]

    package init(start: UInt64, chunks: [ChunkReference]) {
        self.start = start
        self.chunks = chunks
    }
}

/// Provides a version's chunks one run at a time, because an object may have fifty thousand.
package protocol ChunkSource: Sendable {
    /// Returns the run that contains the byte at `position`, which must be within the version.
    func run(
        at position: UInt64, deadline: Instant
    ) async throws(AccessError) -> ChunkRun
}

/// The chunks of a version whose manifest lists them directly.
struct ListedChunks: ChunkSource {
    let chunks: [ChunkReference]

    func run(at position: UInt64, deadline: Instant) async throws(AccessError) -> ChunkRun {
        ChunkRun(start: 0, chunks: self.chunks)
    }
}

/// Maps ascending object offsets to blocks.
struct BlockCursor: Sendable {
    /// The location of a block. The last block of a chunk may be short.
    struct Location: Sendable {
        let chunk: ChunkReference
        /// The index of the block within its chunk.
        let block: Int
        /// The block's byte range in the object.
        let range: Range<UInt64>

        var key: BlockCache.Key { .init(chunk: self.chunk.name, block: self.block) }
    }

    private let run: ChunkRun
    private var index = 0
    private var start: UInt64

    init(_ run: ChunkRun) {
        self.run = run
        self.start = run.start
    }

    /// Returns the block at `position`, or `nil` if that is past the run or before the current
    /// chunk.
    mutating func location(at position: UInt64) -> Location? {
        guard position >= self.start else { return nil }
        while self.index < self.run.chunks.count {
            let chunk = self.run.chunks[self.index]
            let end = self.start + UInt64(chunk.plainLength)
            if position < end {
                let blockBytes = UInt64(BlockCache.blockBytes)
                let block = (position - self.start) / blockBytes
                let blockStart = self.start + block * blockBytes
                return Location(
                    chunk: chunk, block: Int(block),
                    range: blockStart..<min(blockStart + blockBytes, end))
            }
            self.start = end
            self.index += 1
        }
        return nil
    }
}
