import Telemetry

/// Metrics for the cache of current versions.
package struct HeadCounters: Sendable {
    package let hits: Counter
    package let absenceHits: Counter
    package let misses: Counter
    package let foundInLocalReplica: Counter
    package let fillsRefused: Counter
    package let streamResets: Counter
    package let streamsLagging: Counter

    package init(_ registry: MetricsRegistry) {
        self.hits = registry.counter(
            "holdfast_access_head_hits_total", help: "Lookups served from the metadata cache.")
        self.absenceHits = registry.counter(
            "holdfast_access_absence_hits_total",
            help: "Missing keys served from the metadata cache.")
        self.misses = registry.counter(
            "holdfast_access_head_misses_total",
            help: "Lookups that missed the metadata cache.")
        self.foundInLocalReplica = registry.counter(
            "holdfast_access_heads_from_local_replica_total",
            help: "Metadata cache misses served from the local replica.")
        self.fillsRefused = registry.counter(
            "holdfast_fills_refused_total",
            help: "Metadata not cached because it may have been invalidated in transit.")
        self.streamResets = registry.counter(
            "holdfast_stream_resets_total",
            help: "Times the edge missed invalidations and dropped a group's cached metadata.")
        self.streamsLagging = registry.counter(
            "holdfast_access_streams_lagging_total",
            help: "Times the invalidation stream lagged behind a reader's read index.")
    }
}
