import Primitives

/// Measures the uptime that a replica adds to its group's age clock while it leads.
struct LogClock {
    private var time: Timestamp?
    /// When log time last changed here.
    private var observed: Instant?
    /// The instant from which the current leadership counts its uptime.
    private(set) var origin: Instant?
    /// The last `GroupClock.error` that this replica found as the leader.
    var error = Duration.zero

    /// Records the time of an entry that was applied.
    mutating func observe(_ time: Timestamp, at now: Instant) {
        if time != self.time { (self.time, self.observed) = (time, now) }
    }

    /// A new leader that has applied its predecessor's last command counts the time since, so that
    /// an election costs no age.
    mutating func becameLeader(isCurrent: Bool, at now: Instant) {
        self.origin = isCurrent ? self.observed ?? now : now
        self.error = .zero
    }
}
