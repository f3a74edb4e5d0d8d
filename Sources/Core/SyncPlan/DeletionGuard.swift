import Primitives

/// Stops local deletions from being sent once there are so many that they may be an accident.
package struct DeletionGuard: Sendable {
    package static let maxItems = 1_000
    /// Fewer items than this may be deleted even if they are most of the folder.
    package static let minItems = 10
    package static let window = Duration.seconds(600)

    /// Whether deletions wait for the user.
    package private(set) var isHolding = false
    private var approvals: [(time: Instant, items: Int)] = []

    package init() {}

    /// Decides whether the deletions that are waiting may be sent. Once they may not, that holds
    /// until none are left.
    ///
    /// - Parameter total: The number of items on the server.
    package mutating func review(waiting: Int, total: Int, at now: Instant) {
        self.approvals.removeAll { now - $0.time > Self.window }
        let approved = self.approvals.reduce(0) { $0 + $1.items }
        let deleted = approved + waiting
        let isTooMany =
            deleted > Self.maxItems || (deleted >= Self.minItems && 2 * deleted > total + approved)
        self.isHolding = waiting > 0 && (self.isHolding || isTooMany)
    }

    /// Counts deletions that were approved without asking the user.
    package mutating func didApprove(_ items: Int, at now: Instant) {
        if items > 0 { self.approvals.append((now, items)) }
    }
}
