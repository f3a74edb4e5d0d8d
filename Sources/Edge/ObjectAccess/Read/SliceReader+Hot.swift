import CachePolicy
import Catalog
import Telemetry

/// Reads without an `ObjectReader`. No budget is charged, so the caller must not keep the bytes
/// across an `await`.
extension SliceReader {
    /// Returns a version's whole content, if it is inline or `hotBytes(of:)` has its run.
    package func hotBytes(of content: ReadableContent) -> [UInt8]? {
        switch content {
        case .inline(let bytes): bytes
        case .chunks(let source): source.onlyRun.flatMap { self.hotBytes(of: $0) }
        }
    }

    /// Returns the content of a run that is a single slice in memory. Its first read, and its
    /// admission to the disk tier, are left to an `ObjectReader`.
    package func hotBytes(of run: ChunkRun) -> [UInt8]? {
        guard run.chunks.count == 1, run.chunks[0].plainLength <= SliceCache.sliceBytes else {
            return nil
        }
        let key = SliceKey(chunk: run.chunks[0].name, slice: 0)
        guard let slice = self.memory.cachedSlice(key), slice.isSettled else { return nil }
        // Otherwise the disk tier would evict the hottest slices first.
        _ = self.disk?.noteRequest(for: key, frame: 0, sizeBytes: slice.plain.count)
        return slice.plain
    }

    /// Counts the hot bytes of a version that were sent.
    ///
    /// Inline content is in no slice, so it doesn't count as a hit of the slice cache.
    package func countHot(_ count: Int, of head: ObjectHead) {
        if head.size > CatalogLimits.inlineBytes { self.counters.count(count, from: .memory) }
        self.counters.bytesRead.add(UInt64(count))
    }
}
