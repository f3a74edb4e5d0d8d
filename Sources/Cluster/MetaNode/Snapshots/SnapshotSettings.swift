import Primitives
import Telemetry

/// How states are sent to replicas that need entries from before the beginning of the leader's log.
package struct SnapshotSettings: Sendable, Equatable {
    /// The bytes per second that this node fetches, over all groups. So a state of many gigabytes
    /// neither fills the network nor keeps the disk from syncing the log.
    package var bytesPerSecond = 64 << 20
    /// Bytes of one piece; at most `SnapshotFormat.maxPieceBytes`.
    package var pieceBytes = 1 << 20
    /// How long the leader holds a copy, and the log after it, once no node fetches it or waits for
    /// it.
    package var lease: Duration = .seconds(60)
    /// The pause after a fetch that failed.
    package var pause: Duration = .seconds(2)

    package init() {}
}

/// Fixed limits of a fetch.
enum SnapshotLimits {
    /// How long one call may take.
    static let callTimeout: Duration = .seconds(10)
    /// How often a call is retried while the other node cannot be reached, and the pause between.
    /// Together some ten seconds, in which a broken connection is restored.
    static let callAttempts = 20
    static let callPause: Duration = .milliseconds(500)
    /// How often a file is fetched that has the wrong checksum.
    static let fileAttempts = 2
    /// How often one node may fetch the same copy. It may crash each time, or find a file that the
    /// holder's disk has damaged. After that it waits for another copy.
    static let fetchesOfOneCopy = 4
}

/// Counts the states that are sent and installed.
package struct SnapshotCounters: Sendable {
    package let made: Counter
    package let offered: Counter
    package let piecesSent: Counter
    package let bytesSent: Counter
    package let piecesReceived: Counter
    package let bytesReceived: Counter
    /// Bytes that a fetch found already there, from an earlier one.
    package let bytesResumed: Counter
    package let installed: Counter
    /// States that were fetched and then not needed any more.
    package let dropped: Counter
    package let failed: Counter

    package init(_ registry: MetricsRegistry) {
        self.made = registry.counter(
            "holdfast_snapshots_made_total", help: "States held ready for replicas far behind.")
        self.offered = registry.counter(
            "holdfast_snapshots_offered_total", help: "Times that a replica was told of one.")
        self.piecesSent = registry.counter(
            "holdfast_snapshot_pieces_sent_total", help: "Pieces of states that were sent.")
        self.bytesSent = registry.counter(
            "holdfast_snapshot_bytes_sent_total", help: "Bytes of states that were sent.")
        self.piecesReceived = registry.counter(
            "holdfast_snapshot_pieces_received_total", help: "Pieces of states that came.")
        self.bytesReceived = registry.counter(
            "holdfast_snapshot_bytes_received_total", help: "Bytes of states that came.")
        self.bytesResumed = registry.counter(
            "holdfast_snapshot_bytes_resumed_total",
            help: "Bytes of states that were there from a fetch before.")
        self.installed = registry.counter(
            "holdfast_snapshots_installed_total", help: "States installed in place of older ones.")
        self.dropped = registry.counter(
            "holdfast_snapshots_dropped_total",
            help: "States fetched that the log had caught up with.")
        self.failed = registry.counter(
            "holdfast_snapshots_failed_total", help: "Fetches of states that came to nothing.")
    }
}
