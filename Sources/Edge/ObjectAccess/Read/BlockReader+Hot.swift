import CachePolicy
import Catalog
import Telemetry

/// Reads without an `ObjectReader`. No budget is charged, so the caller must not keep the bytes
/// across an `await`.
extension BlockReader {
    /// Returns a version's whole content, if it is inline or `hotBytes(of:)` has its run.
    package func hotBytes(of content: ReadableContent) -> [UInt8]? {
        switch content {
        case .inline(let bytes): bytes
        case .chunks(let source): source.onlyRun.flatMap { self.hotBytes(of: $0) }
        }
    }

    /// Returns the content of a run that is a single block in memory. Its first read, and its
    /// admission to the disk tier, are left to an `ObjectReader`.
    package func hotBytes(of run: ChunkRun) -> [UInt8]? {
        guard run.chunks.count == 1, run.chunks[0].plainLength <= BlockCache.blockBytes else {
            return nil
        }
        let key = BlockKey(chunk: run.chunks[0].name, block: 0)
        guard let block = self.memory.cachedBlock(key), block.isSettled else { return nil }
        // Otherwise the disk tier would evict the hottest blocks first.
        _ = self.disk?.noteRequest(for: key, frame: 0, sizeBytes: block.plain.count)
        return block.plain
    }

    /// Counts the hot bytes of a version that were sent.
    package func countHot(_ count: Int, of head: ObjectHead) {
        if head.size > CatalogLimits.inlineBytes { self.counters.count(count, from: .memory) }
        self.counters.bytesRead.add(UInt64(count))
    }
}
