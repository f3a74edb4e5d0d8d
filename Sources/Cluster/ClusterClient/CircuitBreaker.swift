import Primitives

/// Tracks when each group's leader was last reached, decides which groups to probe, and opens for a
/// group that has been unreachable for longer than an election takes. A pure value.
package struct CircuitBreaker: Sendable {
    /// The interval between probes.
    package static let probePeriod: Duration = .seconds(1)
    /// How long after the last contact the breaker opens. That contact may precede a failure by
    /// `probePeriod`, which leaves 3 s for an election.
    package static let timeout: Duration = .seconds(4)

    /// Has only the groups that are probed. The breaker never opens for others.
    private var lastContact: [GroupID: Instant] = [:]
    private var probing: Set<GroupID> = []

    package init() {}

    /// Returns whether calls to the group should fail without an attempt.
    package func isOpen(for group: GroupID, at now: Instant) -> Bool {
        self.opensAt(for: group).map { now >= $0 } ?? false
    }

    /// Returns when the breaker opens unless the group's leader is reached first.
    package func opensAt(for group: GroupID) -> Instant? {
        self.lastContact[group].map { $0 + Self.timeout }
    }

    /// Returns whether two probes in a row have failed, or `nil` if the group isn't probed.
    func isSilent(_ group: GroupID, at now: Instant) -> Bool? {
        self.lastContact[group].map { now - $0 > Self.probePeriod * 5 / 2 }
    }

    /// Records an answer from a leader that has a quorum.
    package mutating func reached(_ group: GroupID, at now: Instant) {
        if self.lastContact[group] != nil { self.lastContact[group] = now }
    }

    /// Returns the groups to probe in this period. Call `probeEnded` for each.
    ///
    /// A leader answers for all of its groups, so one probe per leader suffices. A group that was
    /// missing from the previous answers gets its own.
    package mutating func beginProbes(
        of groups: [GroupID], _ routes: GroupRoutes, at now: Instant
    ) -> [GroupID] {
        var leaders: Set<NodeID> = []
        var due: [GroupID] = []
        for group in groups where !self.probing.contains(group) {
            let last = self.lastContact[group] ?? now
            self.lastContact[group] = last
            let isCovered = routes.leader(of: group).map { !leaders.insert($0).inserted } ?? false
            if !isCovered || now - last > Self.probePeriod * 3 / 2 { due.append(group) }
        }
        self.probing.formUnion(due)
        return due
    }

    package mutating func probeEnded(of group: GroupID) { self.probing.remove(group) }
}
