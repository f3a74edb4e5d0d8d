import Primitives

/// The work that a replica asks its caller to perform, in the order of the fields.
public struct Effects: Sendable {
    /// Heartbeats and their responses. Send them first; they must not wait behind data or disk I/O.
    /// The caller may coalesce the heartbeats of many groups.
    public var heartbeats: [Outgoing] = []
    /// Messages to send in order, before the write, so that a leader replicates in parallel with
    /// its own disk write (Raft thesis §10.2.1).
    public var messages: [Outgoing] = []
    /// The write to make durable, in order with earlier writes. Report it with
    /// `RaftInput.persisted`.
    public var write: LogWrite?
    /// Requests for entries that a follower needs but that are no longer in memory. Read them from
    /// storage, and complete each request exactly once with `RaftInput.loaded`.
    public var loads: [LoadRequest] = []
    /// Entries that are committed and locally durable. Apply them in order and report them with
    /// `RaftInput.applied`. Store a configuration in the same write as its applied index.
    public var apply: [Entry] = []
    /// The results of proposals, in the order they were proposed.
    public var proposals: [ProposalResult] = []
    /// The results of read index requests.
    public var reads: [ReadIndexResult] = []
    /// The current role, term and leader, if any of them changed.
    public var roleChange: RoleChange?
    /// Followers that need entries which have been compacted. Repeated with every periodic
    /// heartbeat, until the follower has a snapshot from which replication can resume.
    public var snapshotsNeeded: [NodeID] = []
    /// A snapshot offered by the leader that is ahead of the local log. Fetch it, unless a fetch is
    /// in progress, then call `RaftReplica.restart(installing:)`. The leader repeats the offer for
    /// as long as it is needed.
    public var snapshotOffered: OfferedSnapshot?
    /// Evidence that the local log or a peer's is corrupt. The replica ignored the input that
    /// revealed it. The caller must stop the group and treat its storage as corrupt.
    public var errors: [ReplicaError] = []

    public init() {}

    public var isEmpty: Bool {
        self.heartbeats.isEmpty && self.messages.isEmpty && self.write == nil
            && self.loads.isEmpty && self.apply.isEmpty && self.proposals.isEmpty
            && self.reads.isEmpty && self.roleChange == nil && self.snapshotsNeeded.isEmpty
            && self.snapshotOffered == nil && self.errors.isEmpty
    }
}

/// A message and its destination.
@Memberwise public struct Outgoing: Hashable, Sendable {
    public let to: NodeID
    public let message: RaftMessage
    /// Whether the message may be delayed by up to a heartbeat interval, so that it can be batched
    /// with others to the same node.
    public private(set) var canWait: Bool = false
}

/// State to persist, and the messages that must wait until it is durable.
@Memberwise public struct LogWrite: Sendable {
    /// Consecutive entries, which replace all stored entries from the first one's index on.
    public let entries: [Entry]
    public let hardState: HardState?
    /// Votes, acknowledgements and vote requests, to send once this and all earlier writes are
    /// durable. If they were sent earlier, a crash could make the replica vote twice or lose an
    /// entry that counted towards a commit (thesis §3.8).
    public let messages: [Outgoing]
    /// The token to pass to `RaftInput.persisted` after sending the messages.
    public let token: WriteToken

    /// Whether there is nothing to write, so that the messages only wait for earlier writes.
    public var isEmpty: Bool { self.entries.isEmpty && self.hardState == nil }
}

/// A snapshot offer and its sender.
@Memberwise public struct OfferedSnapshot: Hashable, Sendable {
    public let offer: SnapshotOffer
    public let from: NodeID
}

/// A request to read entries from storage on behalf of a follower.
@Memberwise public struct LoadRequest: Hashable, Sendable {
    public let peer: NodeID
    /// The first index to load. The result also includes the anchor that precedes it.
    public let from: LogIndex
    /// The last index to load. Entries up to here are applied and durable, so they can't change and
    /// a late result is still correct. Later entries may be replaced.
    public let through: LogIndex
    /// The size at which the result may be cut short. It always includes at least one entry.
    public let limitBytes: Int
}

