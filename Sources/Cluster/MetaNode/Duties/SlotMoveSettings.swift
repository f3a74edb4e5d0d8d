import Catalog
import Primitives
import Telemetry

/// How slots are moved from the groups that a node leads.
package struct SlotMoveSettings: Sendable, Equatable {
    /// The time between two checks for a move.
    package var period: Duration = .seconds(1)
    package var retryPause: Duration = .milliseconds(250)
    /// A command ends with the row that exceeds this number of bytes.
    package var pieceBytes = 96 << 10
    /// The most bytes of rows that are sent while no group owns the slots. With more to send, the
    /// old group takes the slots back.
    ///
    /// The new group takes these rows even when its disk is low. Their room comes from the space
    /// that a disk reserves for such commands: from the mark down to a quarter of it, and the
    /// ballast, 320 MiB by default. Each row is stored twice, in the log and in the state. So there
    /// is room for the largest number of moves in a cluster (`CatalogLimits.slotMoves`), all at
    /// this point at once, into groups of one node: 64 × 2 × (2 MiB and the piece that exceeds
    /// them) are 286 MiB.
    package var gapBytes = 2 << 20
    /// How fast a move may fill the log of the new group.
    package var bytesPerSecond = 32 << 20
    /// The time limit for one call of another group.
    package var timeout: Duration = .seconds(10)
    /// The time limit while no group owns the slots. After it the old group takes them back.
    package var gapTimeout: Duration = .seconds(3)
    /// Once a piece has no more rows than this, the slots are released, and the last rows are sent
    /// while no group owns them.
    package var fewRows = 64
    /// After this many pieces since the end of the copy, the slots are released however many rows
    /// are left.
    package var maxRoundsBehind = 64
    /// The pause between two commands that erase rows.
    package var dropPause: Duration = .milliseconds(5)

    package init() {}

    /// The most bytes of rows in one command.
    package var maxPieceBytes: Int { self.pieceBytes + CatalogLimits.importedRowBytes }
}

/// Counts the moves of slots.
package struct SlotMoveCounters: Sendable {
    package let moves: Counter
    package let rows: Counter
    package let attemptsFailed: Counter

    package init(_ registry: MetricsRegistry) {
        self.moves = registry.counter(
            "holdfast_slot_moves_total",
            help: "Moves of slots that this node, as the old group's leader, brought to their end.")
        self.rows = registry.counter(
            "holdfast_slot_rows_moved_total", help: "Rows of slots sent to other groups.")
        self.attemptsFailed = registry.counter(
            "holdfast_slot_move_attempts_failed_total",
            help: "Attempts to move slots that ended before their end, and were begun again.")
    }
}
