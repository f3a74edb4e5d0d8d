import Telemetry

/// How often this edge knew the current versions that it was asked for.
package struct HeadCounters: Sendable {
    package let hits: Counter
    package let absenceHits: Counter
    package let misses: Counter
    /// Misses that the replica on this node had in memory.
    package let foundInOwnReplica: Counter
    /// Heads that were not remembered, because they may have been out of date on arrival.
    package let fillsRefused: Counter
    /// Times that the edge dropped all names of a group, because it had missed invalidations.
    package let streamResets: Counter
    /// Times that a reader needed a later invalidation than the stream had delivered.
    package let streamsLagging: Counter

    package init(_ registry: MetricsRegistry) {
        self.hits = registry.counter(
            "holdfast_access_head_hits_total", help: "Current versions known at the edge.")
        self.absenceHits = registry.counter(
            "holdfast_access_absence_hits_total", help: "Absent keys known at the edge.")
        self.misses = registry.counter(
            "holdfast_access_head_misses_total",
            help: "Keys that the edge did not know, or no longer.")
        self.foundInOwnReplica = registry.counter(
            "holdfast_access_heads_from_own_replica_total",
            help: "Keys that the edge did not know, and its own node's replica had in memory.")
        self.fillsRefused = registry.counter(
            "holdfast_fills_refused_total",
            help: "Heads not remembered because they may have been invalidated on their way.")
        self.streamResets = registry.counter(
            "holdfast_stream_resets_total",
            help: "Times the edge was too far behind a group and dropped its names.")
        self.streamsLagging = registry.counter(
            "holdfast_access_streams_lagging_total",
            help: "Times a reader found the invalidation stream behind its read index.")
    }
}
