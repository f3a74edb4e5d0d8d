import Consensus
import Primitives

/// What a start finds of a replica on its disk, and how the replica continues. Each kind of damage
/// has an answer of its own, because no single answer (to crash, to truncate or to forget) is right
/// for all of them (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST
/// '18).
///
/// | found                                              | result                                  |
/// |----------------------------------------------------|-----------------------------------------|
/// | no row, no entries, no state                       | a replica that starts for the first time|
/// | the log as it was written                          | sound                                   |
/// | bad entries, all of them applied                   | sound; the log begins after them        |
/// | bad or missing entries that are not applied        | recovers after the good entries         |
/// | the state ends where the log has no good entry     | starts again, from the leader           |
/// | the state ends before the log begins               | starts again, from the leader           |
/// | no readable state, a log whole since its first entry | the state is made again from the log  |
/// | the state cannot be read                           | starts again, from the leader           |
/// | the row of term and vote missing or unreadable     | dead                                    |
/// | the row older than the log or than the state       | dead                                    |
///
/// If `raft/` does not open, the result is the last one too, for all groups of the node. Every
/// change of the log also writes the row, in the same atomic batch, and the row names the log's
/// end. So if the two don't match, one of them is old.
///
/// **What no start finds**: a log that has lost whole writes at its end. Its row and entries are
/// then as an earlier write left them, like after a crash before the lost writes. The state proves
/// the loss only if it was made durable after them. It has no trace of entries that were
/// acknowledged later, at most `MetaLogSettings.flushBytes` and those that are not applied. Another
/// witness would have to be durable before every acknowledgement. That needs a second sync for each
/// write, on the very device that is in doubt. A witness that is not synced survives the end of a
/// process, when the log is whole in any case, but not a power cut. So the other nodes are the
/// witness: a leader counts on the entries that this replica has acknowledged, and its first
/// heartbeat names them (`ReplicaError.entriesLost`). Until then the lost entries have one copy
/// fewer than was acknowledged, and this replica may vote for a candidate that lacks them. A leader
/// of a later term is no witness: it only sends the entries again.
package enum ReplicaFinding: Equatable, Sendable {
    case new
    case whole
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

/// Where the good entries of a log end too early, and why.
package struct LogBreak: Equatable, Sendable, CustomStringConvertible {
    package enum Cause: Equatable, Sendable {
        case missing
        case unreadable(String)
        /// It does not continue the chain of the entries before it.
        case strange
    }

    /// The first index without a good entry.
    package let index: LogIndex
    package let cause: Cause

    package init(index: LogIndex, cause: Cause) {
        self.index = index
        self.cause = cause
    }

    package var description: String {
        switch self.cause {
        case .missing: "entry \(self.index) is missing"
        case .unreadable(let reason): "entry \(self.index) cannot be read: \(reason)"
        case .strange: "entry \(self.index) does not continue the log"
        }
    }
}

/// How a replica continues.
package enum ReplicaVerdict: Equatable, Sendable {
    /// It holds everything that it ever acknowledged.
    case sound
    /// It keeps the good entries, remembers where its log ended, and catches up (`RaftReplica`).
    case recovering
    /// It drops log and state, remembers where its log ended, and gets both from the leader: as
    /// entries if the leader has them all, otherwise by a snapshot.
    case beginsAnew
    /// It may have forgotten a vote, and no node knows which. It must not take part again (Raft
    /// thesis §3.8).
    case dead
}

extension ReplicaFinding {
    package var verdict: ReplicaVerdict {
        switch self {
        case .new, .whole, .historyLost, .stateUnreadable(_, isLogComplete: true): .sound
        case .entriesLost: .recovering
        case .stateAheadOfLog, .stateBehindLog, .stateUnreadable(_, isLogComplete: false):
            .beginsAnew
        case .rowMissing, .rowUnreadable, .rowOlderThanLog, .rowOlderThanState: .dead
        }
    }
}

extension ReplicaFinding {
    /// Whether there is nothing to report.
    package var isOrdinary: Bool { self == .new || self == .whole }
}

extension ReplicaFinding: CustomStringConvertible {
    /// What was found and what happens now, for the operator.
    package var description: String {
        switch self {
        case .new: "nothing is here yet"
        case .whole: "the log is whole"
        case .historyLost(let cause, let applied):
            "\(cause); it was applied long ago, so nothing is lost: the log now begins behind "
                + "entry \(applied)"
        case .entriesLost(let cause, let held, let end):
            "\(cause); entries are good through \(held) and had reached \(end): the leader sends "
                + "the rest again, and until then this replica does not lead, and votes only for "
                + "who holds as much"
        case .stateAheadOfLog(let cause, let applied):
            "\(cause), and the state, which ends at entry \(applied), cannot be joined to the log "
                + "behind it: this replica begins anew from the leader's"
        case .stateBehindLog(let applied, let begins):
            "the state ends at entry \(applied), but the log begins only behind \(begins): this "
                + "replica begins anew from the leader's"
        case .stateUnreadable(let reason, isLogComplete: true):
            "the state cannot be read (\(reason)): it is made again from the log, which is whole"
        case .stateUnreadable(let reason, isLogComplete: false):
            "the state cannot be read (\(reason)): this replica begins anew from the leader's"
        case .rowMissing: "term and vote are gone, though there are entries or a state"
        case .rowUnreadable(let reason): "term and vote cannot be read: \(reason)"
        case .rowOlderThanLog(let end):
            "term and vote are older than the log, which goes on behind \(end)"
        case .rowOlderThanState(let end, let applied):
            "term and vote are older than the state: the log ends at \(end), and entry \(applied) "
                + "has been applied"
        }
    }
}
