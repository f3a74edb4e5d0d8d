import Consensus
import Primitives

/// The condition of a replica at startup. Each kind of damage has its own remedy, because no single
/// one (crash, truncate or reset) is safe for all (Alagappan et al., "Protocol-Aware Recovery for
/// Consensus-Based Storage", FAST '18).
///
/// | found                                         | result                               |
/// |-----------------------------------------------|--------------------------------------|
/// | no metadata, entries or state                 | a new replica                        |
/// | an intact log                                 | healthy                              |
/// | bad entries, all applied                      | healthy; the log starts after them   |
/// | bad or missing unapplied entries              | recovers after the valid ones        |
/// | no valid entry where the state ends           | rebuilt from the leader              |
/// | the state ends before the log starts          | rebuilt from the leader              |
/// | unreadable state, log complete from index 1   | the state is rebuilt from the log    |
/// | unreadable state otherwise                    | rebuilt from the leader              |
/// | term and vote missing or unreadable           | dead                                 |
/// | term and vote older than the log or the state | dead                                 |
///
/// If `raft/` cannot be opened, all of the node's replicas are dead. Every change to the log writes
/// the metadata in the same batch, so a mismatch means that one of them is stale.
///
/// **One loss is undetectable at startup**: whole writes missing from the end of the log, which
/// looks like a crash before them. The state reveals it only if it was flushed later, so up to
/// `MetaLogSettings.flushBytes` plus the unapplied entries are at risk. A local witness would need
/// a second sync per write, on the very device in doubt; an unsynced one would not survive a power
/// failure. So the other voters are the witnesses (`RaftReplica+Survey`), as they are for a disk
/// that was restored from a snapshot.
package enum ReplicaFinding: Equatable, Sendable {
    case new
    case intact
    case historyLost(LogBreak, applied: LogIndex)
    case entriesLost(LogBreak, held: LogPosition, end: LogPosition)
    case stateAheadOfLog(LogBreak, applied: LogIndex)
    case stateBehindLog(applied: LogIndex, begins: LogPosition)
    case stateUnreadable(String, isLogComplete: Bool)
    case rowMissing
    case rowUnreadable(String)
    case rowOlderThanLog(end: LogPosition)
    case rowOlderThanState(end: LogPosition, applied: LogIndex)
}

/// Where and why a log's valid entries end early.
@Memberwise package struct LogBreak: Equatable, Sendable, CustomStringConvertible {
    package enum Cause: Equatable, Sendable {
        case missing
        case unreadable(String)
        /// The entry's chain hash does not continue its predecessor's.
        case chainMismatch
    }

    /// The first index without a valid entry.
    package let index: LogIndex
    package let cause: Cause

    package var description: String {
        switch self.cause {
        case .missing: "entry \(self.index) is missing"
        case .unreadable(let reason): "entry \(self.index) cannot be read: \(reason)"
        case .chainMismatch: "entry \(self.index) does not continue the log"
        }
    }
}

/// How a replica continues after startup.
package enum ReplicaVerdict: Equatable, Sendable {
    /// It has everything that it acknowledged.
    case healthy
    /// It keeps its valid entries, remembers where its log ended, and catches up.
    case recovering
    /// It discards its log and state, remembers where its log ended, and gets the leader's entries
    /// or a snapshot.
    case rebuilding
    /// It may have forgotten a vote, and must never rejoin (Raft thesis §3.8).
    case dead
}

extension ReplicaFinding {
    package var verdict: ReplicaVerdict {
        switch self {
        case .new, .intact, .historyLost, .stateUnreadable(_, isLogComplete: true): .healthy
        case .entriesLost: .recovering
        case .stateAheadOfLog, .stateBehindLog, .stateUnreadable(_, isLogComplete: false):
            .rebuilding
        case .rowMissing, .rowUnreadable, .rowOlderThanLog, .rowOlderThanState: .dead
        }
    }
}

extension ReplicaFinding {
    /// Whether there is nothing to report.
    package var isHealthy: Bool { self == .new || self == .intact }
}

extension ReplicaFinding: CustomStringConvertible {
    /// The damage and its consequence, for the operator.
    package var description: String {
        switch self {
        case .new: "the replica is new"
        case .intact: "the log is intact"
        case .historyLost(let cause, let applied):
            "\(cause); it was already applied, so nothing is lost: the log now starts after "
                + "entry \(applied)"
        case .entriesLost(let cause, let held, let end):
            "\(cause); the log is valid through \(held) but ended at \(end): until the leader has "
                + "resent the rest, this replica will not lead, and will vote only for candidates "
                + "whose log reaches that far"
        case .stateAheadOfLog(let cause, let applied):
            "\(cause), and the log does not continue from the state's last entry \(applied): "
                + "rebuilding the replica from the leader"
        case .stateBehindLog(let applied, let begins):
            "the state ends at entry \(applied), but the log starts after \(begins): "
                + "rebuilding the replica from the leader"
        case .stateUnreadable(let reason, isLogComplete: true):
            "the state cannot be read (\(reason)): rebuilding it from the complete log"
        case .stateUnreadable(let reason, isLogComplete: false):
            "the state cannot be read (\(reason)): rebuilding the replica from the leader"
        case .rowMissing: "term and vote are missing, although entries or a state exist"
        case .rowUnreadable(let reason): "term and vote cannot be read: \(reason)"
        case .rowOlderThanLog(let end):
            "term and vote are older than the log, which continues after \(end)"
        case .rowOlderThanState(let end, let applied):
            "term and vote are older than the state: the log ends at \(end), and entry \(applied) "
                + "has been applied"
        }
    }
}
