import Consensus
import OrderedStorage
import Primitives

/// The changes queued for the next synced write of the log, and the timing of those writes.
///
/// All groups of a node share one log, and at most one write is in flight. What arrives meanwhile
/// waits here, so that many groups share one sync (group commit). See `writeIfIdle`.
///
/// The writes also measure the disk. A leader with a bad disk still sends heartbeats, so Raft alone
/// wouldn't replace it. While the disk `isSlow`, the node hands over its groups, and is reluctant
/// to lead. While it `isHung`, the node is barred from leading. For example, a write that takes
/// from second 0 to second 3 makes the disk slow from second 1 to second 13.
struct LogQueue {
    /// A write that takes this long outlasts a caller's attempt at a command.
    private static let slowWrite = Duration.seconds(1)
    /// How long the disk counts as slow after such a write. Otherwise one fast write between slow
    /// ones would make the node eager to lead again.
    private static let slowPeriod = Duration.seconds(10)
    /// A disk on which a write takes this long is hung.
    private static let hungWrite = Duration.seconds(10)
    /// An idle log is written this often, or a hung or failed disk would go unnoticed.
    private static let probePeriod = Duration.seconds(15)
    /// How long a new commit index waits to share another write, before it gets its own.
    private static let commitDelay = Duration.milliseconds(250)

    /// The groups' Raft writes, in order. A batch that is full leaves the rest for the next one.
    var writes: [(group: GroupID, write: LogWrite)] = []
    /// When the write in flight began, if any. Everything queued meanwhile shares the next one.
    var writingSince: Instant?
    private var lastSlowWrite: (took: Duration, ended: Instant)?
    /// When the last write that reached the disk began.
    var lastSync: Instant?
    /// The entries to delete, because the group's state has been flushed past them.
    var truncations: [(group: GroupID, through: LogAnchor)] = []
    /// Anchors that must outlast their entries. Every batch takes all of them along, so they are
    /// never written later than the truncation that deletes those entries. Until then the log has
    /// the entries, so `isEmpty` ignores them.
    var boundaries: [TermBoundary] = []
    /// Metadata changes of halted groups.
    var rowChanges: [LogRowChange] = []
    /// The bytes flushed since disk space was last reclaimed, an estimate of the truncated log.
    var reclaimableBytes = 0
    var isReclaiming = false

    var isEmpty: Bool {
        self.writes.isEmpty && self.truncations.isEmpty && self.rowChanges.isEmpty
    }

    /// Returns whether the write in flight is slow, or a recent one was.
    func isSlow(at now: Instant) -> Bool { self.delay(at: now) >= Self.slowWrite }

    func isHung(at now: Instant) -> Bool { now - (self.writingSince ?? now) >= Self.hungWrite }

    /// Returns the duration of the write in flight, or of a recent slow one if that is longer.
    func delay(at now: Instant) -> Duration {
        let running = now - (self.writingSince ?? now)
        guard let last = self.lastSlowWrite, now - last.ended < Self.slowPeriod else {
            return running
        }
        return max(running, last.took)
    }

    /// Returns whether the log has been idle so long that a commit index is worth its own write.
    func isCommitDue(at now: Instant) -> Bool { now - (self.lastSync ?? now) >= Self.commitDelay }

    /// Returns whether to write although nothing is queued, only to see whether the disk responds.
    ///
    /// - Parameter reads: When the running reads began. If they hang, no write follows them, and
    ///   only writes are timed. So a slow read triggers a probe without waiting for `probePeriod`.
    func isProbeDue(at now: Instant, reads: () -> [Instant?]) -> Bool {
        let idle = now - (self.lastSync ?? now)
        guard idle >= Self.slowWrite else { return false }
        return idle >= Self.probePeriod || reads().contains { now - ($0 ?? now) >= Self.slowWrite }
    }

    mutating func writeEnded(at now: Instant) {
        guard let began = self.writingSince.take(), now - began >= Self.slowWrite else { return }
        self.lastSlowWrite = (now - began, now)
    }

    /// Fails the queued row changes at shutdown. Nothing else here has a continuation: the callers
    /// behind `writes` wait in their group's driver, which fails them.
    mutating func end() {
        for change in self.rowChanges { change.done.resume(returning: false) }
        self.rowChanges = []
    }
}

/// A change to a halted group's log metadata.
struct LogRowChange {
    enum Kind: Sendable {
        /// Empties the log and switches to the next state generation.
        case reset(RaftLogTables.Reset)
        case rejectState
        /// Switches to the next state generation, keeping the log.
        case nextState
    }

    let group: GroupID
    let kind: Kind
    /// Resumed with `true` after the sync, or `false` if the node stops first.
    let done: UnsafeContinuation<Bool, Never>

    func add(to batch: inout WriteBatch, _ metadata: inout RaftLogTables.Metadata) {
        switch self.kind {
        case .reset(let reset):
            RaftLogTables.addReset(reset, of: self.group, &metadata, to: &batch)
        case .rejectState:
            RaftLogTables.addStateRejection(of: self.group, &metadata, to: &batch)
        case .nextState:
            RaftLogTables.addNextState(of: self.group, &metadata, to: &batch)
        }
    }
}
