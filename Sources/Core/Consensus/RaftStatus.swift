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

extension RaftReplica {
    /// Returns the chain hash at `index`, or `nil` if that entry is not in memory.
    public func chain(at index: LogIndex) -> UInt64? { self.log.anchor(at: index)?.chain }

    /// The position that the next proposed entry would get, or `nil` unless this replica leads.
    public var nextPosition: LogPosition? {
        self.role == .leader ? LogPosition(term: self.term, index: self.log.last.index.next) : nil
    }

    public var hasUncommittedEntries: Bool { self.log.last.index > self.commit }

    /// The entries after the applied index, whether or not they are committed.
    public var unappliedEntries: [Entry] { self.log.entries(after: self.applied) }

    /// The number and the size of `unappliedEntries`.
    public var unappliedSize: (count: Int, bytes: Int) {
        let last = self.log.last.index
        return (
            Int(last.rawValue - self.applied.rawValue),
            self.log.sizeBytes(after: self.applied, through: last)
        )
    }

    public var status: RaftStatus {
        RaftStatus(
            node: self.node, members: self.members, role: self.role, term: self.term,
            vote: self.vote,
            leader: self.leader, truncated: self.log.truncated.index, applied: self.applied,
            commit: self.commit, persisted: self.log.persisted, last: self.log.last,
            recoveryTarget: self.recoveryTarget,
            unappliedBytes: self.unappliedSize.bytes,
            isChanging: !self.log.configurations.isEmpty,
            transferTarget: self.leadership.transferTarget,
            peers: self.peers.compactMap { node in
                self.leadership.progress[node].map {
                    RaftStatus.Peer(
                        node: node, state: $0.state, match: $0.match, next: $0.next,
                        isRecentlyActive: $0.isRecentlyActive || $0.wasActiveBefore,
                        mayTakeOver: $0.mayTakeOver
                            && ($0.isRecentlyActive || $0.wasActiveBefore))
                }
            })
    }
}
