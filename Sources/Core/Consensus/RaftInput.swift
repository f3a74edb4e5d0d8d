import Primitives

/// An input to `RaftReplica.step(_:)`.
public enum RaftInput: Sendable {
    /// Advances the logical clock by one tick.
    case tick
    /// Makes a leader send its heartbeats now, so that the node can coalesce those of all its
    /// groups. Ignored if it already sent them on the last tick.
    case heartbeatDue
    /// The first input of a new process, whose disk may have been restored from a snapshot.
    case started
    /// Sets whether this replica campaigns. A leader keeps leading until it transfers leadership.
    case candidacy(Candidacy)
    /// Says that the log's writes don't finish. A leader steps down if the others' do.
    case diskHung
    /// A message from another replica of the group. The transport has authenticated the sender.
    case message(RaftMessage)
    /// Appends one entry per payload, in order. The result appears in `Effects.proposals`.
    case propose(payloads: [[UInt8]], requestID: UInt64)
    /// Requests the index that must be applied before a linearizable read. The result
    /// appears in `Effects.reads`. If the read will run on a follower, that is flushed.
    case readIndex(requestID: UInt64, follower: NodeID? = nil)
    /// Reports that a commit takes several times as long as usual. The leader stops relying on its
    /// fast followers.
    case commitOverdue
    /// Reports that this and all earlier writes are durable, and that their messages were sent.
    case persisted(WriteToken)
    /// Reports that the entries from `Effects.apply` have been applied through this index.
    case applied(through: LogIndex)
    /// Completes a request from `Effects.loads`.
    case loaded(LoadedEntries)
    /// Reports that storage has deleted the entries through this one. They must be applied, and
    /// durable in the state machine. The caller decides how many to retain for followers.
    case truncated(through: LogAnchor)
    /// Offers a snapshot to a follower listed in `Effects.snapshotsNeeded`. Ignored if this replica
    /// is not the leader, the follower no longer needs one, or the snapshot is too old to resume
    /// replication from.
    case offerSnapshot(SnapshotOffer, to: NodeID)
    /// Reports that a node's process has exited: its connection was reset *and* a new one was
    /// refused. If it was the leader, this replica campaigns after a short random delay instead of
    /// a full timeout. A wrong report is safe because this implementation has no leader leases.
    case forgetLeader(NodeID)
    /// Reports that messages to a node were lost. The leader stops pipelining to it.
    case unreachable(NodeID)
    /// Changes the membership. This takes one entry, or two if the voters change; the leader at the
    /// time appends the second automatically. The position of the first appears in
    /// `Effects.proposals`.
    case changeConfiguration(voters: [NodeID], learners: [NodeID], requestID: UInt64)
    /// Transfers leadership to a voter once it agrees. Ignored if this replica is not the leader,
    /// the node is not among the new voters, or a transfer is in progress. Aborted if the target
    /// declines, or after an election timeout.
    case transferLeadership(to: NodeID)
    /// Campaigns now, unless this replica is the leader. Use it on a new group's preferred or only
    /// voter to skip the election timeout. Voters with an active leader don't respond.
    case campaign
}

/// A replica's willingness to become the leader.
public enum Candidacy: Hashable, Sendable {
    /// Campaigns after an election timeout, or when leadership is transferred to it.
    case eager
    /// Campaigns only after several election timeouts without a leader. Another replica would be a
    /// better leader, but any leader is better than none.
    case reluctant
    /// Never campaigns, because it could not be trusted as a leader. It still votes and accepts
    /// entries.
    case barred
}

/// The identifier of an `Effects.write`. Writes are numbered in the order they are emitted.
public struct WriteToken: Hashable, Sendable {
    public let number: UInt64

    public init(number: UInt64) { self.number = number }
}

/// The result of a `LoadRequest`.
@Memberwise public struct LoadedEntries: Sendable {
    /// The result of reading entries from storage.
    public enum Outcome: Sendable {
        /// The anchor before the first requested entry, and consecutive entries from there, up to
        /// at most the last requested one.
        case entries(previous: LogAnchor, [Entry])
        /// The first requested entry has been compacted.
        case truncated
        /// Storage failed temporarily. The leader retries after the next heartbeat.
        case failed
    }

    public let peer: NodeID
    public let from: LogIndex
    public let outcome: Outcome
}
