import Telemetry

/// What this edge has read, and how its block cache helped.
package struct ReadCounters: Sendable {
    package let bytesRead: Counter
    package let blockHits: Counter
    package let blockMisses: Counter
    package let blocksCoalesced: Counter
    /// Parts of blocks that were fetched alone, because it was the first read of the block.
    package let partsFetched: Counter
    /// Parts that were cut to one frame, because readers already held much memory.
    package let partsPressed: Counter
    /// Reads that failed because they got no memory in time.
    package let readsStarved: Counter

    package init(_ registry: MetricsRegistry) {
        self.bytesRead = registry.counter(
            "holdfast_access_bytes_read_total", help: "Bytes of objects handed out.")
        self.blockHits = registry.counter(
            "holdfast_access_block_hits_total", help: "Blocks found in memory.")
        self.blockMisses = registry.counter(
            "holdfast_access_block_misses_total", help: "Blocks fetched from stores.")
        self.blocksCoalesced = registry.counter(
            "holdfast_access_blocks_coalesced_total", help: "Blocks that another fetch brought.")
        self.partsFetched = registry.counter(
            "holdfast_access_parts_fetched_total",
            help: "Parts of blocks fetched without the rest of their block.")
        self.partsPressed = registry.counter(
            "holdfast_access_parts_pressed_total",
            help: "Parts cut to one frame because readers held much already.")
        self.readsStarved = registry.counter(
            "holdfast_access_reads_starved_total",
            help: "Reads given up because no memory came free for them.")
    }
}
