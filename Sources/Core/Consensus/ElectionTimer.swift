import Primitives

/// The state of a replica's election timeout.
struct ElectionTimer: Sendable {
    /// Ticks since the last message from the leader or the start of the current campaign. On a
    /// leader, ticks since the last quorum check.
    var elapsedTicks = 0
    var timeoutTicks = 0
    /// The number of upcoming timeouts that are shortened because the leader's process has exited.
    var fastTimeoutsLeft = 0
    /// The number of timeouts since the last contact with a leader at which this replica did not
    /// campaign.
    var skippedTimeouts = 0
    private var awaitedTerm: Term?

    /// Makes a reluctant replica give another's campaign time. It does so once per term, or a
    /// replica that never wins its pre-vote could hold it back forever.
    mutating func awaitElection(in term: Term) {
        if let awaited = self.awaitedTerm, awaited >= term { return }
        (self.awaitedTerm, self.skippedTimeouts) = (term, 0)
    }
}
