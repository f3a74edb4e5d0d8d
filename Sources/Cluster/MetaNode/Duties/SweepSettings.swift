import Primitives
import Telemetry

/// How the leader of a data group deletes chunks, uploads and versions that are not needed any
/// more.
package struct SweepSettings: Sendable, Equatable {
    /// Log time from the last reference to a chunk to the deletion of its copies, so that readers
    /// can finish. The chunk is condemned after half of it. Before that a new reference can take it
    /// back. After that only an audit can, if a manifest names the chunk after all.
    package var grace: Duration = .seconds(6 * 3_600)
    /// The grace while the disk of a store is full.
    package var graceWhenFull: Duration = .seconds(15 * 60)
    /// How long a store's report of a full disk is used.
    package var fullnessLifetime: Duration = .seconds(60)
    /// The time between two checks of the queues when little waits there. It varies by a quarter.
    package var period: Duration = .seconds(5)
    /// The pause between two checks while more waits than fits into one command. It bounds the cost
    /// of deletions.
    package var busyPause: Duration = .milliseconds(100)
    /// The most chunks in one command. At most `CatalogLimits.chunksPerSweep`.
    package var chunksPerCommand = 512
    /// The most commands that are proposed together to end abandoned uploads, or to release a piece
    /// of a manifest in parts. At most `CatalogLimits.sweepPage`.
    package var manifestsPerLook = 8
    /// Log time without a new part after which an unfinished upload is aborted.
    package var uploadTimeout: Duration = .seconds(7 * 86_400)
    /// The time between two audits of the references, which read all of a group's manifests. It
    /// varies by a quarter.
    package var auditPeriod: Duration = .seconds(6 * 3_600)
    /// The time between two checks for older versions that were kept long enough. It varies by a
    /// quarter.
    package var expiryPeriod: Duration = .seconds(3_600)

    package init() {}
}

/// Counts the deletions in the groups that a node leads.
package struct SweepCounters: Sendable {
    package let uploadsAborted: Counter
    package let manifestPieces: Counter
    package let condemned: Counter
    package let authorised: Counter
    package let forgotten: Counter
    package let keysExpired: Counter
    /// Chunks and uploads that were refused when the command was applied, because they had changed.
    package let refused: Counter

    package init(_ registry: MetricsRegistry) {
        self.uploadsAborted = registry.counter(
            "holdfast_sweep_uploads_aborted_total", help: "Abandoned uploads ended.")
        self.manifestPieces = registry.counter(
            "holdfast_sweep_manifest_pieces_total",
            help: "Pieces of manifests of many parts released.")
        self.condemned = registry.counter(
            "holdfast_sweep_chunks_condemned_total",
            help: "Chunks without a reference that no command may name any more.")
        self.authorised = registry.counter(
            "holdfast_sweep_deletions_authorised_total",
            help: "Chunks that their stores were told to delete.")
        self.forgotten = registry.counter(
            "holdfast_sweep_chunks_forgotten_total",
            help: "Deleted chunks whose rows were dropped.")
        self.keysExpired = registry.counter(
            "holdfast_sweep_keys_expired_total",
            help: "Keys of which versions went that had been kept long enough.")
        self.refused = registry.counter(
            "holdfast_sweep_chunks_refused_total",
            help: "Chunks and uploads that were decided otherwise when the sweep was applied.")
    }
}
