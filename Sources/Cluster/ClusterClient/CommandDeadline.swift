import Primitives

/// Runs before each attempt to send a command, and drops the command by throwing.
package typealias CommandGuard = @Sendable () async throws(ClusterError) -> Void

/// The cluster time after which a leader must not propose a command.
///
/// A call may sit in a socket's buffer until the network heals, long after its caller has given up.
/// The leader refuses a late command with `GroupRefusal.timedOut`, and a caller that still wants it
/// sends it again.
package enum CommandDeadline {
    /// How long an attempt is valid, by the number of earlier attempts that were refused as late.
    ///
    /// A caller that keeps receiving that refusal can reach the leader, so their clocks must
    /// disagree. Further attempts therefore have no deadline.
    package static let lifetimes: [Duration] = [.milliseconds(250), .seconds(2)]
}

extension ClockView {
    /// Returns the deadline for a command that is sent now, or `nil` if it has none.
    ///
    /// - Parameter timeouts: The number of earlier attempts that the leader refused as late.
    package func commandDeadline(after timeouts: Int) -> Timestamp? {
        guard timeouts < CommandDeadline.lifetimes.count else { return nil }
        return self.verdict.clusterTime.map { $0 + CommandDeadline.lifetimes[timeouts] }
    }

    /// Returns whether a command's deadline is known to have passed.
    package func hasPassed(_ deadline: Timestamp?) -> Bool {
        guard let deadline, let now = self.verdict.clusterTime else { return false }
        return now > deadline
    }
}
