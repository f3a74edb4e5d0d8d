import Primitives

/// The volatile state of a leader.
struct LeaderState: Sendable {
    var progress: [NodeID: Progress] = [:]
    var reads = WaitingReads()
    var batch = Batch()
    var heartbeatElapsed = 0
    /// The index of the term's first entry. The leader doesn't know the commit index until it is
    /// committed, and can't change the configuration until it is applied (Ongaro, raft-dev, July
    /// 2015).
    var firstIndex = LogIndex.zero
    /// The requested leadership transfer. It lasts until there is a new leader, the target
    /// declines, or an election timeout passes.
    var transfer: Transfer?

    /// The target of the transfer, once it has agreed. The leader then refuses proposals so that
    /// the target can catch up.
    var transferTarget: NodeID? { self.transfer.flatMap { $0.hasBegun ? $0.node : nil } }

    /// What waits for the next flush. See `RaftReplica+Batches.swift`.
    struct Batch: Sendable {
        /// The followers that get entries at once. If it is empty, all do.
        var fastFollowers: [NodeID] = []
        /// The end of the log and the commit index at the last flush.
        var flushedLast = LogIndex.zero
        var flushedCommit = LogIndex.zero
        /// Ticks since either has advanced.
        var elapsedTicks = 0
        /// The size of the payloads proposed since then.
        var sizeBytes = 0
    }

    struct Transfer: Sendable {
        let node: NodeID
        /// Whether the target has agreed to take over since the transfer was requested.
        private(set) var hasBegun = false
        /// Ticks since the transfer was requested, or since the target agreed.
        var elapsed = 0

        init(to node: NodeID) { self.node = node }

        mutating func begin() {
            self.hasBegun = true
            self.elapsed = 0
        }
    }
}

/// Pending read index requests (thesis §6.4).
struct WaitingReads: Sendable {
    /// Reads that share one round of heartbeats.
    struct Round: Sendable {
        let position: UInt64
        let index: LogIndex
        let requestIDs: [UInt64]
    }

    /// Reads that arrived after the last round started, or before the term's first entry was
    /// committed.
    var queued: [UInt64] = []
    /// The peers on whose state machines those reads will run.
    var followers: [NodeID] = []
    /// Rounds awaiting confirmation by a quorum, oldest first.
    var rounds: [Round] = []
    /// The sequence number of the term's last round. Only heartbeats sent after a round was
    /// numbered can confirm it. A retried read counts as a new one.
    var position: UInt64 = 0
    /// The peers whose responses completed the last round, unless heartbeats to all are due.
    var fastest: [NodeID] = []

    var waiting: Int {
        self.rounds.reduce(self.queued.count) { $0 + $1.requestIDs.count }
    }
}
