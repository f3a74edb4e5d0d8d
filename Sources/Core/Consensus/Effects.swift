import Primitives

/// What the caller must do for a replica, in the order of the fields.
package struct Effects: Sendable {
    /// Send these at once and first. They must not wait for data or a disk. The caller may combine
    /// the heartbeats of many groups.
    package var heartbeats: [Outgoing] = []
    /// Send these now, in order, before the write. So a leader's appends travel while its own disk
    /// works (Raft thesis §10.2.1).
    package var messages: [Outgoing] = []
    /// Make this durable, in order with earlier writes, and then report it with
    /// `RaftInput.persisted`.
    package var write: LogWrite?
    /// Entries that a follower needs and that are no longer in memory. Read them from the storage,
    /// and answer each request once with `RaftInput.loaded`.
    package var loads: [LoadRequest] = []
    /// Committed entries that are durable here. Apply them in order, and report them with
    /// `RaftInput.applied`. Store a configuration with the state, in the same write as its applied
    /// index.
    package var apply: [Entry] = []
    /// The answers to proposals, in the order of the proposals.
    package var proposals: [ProposalAnswer] = []
    /// The answers to requests for a read index.
    package var reads: [ReadAnswer] = []
    /// The current role, term and leader, if one of them has changed.
    package var roleChange: RoleChange?
    /// Followers that need entries which the storage no longer has. This is repeated with every
    /// periodic heartbeat. Replication to such a follower continues once it has a later state.
    package var snapshotsNeeded: [NodeID] = []
    /// A state that the leader offers, because it is ahead of the log here. Fetch it, unless that
    /// is under way, and then call `RaftReplica.restart(installing:)`. The leader repeats the offer
    /// as long as it is needed.
    package var snapshotOffered: OfferedSnapshot?
    /// Proof that a log is damaged, here or at a peer. The replica ignored the input that showed
    /// it. The caller must stop the group and treat its storage as damaged.
    package var faults: [ReplicaError] = []

    package init() {}

    package var isEmpty: Bool {
        self.heartbeats.isEmpty && self.messages.isEmpty && self.write == nil
            && self.loads.isEmpty && self.apply.isEmpty && self.proposals.isEmpty
            && self.reads.isEmpty && self.roleChange == nil && self.snapshotsNeeded.isEmpty
            && self.snapshotOffered == nil && self.faults.isEmpty
    }
}

/// A message and its receiver.
package struct Outgoing: Hashable, Sendable {
    package let to: NodeID
    package let message: RaftMessage
    /// Whether the message may arrive up to a heartbeat interval later. It can then be sent
    /// together with other messages to the same node.
    package let canWait: Bool

    package init(to: NodeID, message: RaftMessage, canWait: Bool = false) {
        self.to = to
        self.message = message
        self.canWait = canWait
    }
}

/// What must be durable, and the messages that must wait for that.
package struct LogWrite: Sendable {
    /// Consecutive entries. They replace everything that is stored from the index of the first one
    /// on.
    package let entries: [Entry]
    package let hardState: HardState?
    /// Send these once this write and all earlier ones are durable: votes, acknowledgements and
    /// requests for votes. If they were sent earlier, a crash could make the replica vote twice, or
    /// lose an entry that a commit relied on (thesis §3.8).
    package let messages: [Outgoing]
    /// Pass this back with `RaftInput.persisted` after sending the messages.
    package let token: WriteToken

    package init(
        entries: [Entry], hardState: HardState?, messages: [Outgoing], token: WriteToken
    ) {
        self.entries = entries
        self.hardState = hardState
        self.messages = messages
        self.token = token
    }

    /// Whether there is nothing to write, and the messages only wait for earlier writes.
    package var isEmpty: Bool { self.entries.isEmpty && self.hardState == nil }
}

/// An offer of a state, and the node that made it.
package struct OfferedSnapshot: Hashable, Sendable {
    package let offer: SnapshotOffer
    package let from: NodeID

    package init(offer: SnapshotOffer, from: NodeID) {
        self.offer = offer
        self.from = from
    }
}

package struct LoadRequest: Hashable, Sendable {
    package let peer: NodeID
    /// The first index wanted. The answer also contains the anchor before it.
    package let from: LogIndex
    /// The last index wanted. All these entries are applied and durable, so they can't change, and
    /// a late answer is still correct. Entries after this index may be replaced.
    package let through: LogIndex
    /// The answer may end once its entries reach this many bytes. It has at least one entry.
    package let limitBytes: Int

    package init(peer: NodeID, from: LogIndex, through: LogIndex, limitBytes: Int) {
        self.peer = peer
        self.from = from
        self.through = through
        self.limitBytes = limitBytes
    }
}

/// Why a replica refused a request. Refusals are values, not errors, because callers act on them.
package enum Refusal: Hashable, Sendable {
    /// Another replica leads, perhaps `hint`.
    case notLeader(hint: NodeID?)
    /// The leader is handing over to this node.
    case handingOver(to: NodeID)
    /// A limit is reached. Nothing was done, and the caller can retry later.
    case overloaded
    /// The payload is larger than an entry may be.
    case tooLarge(limitBytes: Int)
    /// For a configuration change: another change is under way, or the leader's term has only just
    /// begun. For other proposals: a change is about to end, and the caller can retry then.
    case changing
    /// No group can have this configuration.
    case malformedConfiguration
}

package struct ProposalAnswer: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        /// The payloads are the entries from `first` on, in `term`. The outcome of each is known
        /// when the entry at its index is applied. If that entry has this term, it is the payload.
        /// If not, the payload will never be applied.
        case appended(term: Term, first: LogIndex)
        case refused(Refusal)
    }

    package let ticket: UInt64
    package let outcome: Outcome
}

package struct ReadAnswer: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        /// A state that has applied this index contains everything that was acknowledged before the
        /// request.
        case ready(LogIndex)
        case refused(Refusal)
    }

    package let ticket: UInt64
    package let outcome: Outcome
}

package enum RaftRole: Hashable, Sendable {
    /// Follows the leader, if it knows one.
    case follower
    /// Asks the voters whether it could win, before it disturbs the group (thesis §9.6). Entered
    /// after a timeout.
    case preCandidate
    /// Asks for votes. Entered with enough pre-votes, or at a leader's request.
    case candidate
    /// Entered with the votes of a quorum. Left when the replica sees a newer term, or no quorum
    /// answers.
    case leader
}

package struct RoleChange: Hashable, Sendable {
    package let role: RaftRole
    package let term: Term
    package let leader: NodeID?
}

/// Proof that a log is damaged, with the facts for the log line.
package enum ReplicaError: Hashable, Sendable {
    /// Two logs have an entry at this position, but differ in it or before it.
    case diverged(at: LogPosition, peer: NodeID, ours: UInt64, theirs: UInt64)
    /// A leader sent entries that replace committed ones.
    case commitContradicted(at: LogPosition, by: NodeID, commit: LogIndex)
    /// Another replica claims to lead the term that this replica leads.
    case secondLeader(NodeID, term: Term)
    /// A leader relies on entries that the log here no longer has.
    case entriesLost(leader: NodeID, commit: LogIndex, last: LogPosition)
    /// Entries in a message are not consecutive, or have a wrong chain hash.
    case malformedEntries(from: NodeID, after: LogPosition)
    /// Entries from the storage here are not consecutive, or have a wrong chain hash.
    case damagedStorage(after: LogPosition)
}
