import Primitives
import Telemetry

/// The configuration of snapshot transfers.
package struct SnapshotSettings: Sendable, Equatable {
    /// The rate limit for fetching, so that a large snapshot neither saturates the network nor
    /// delays the log's syncs.
    package var bytesPerSecond = 64 << 20
    /// The size of one request. At most `SnapshotFormat.maxPieceBytes`.
    package var pieceBytes = 1 << 20
    /// How long the leader keeps a snapshot, and the log after it, once no node needs it.
    package var lifetime: Duration = .seconds(60)
    /// The pause after a failed fetch.
    package var pause: Duration = .seconds(2)

    package init() {}
}

/// The fixed limits of a fetch.
enum SnapshotLimits {
    static let callTimeout: Duration = .seconds(10)
    /// Retries while the sender is unreachable: about ten seconds, enough to reconnect.
    static let callAttempts = 20
    static let callPause: Duration = .milliseconds(500)
    /// The number of attempts at a file whose checksum is wrong.
    static let fileAttempts = 2
    /// How often one node may fetch the same snapshot, which may be corrupt on the sender's disk or
    /// crash the receiver. After that it waits for a new one.
    static let fetchesOfOneCopy = 4
}

/// The snapshot metrics.
package struct SnapshotCounters: Sendable {
    package let made: Counter
    package let offered: Counter
    package let piecesSent: Counter
    package let bytesSent: Counter
    package let piecesReceived: Counter
    package let bytesReceived: Counter
    package let bytesResumed: Counter
    package let installed: Counter
    package let dropped: Counter
    package let failed: Counter

    package init(_ registry: MetricsRegistry) {
        self.made = registry.counter(
            "holdfast_snapshots_created_total", help: "Snapshots created for other replicas.")
        self.offered = registry.counter(
            "holdfast_snapshots_offered_total", help: "Snapshot offers sent.")
        self.piecesSent = registry.counter(
            "holdfast_snapshot_pieces_sent_total", help: "Snapshot pieces sent.")
        self.bytesSent = registry.counter(
            "holdfast_snapshot_sent_bytes_total", help: "Snapshot bytes sent.")
        self.piecesReceived = registry.counter(
            "holdfast_snapshot_pieces_received_total", help: "Snapshot pieces received.")
        self.bytesReceived = registry.counter(
            "holdfast_snapshot_received_bytes_total", help: "Snapshot bytes received.")
        self.bytesResumed = registry.counter(
            "holdfast_snapshot_resumed_bytes_total",
            help: "Snapshot bytes reused from an earlier transfer.")
        self.installed = registry.counter(
            "holdfast_snapshots_installed_total", help: "Snapshots installed.")
        self.dropped = registry.counter(
            "holdfast_snapshots_dropped_total",
            help: "Fetched snapshots discarded because the log had caught up.")
        self.failed = registry.counter(
            "holdfast_snapshots_failed_total",
            help: "Failures to create, fetch or install a snapshot.")
    }
}
