import Primitives

/// What a replica knows only while it leads.
struct Leadership: Sendable {
    var progress: [NodeID: Progress] = [:]
    var reads = WaitingReads()
    var heartbeatElapsed = 0
    /// The first entry of the term. Until it is committed, the leader doesn't know what is
    /// committed. Until it is applied, the configuration can't change (Ongaro, raft-dev, July
    /// 2015).
    var firstIndex = LogIndex.zero
    /// The handover of leadership that was requested. It ends when there is a new leader, when the
    /// voter says that it would not take over, or after an election timeout.
    var handover: Handover?

    /// The voter that is taking over leadership. The leader refuses proposals meanwhile, so that
    /// the voter can catch up.
    var successor: NodeID? { self.handover.flatMap { $0.hasBegun ? $0.node : nil } }

    struct Handover: Sendable {
        let node: NodeID
        /// Whether the voter has said, since it was asked, that it would take over.
        private(set) var hasBegun = false
        /// Ticks since the voter was asked, or since it has begun.
        var elapsed = 0

        init(to node: NodeID) { self.node = node }

        mutating func begin() {
            self.hasBegun = true
            self.elapsed = 0
        }
    }
}

/// Reads that wait for their read index (thesis §6.4).
struct WaitingReads: Sendable {
    /// Reads that share one round of heartbeats.
    struct Round: Sendable {
        let position: UInt64
        let index: LogIndex
        let tickets: [UInt64]
    }

    /// Reads that arrived after the last round began, or before the first entry of the term was
    /// committed.
    var newcomers: [UInt64] = []
    /// Rounds that wait for a quorum to confirm them, oldest first.
    var rounds: [Round] = []
    /// The number of the last round in this term. Only heartbeats that were sent after a round got
    /// its number confirm it. A read that is asked again is a new read.
    var position: UInt64 = 0

    var waiting: Int {
        self.rounds.reduce(self.newcomers.count) { $0 + $1.tickets.count }
    }
}
