import Primitives
import Telemetry

/// The configuration of garbage collection for chunks and uploads.
package struct SweepSettings: Sendable, Equatable {
    /// The log time from a chunk's last reference to its deletion, which lets readers finish. A new
    /// reference revives the chunk during the first half. Then it is marked for deletion, and only
    /// a recount can revive it.
    package var grace: Duration = .seconds(6 * 3_600)
    /// The grace period while a store's disk is full.
    package var graceWhenFull: Duration = .seconds(15 * 60)
    /// How long a store's report of a full disk stays valid.
    package var fullnessLifetime: Duration = .seconds(60)
    /// The time between checks when there is little to do. It varies by 25%.
    package var period: Duration = .seconds(5)
    /// The pause between checks while there is a backlog. It bounds the load.
    package var busyPause: Duration = .milliseconds(100)
    /// The maximum number of chunks per command. At most `CatalogLimits.chunksPerSweep`.
    package var chunksPerCommand = 512
    /// The maximum number of uploads aborted, and of manifests swept, per step. At most
    /// `CatalogLimits.sweepPage`. `SweepTurns` adds as many of other owners.
    package var manifestsPerStep = 8
    /// The log time without a new part after which an upload is aborted.
    package var uploadTimeout: Duration = .seconds(7 * 86_400)
    /// The time between recounts, which read all of a group's manifests.
    package var recountPeriod: Duration = .seconds(6 * 3_600)
    /// The pause between a recount's steps: about 40 MB/s with 4 KiB manifests.
    package var recountPause: Duration = .milliseconds(100)
    /// The time between comparisons of a group's replicas, which read all of its rows.
    package var comparisonPeriod: Duration = .seconds(24 * 3_600)
    /// The time until a node's first comparison of a group, and until the next after a failed one.
    package var comparisonDelay: Duration = .seconds(60)

    package init() {}
}

/// The garbage collection metrics of the groups that a node leads.
package struct SweepCounters: Sendable {
    package let uploadsAborted: Counter
    package let manifestBatches: Counter
    package let marked: Counter
    package let authorized: Counter
    package let forgotten: Counter
    package let refused: Counter

    package init(_ registry: MetricsRegistry) {
        self.uploadsAborted = registry.counter(
            "holdfast_sweep_uploads_aborted_total", help: "Abandoned uploads aborted.")
        self.manifestBatches = registry.counter(
            "holdfast_sweep_manifest_batches_total",
            help: "Batches of rows released from unreferenced multipart manifests.")
        self.marked = registry.counter(
            "holdfast_sweep_chunks_marked_total", help: "Unreferenced chunks marked for deletion.")
        self.authorized = registry.counter(
            "holdfast_sweep_deletions_authorized_total",
            help: "Chunks whose deletion was authorized.")
        self.forgotten = registry.counter(
            "holdfast_sweep_tombstones_purged_total", help: "Tombstones of deleted chunks purged.")
        self.refused = registry.counter(
            "holdfast_sweep_chunks_refused_total",
            help: "Chunks and uploads skipped because they changed before the sweep was applied.")
    }
}
