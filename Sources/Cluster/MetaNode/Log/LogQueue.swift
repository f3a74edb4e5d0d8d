import Consensus
import OrderedStorage
import Primitives

/// What waits for the next synced write of the log.
struct LogQueue {
    var writes: [(group: GroupID, write: LogWrite)] = []
    /// A write is under way. Everything that is queued meanwhile shares the next one.
    var isWriting = false
    /// Rows of the log that end with the next synced write.
    var truncations: [(group: GroupID, through: LogAnchor)] = []
    /// Changes of the rows of halted groups.
    var rowChanges: [RowChange] = []
    /// Bytes that were applied, and whose entries have ended since disk space was last reclaimed.
    var reclaimableBytes = 0
    var isReclaiming = false

    var isEmpty: Bool {
        self.writes.isEmpty && self.truncations.isEmpty && self.rowChanges.isEmpty
    }

    /// No write comes any more.
    mutating func end() {
        for change in self.rowChanges { change.done.resume(returning: false) }
        self.rowChanges = []
    }
}

/// A change of the rows of a halted group.
struct RowChange {
    enum Kind: Sendable {
        /// Log and state start again.
        case reset(RaftLogTables.Reset)
        case refuseState
        /// The next state replaces the current one, and the log stays.
        case nextState
    }

    let group: GroupID
    let kind: Kind
    /// Resumed with true after the synced write, and with false when the node stops before it.
    let done: UnsafeContinuation<Bool, Never>

    func add(to batch: inout WriteBatch, _ standing: inout RaftLogTables.Standing) {
        switch self.kind {
        case .reset(let reset):
            RaftLogTables.addReset(reset, of: self.group, &standing, to: &batch)
        case .refuseState:
            RaftLogTables.addRefusalOfState(of: self.group, &standing, to: &batch)
        case .nextState:
            RaftLogTables.addNextState(of: self.group, &standing, to: &batch)
        }
    }
}
