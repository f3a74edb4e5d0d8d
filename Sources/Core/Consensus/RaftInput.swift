import Primitives

/// What can happen to a replica.
package enum RaftInput: Sendable {
    /// One more tick has passed.
    case tick
    /// The node sends the heartbeats of all its groups now, so that they travel together. A leader
    /// that sent its own with the last tick sends none.
    case beat
    /// Sets whether this replica stands for election from now on. A leader goes on leading until
    /// leadership is handed over.
    case candidacy(Candidacy)
    /// A message from another replica of the group. The transport has authenticated the sender.
    case message(RaftMessage)
    /// Append these payloads, in order, as one entry each. `Effects.proposals` answers the ticket.
    case propose(payloads: [[UInt8]], ticket: UInt64)
    /// Asks which index must be applied here before a linearizable read. `Effects.reads` answers.
    case readIndex(ticket: UInt64)
    /// This write and all earlier ones are durable, and its messages were sent.
    case persisted(WriteToken)
    /// The entries from `Effects.apply` are applied through this index.
    case applied(through: LogIndex)
    /// The storage's answer to one of `Effects.loads`.
    case loaded(LoadedEntries)
    /// The storage has deleted the entries through this one. They must be applied, and durable in
    /// the state machine. The caller decides how many to keep for followers.
    case truncated(through: LogAnchor)
    /// This node has a state ready for a follower in `Effects.snapshotsNeeded`. Ignored if this
    /// replica doesn't lead, if the follower no longer needs a state, or if it could not continue
    /// from this one.
    case offerSnapshot(SnapshotOffer, to: NodeID)
    /// The process of this node has ended: its connection was reset *and* a new one was refused. If
    /// the node was the leader, this replica stands for election after a short random delay instead
    /// of a timeout. This is safe even if the report is wrong, because terms decide. It would be
    /// unsafe with leader leases, which this implementation doesn't have.
    case forgetLeader(NodeID)
    /// Messages to this node were lost. The leader stops pipelining to it.
    case unreachable(NodeID)
    /// Changes the members of the group. This takes one entry, or two if the voters change.
    /// Whichever replica leads then adds the second one by itself. `Effects.proposals` answers the
    /// ticket with the position of the first.
    case changeConfiguration(voters: [NodeID], learners: [NodeID], ticket: UInt64)
    /// Hands leadership over to this voter, once it says that it would take over. Ignored if this
    /// replica doesn't lead, if the node is not a voter or won't be one after the current change,
    /// and while a handover is under way. Given up when the voter refuses, and after an election
    /// timeout.
    case transferLeadership(to: NodeID)
    /// Makes this replica stand for election now, unless it leads. The caller can use this at the
    /// start of a group, for its preferred or only voter, to save the timeout. Voters that hear
    /// from a leader don't answer.
    case campaign
}

/// Whether a replica stands for election.
package enum Candidacy: Hashable, Sendable {
    /// Stands when no leader has sent it a message for an election timeout, or when a leader hands over to it.
    case eager
    /// Stands only if no replica was elected within several election timeouts. Others would lead
    /// better, but a group without a leader is worse.
    case reluctant
    /// Never stands, because its answers as a leader could not be trusted. It still votes and
    /// accepts entries.
    case barred
}

/// Identifies a write of `Effects.write`. Writes are numbered in the order they are handed out.
package struct WriteToken: Hashable, Sendable {
    package let number: UInt64

    package init(number: UInt64) { self.number = number }
}

/// The answer to a `LoadRequest`.
package struct LoadedEntries: Sendable {
    package enum Outcome: Sendable {
        /// The anchor before the first entry that was asked for, and consecutive entries from there
        /// on. None is after the last entry that was asked for.
        case entries(previous: LogAnchor, [Entry])
        /// The storage no longer has the first one.
        case truncated
        /// The storage could not answer now. The leader asks again after the next heartbeat.
        case failed
    }

    package let peer: NodeID
    package let from: LogIndex
    package let outcome: Outcome

    package init(peer: NodeID, from: LogIndex, outcome: Outcome) {
        self.peer = peer
        self.from = from
        self.outcome = outcome
    }
}
