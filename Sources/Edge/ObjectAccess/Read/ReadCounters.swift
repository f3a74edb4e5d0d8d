import Telemetry

/// Metrics for reads and the slice caches.
package struct ReadCounters: Sendable {
    /// What readers got from one place.
    struct Served: Sendable {
        let slices: Counter
        let bytes: Counter

        var status: SliceCacheStatus.Tier {
            SliceCacheStatus.Tier(hits: self.slices.value, hitBytes: self.bytes.value)
        }
    }

    let memory: Served
    let disk: Served
    let source: Served
    package let bytesRead: Counter
    package let sliceMisses: Counter
    package let slicesCoalesced: Counter
    package let partialSlicesFetched: Counter

    package init(_ registry: MetricsRegistry) {
        func hits(_ tier: CacheTier) -> Served {
            Served(
                slices: registry.counter(
                    "holdfast_cache_hits_total", ["tier": tier.rawValue],
                    help: "Slices, or parts of one, served from a cache tier."),
                bytes: registry.counter(
                    "holdfast_cache_hit_bytes_total", ["tier": tier.rawValue],
                    help: "Bytes served from a cache tier."))
        }
        self.memory = hits(.memory)
        self.disk = hits(.disk)
        self.source = Served(
            slices: registry.counter(
                "holdfast_cache_misses_total",
                help: "Slices, or parts of one, served after fetching them."),
            bytes: registry.counter(
                "holdfast_cache_miss_bytes_total", help: "Bytes served after fetching them."))
        self.bytesRead = registry.counter(
            "holdfast_access_bytes_read_total", help: "Object bytes read.")
        self.sliceMisses = registry.counter(
            "holdfast_access_block_misses_total", help: "Whole slices fetched.")
        self.slicesCoalesced = registry.counter(
            "holdfast_access_blocks_coalesced_total",
            help: "Slice reads that joined a fetch in progress.")
        self.partialSlicesFetched = registry.counter(
            "holdfast_access_parts_fetched_total",
            help: "Partial slices fetched without caching.")
    }

    /// Counts a read of a slice from a tier, or from its source if `tier` is `nil`.
    func count(_ sizeBytes: Int, from tier: CacheTier?) {
        let served =
            switch tier {
            case .memory: self.memory
            case .disk: self.disk
            case nil: self.source
            }
        served.slices.add()
        served.bytes.add(UInt64(sizeBytes))
    }
}
