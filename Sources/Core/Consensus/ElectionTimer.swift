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
}
