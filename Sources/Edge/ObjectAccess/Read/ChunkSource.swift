import Catalog
import Primitives

/// Consecutive chunks of one version.
package struct ChunkRun: Sendable {
    /// The position of the first chunk in the object.
    package let start: UInt64
    package let chunks: [ChunkReference]

    package init(start: UInt64, chunks: [ChunkReference]) {
        self.start = start
        self.chunks = chunks
    }
}

/// Lists the chunks of a version for a reader. Returns one run at a time, because an object may
/// have fifty thousand chunks.
package protocol ChunkSource: Sendable {
    /// Returns the run with the byte at `position`, which is less than the version's size.
    func run(
        at position: UInt64, deadline: Instant
    ) async throws(AccessError) -> ChunkRun
}

/// The chunks of a version whose manifest lists them all.
struct ListedChunks: ChunkSource {
    let chunks: [ChunkReference]

    func run(at position: UInt64, deadline: Instant) async throws(AccessError) -> ChunkRun {
        ChunkRun(start: 0, chunks: self.chunks)
    }
}

/// Finds the blocks at positions of an object. Positions must ascend.
struct BlockWalk: Sendable {
    /// A block. The last one of a chunk may be short.
    struct Place: Sendable {
        let chunk: ChunkReference
        /// Counts blocks from the chunk's start.
        let block: Int
        /// Positions of the object.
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

    /// Returns the block at `position`; nil if it is after the run, or before an earlier position.
    mutating func place(at position: UInt64) -> Place? {
        guard position >= self.start else { return nil }
        while self.index < self.run.chunks.count {
            let chunk = self.run.chunks[self.index]
            let end = self.start + UInt64(chunk.plainLength)
            if position < end {
                let blockBytes = UInt64(BlockCache.blockBytes)
                let block = (position - self.start) / blockBytes
                let blockStart = self.start + block * blockBytes
                return Place(
                    chunk: chunk, block: Int(block),
                    range: blockStart..<min(blockStart + blockBytes, end))
            }
            self.start = end
            self.index += 1
        }
        return nil
    }
}
