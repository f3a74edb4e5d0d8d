/// When a replica next tries to replace its leader.
struct ElectionTimer: Sendable {
    /// Since the leader was heard from, or since the current attempt to replace it. For a leader,
    /// since it last checked for a quorum.
    var elapsedTicks = 0
    var timeoutTicks = 0
    /// How many of the next timeouts are short, because the leader's process has ended.
    var hurriesLeft = 0
    /// Timeouts since a leader was heard from, after which this replica did not stand for election.
    var timeoutsLetPass = 0
}
