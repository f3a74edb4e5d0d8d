import Primitives

/// Decides whether a write may send another copy in place of one that is late or was refused for
/// overload.
///
/// If all stores are slow, more copies make them slower, so these have a budget. A store that is
/// stuck, or far behind the others, is replaced regardless.
public struct ExtraCopies: Sendable {
    /// The progress of one write.
    public struct Attempt: Sendable {
        let began: Instant
        /// How long the latest durable copy took, or `nil` if there is none.
        var latency: Duration?
        /// How long the latest copy on another node took.
        var remoteLatency: Duration?

        public init(at now: Instant) { self.began = now }

        public mutating func stored(at now: Instant, isLocal: Bool = false) {
            self.latency = now - self.began
            if !isLocal { self.remoteLatency = self.latency }
        }
    }

    /// A store that has stored nothing for this long is stuck, whatever the others do.
    private static let maxSilence: Duration = .seconds(3)
    /// The same, if another store has been quick.
    private static let minSilence: Duration = .seconds(1)
    /// How long a write waits at least for its last copy, or after a refusal.
    private static let minDelay: Duration = .milliseconds(250)
    /// How many times slower than another a store must be to count as behind.
    private static let slowdown = 4

    private var budget = HedgeBudget()
    /// When each store was first sent a chunk since it last stored one.
    private var silentSince: [NodeID: Instant] = [:]
    /// When a late copy was last seen on its way to each store.
    private var lastMoved: [NodeID: Instant] = [:]

    public init() {}

    public mutating func writeBegan() { self.budget.requestBegan() }

    public mutating func sent(to node: NodeID, at now: Instant) {
        if self.silentSince[node] == nil { self.silentSince[node] = now }
    }

    public mutating func stored(by node: NodeID) { self.silentSince[node] = nil }

    /// Returns whether a write that has the minimum of copies should stop waiting for a node. Each
    /// write waits briefly, or a store that has recovered would never be seen to answer.
    public func isStuck(_ node: NodeID, _ attempt: Attempt, at now: Instant) -> Bool {
        guard let latency = attempt.latency else { return false }
        let waited = now - attempt.began
        return waited >= max(Self.minDelay, latency * Self.slowdown)
            && max(waited, now - (self.silentSince[node] ?? now)) >= Self.maxSilence
    }

    /// Records that a late copy was still on its way at `moved`, and returns whether to replace it.
    ///
    /// That needs another store to have been much quicker. Otherwise the slow network is probably
    /// this node's own, and a stand-in would only take a share of it.
    public mutating func allowsReplacingSlow(
        _ node: NodeID, moved: Instant, _ attempt: Attempt, at now: Instant
    ) -> Bool {
        self.lastMoved[node] = moved
        guard let latency = attempt.remoteLatency else { return false }
        return now - attempt.began >= max(Self.minDelay, latency * Self.slowdown)
    }

    /// Returns whether a copy was late within the last seconds only because of a slow network.
    public func hasSlowNetwork(at now: Instant) -> Bool {
        self.lastMoved.values.contains { now - $0 < Self.maxSilence }
    }

    /// Returns whether a node's copy may be sent elsewhere now, and spends the budget if necessary.
    public mutating func allowsReplacing(
        _ node: NodeID, hasRefused: Bool, in write: ChunkWrite, _ attempt: Attempt, at now: Instant
    ) -> Bool {
        // The write would send no further copy, so there is nothing to limit.
        guard write.canReplace(node) else { return true }
        let since = self.silentSince[node] ?? now
        let silence = now - max(since, self.lastMoved[node] ?? since)
        // Stores that refuse everything aren't stuck, unless another one accepts.
        if silence >= Self.maxSilence, !hasRefused { return true }
        // No copy is durable yet, so all stores may be slow, and only the budget allows another.
        guard let latency = attempt.latency else { return self.budget.takeHedge() }
        let (waited, far) = (max(silence, now - attempt.began), latency * Self.slowdown)
        // A refused copy wasn't written, so its replacement is no surplus.
        if hasRefused, waited >= Self.minDelay { return true }
        if write.missingCount == 1, waited >= max(Self.minDelay, far) { return true }
        return silence >= max(Self.minSilence, far) || self.budget.takeHedge()
    }
}
