import Primitives

/// A summary of a replica's state, for monitoring.
public struct RaftStatus: Sendable {
    public let node: NodeID
    public let members: Configuration
    public let role: RaftRole
    public let term: Term
    public let vote: NodeID?
    public let leader: NodeID?
    public let truncated: LogIndex
    public let applied: LogIndex
    public let commit: LogIndex
    public let persisted: LogIndex
    public let last: LogAnchor
    /// The position where the log ended before storage lost entries, or `nil` once it has
    /// recovered.
    public let recoveryTarget: LogPosition?
    /// The size of the unapplied entries.
    public let unappliedBytes: Int
    /// Whether the log has an unapplied configuration.
    public let isChanging: Bool
    /// The target of a leadership transfer in progress, during which proposals are refused.
    public let transferTarget: NodeID?
    /// The followers, sorted. Empty unless this replica is the leader.
    public let peers: [Peer]

    /// The replication progress of one peer.
    public struct Peer: Sendable {
        public let node: NodeID
        public let state: Progress.State
        public let match: LogIndex
        public let next: LogIndex
        /// Whether it responded within the last two election timeouts.
        public let isRecentlyActive: Bool
        /// Whether it is recently active and last reported that it would take over.
        public let mayTakeOver: Bool
    }
}

extension RaftStatus {
    /// The voting members, sorted.
    public var voters: [NodeID] { self.members.quorum.members }
}
