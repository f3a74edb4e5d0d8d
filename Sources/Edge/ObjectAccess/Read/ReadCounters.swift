import Telemetry

/// Metrics for reads and the block cache.
package struct ReadCounters: Sendable {
    package let bytesRead: Counter
    package let blockHits: Counter
    package let blockMisses: Counter
    package let blocksCoalesced: Counter
    package let partsFetched: Counter
    package let partsThrottled: Counter
    package let readsStarved: Counter

    package init(_ registry: MetricsRegistry) {
        self.bytesRead = registry.counter(
            "holdfast_access_bytes_read_total", help: "Object bytes read.")
        self.blockHits = registry.counter(
            "holdfast_access_block_hits_total", help: "Blocks served from the cache.")
        self.blockMisses = registry.counter(
            "holdfast_access_block_misses_total", help: "Blocks fetched from stores.")
        self.blocksCoalesced = registry.counter(
            "holdfast_access_blocks_coalesced_total",
            help: "Block reads that joined a fetch in progress.")
        self.partsFetched = registry.counter(
            "holdfast_access_parts_fetched_total",
            help: "Partial blocks fetched without caching.")
        self.partsThrottled = registry.counter(
            "holdfast_access_parts_throttled_total",
            help: "Reads limited to one frame because the read budget was low.")
        self.readsStarved = registry.counter(
            "holdfast_access_reads_starved_total",
            help: "Reads that timed out waiting for memory.")
    }
}