/// The reason why a replica refused a request.
public enum RaftRefusal: Hashable, Sendable {
    /// This replica is not the leader. `hint` is the last known one.
    case notLeader(hint: NodeID?)
    /// Leadership is being transferred to the given node.
    case transferringLeadership(to: NodeID)
    /// A limit was reached. The request had no effect and can be retried.
    case overloaded
    /// The payload exceeds the maximum entry size.
    case tooLarge(limitBytes: Int)
    /// A membership change is blocked because another is in progress or the leader's term has only
    /// just begun, or a proposal is blocked until the current change completes.
    case changing
    /// The requested configuration is not well-formed.
    case malformedConfiguration
}

/// The result of `RaftInput.propose` or `RaftInput.changeConfiguration`.
public struct ProposalResult: Hashable, Sendable {
    public enum Outcome: Hashable, Sendable {
        /// The payloads were appended in `term`, starting at `first`. A payload took effect if the
        /// entry that is eventually applied at its index has this term. Otherwise it never will.
        case appended(term: Term, first: LogIndex)
        case refused(RaftRefusal)
    }

    public let requestID: UInt64
    public let outcome: Outcome
}

/// The result of `RaftInput.readIndex`.
public struct ReadIndexResult: Hashable, Sendable {
    public enum Outcome: Hashable, Sendable {
        /// The read index. A state machine that has applied it reflects every write that was
        /// acknowledged before the request.
        case ready(LogIndex)
        case refused(RaftRefusal)
    }

    public let requestID: UInt64
    public let outcome: Outcome
}

/// The role of a replica (thesis §3.3).
public enum RaftRole: Hashable, Sendable {
    /// Follows the leader, if one is known.
    case follower
    /// Checks whether it could win an election before disrupting the group (PreVote, thesis §9.6).
    /// Entered after an election timeout.
    case preCandidate
    /// Requests votes. Entered after winning the pre-vote, or by leadership transfer.
    case candidate
    /// Entered after winning an election. Left on seeing a newer term, or when a quorum stops
    /// responding.
    case leader
}

/// A replica's role, term and leader after a change.
public struct RoleChange: Hashable, Sendable {
    public let role: RaftRole
    public let term: Term
    public let leader: NodeID?
}

/// Evidence that a log is corrupt.
public enum ReplicaError: Hashable, Sendable {
    /// The peer has another chain hash at this position, or contradicts a committed entry there.
    case diverged(at: LogPosition, peer: NodeID, ours: UInt64, theirs: UInt64)
    /// A leader sent entries that would replace committed ones.
    case commitContradicted(at: LogPosition, by: NodeID, commit: LogIndex)
    /// Another replica acts as the leader of this leader's term.
    case secondLeader(NodeID, term: Term)
    /// The entries in a message are not consecutive or have a wrong chain hash.
    case malformedEntries(from: NodeID, after: LogPosition)
    /// The entries in local storage are not consecutive or have a wrong chain hash.
    case damagedStorage(after: LogPosition)
}

extension RaftRole: CustomStringConvertible {
    public var description: String {
        switch self {
        case .follower: "follower"
        case .preCandidate: "pre-candidate"
        case .candidate: "candidate"
        case .leader: "leader"
        }
    }
}

extension ReplicaError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .diverged(let position, let peer, let ours, let theirs):
            "the log differs from node \(peer)'s at \(position) (hash \(ours), theirs \(theirs))"
        case .commitContradicted(let position, let leader, let commit):
            "node \(leader) sent entry \(position), which conflicts with commit index \(commit)"
        case .secondLeader(let node, let term):
            "node \(node) also acts as the leader of term \(term)"
        case .malformedEntries(let node, let position):
            "node \(node) sent invalid entries after \(position)"
        case .damagedStorage(let position): "the stored entries after \(position) are corrupt"
        }
    }
}
