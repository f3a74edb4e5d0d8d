import Primitives

/// Notices when a commit takes much longer than usual, as TCP's retransmission timer does (RFC
/// 6298). Raft's ticks are too coarse for that. A pure value.
struct CommitTimer {
    private static let minTimeout = Duration.milliseconds(2)

    /// When the timed entry is overdue, or `nil` if none is timed or that has been reported.
    private(set) var deadline: Instant?
    private var timed: (index: LogIndex, since: Instant)?
    private var smoothed = Duration.zero

    private var timeout: Duration { max(Self.minTimeout, self.smoothed * 3) }

    /// Follows a leader's log, and returns `true` once for an entry that is overdue.
    ///
    /// - Parameter last: The newest entry, or `nil` if no entry should be timed.
    mutating func observe(commit: LogIndex, last: LogIndex?, at now: Instant) -> Bool {
        if let timed = self.timed, timed.index <= commit || last == nil {
            // The cap keeps an outage from slowing down the reaction to the next one.
            self.smoothed += (min(now - timed.since, self.timeout) - self.smoothed) / 8
            (self.timed, self.deadline) = (nil, nil)
        }
        if self.timed == nil, let last, last > commit {
            (self.timed, self.deadline) = ((last, now), now + self.timeout)
        }
        guard let deadline = self.deadline, deadline <= now else { return false }
        self.deadline = nil
        return true
    }
}
