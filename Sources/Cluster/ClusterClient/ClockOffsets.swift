import Primitives

/// Estimates how far the local wall clock is from cluster time. A pure value.
///
/// Readings are stored relative to the local monotonic clock. So a jump of the local wall clock is
/// detected at once and spoils no reading, and a remote jump is detected with that node's next
/// message. Cluster time is the median of the voters' clocks, including the local one if this node
/// votes. It is unknown until a majority has been read.
package struct ClockOffsets: Equatable, Sendable {
    /// The maximum skew of a leader, and of the timestamps that it assigns.
    package static let leaderLimit: Duration = .milliseconds(500)
    /// The maximum skew at which an edge still serves time-dependent requests.
    package static let edgeLimit: Duration = .seconds(5)
    /// Slower readings are discarded, since the error can be half the round trip.
    package static let maxRoundTrip = leaderLimit
    /// How long a reading is used. Clocks drift by a few milliseconds in this time.
    package static let readingLifetime: Duration = .seconds(600)

    private struct Reading: Equatable {
        /// The remote wall clock minus the local monotonic clock, in milliseconds.
        let base: Int64
        let taken: Instant
    }

    package let node: NodeID
    private var voters: [NodeID]
    private var readings: [NodeID: Reading] = [:]

    /// - Parameter voters: The nodes whose clocks count. They need not include `node`.
    package init(node: NodeID, voters: [NodeID]) {
        self.node = node
        self.voters = voters.sorted()
    }

    /// Replaces the voters, and drops the readings of other nodes.
    package mutating func setVoters(_ voters: [NodeID]) {
        guard voters.sorted() != self.voters else { return }
        self.voters = voters.sorted()
        self.readings = self.readings.filter { voters.contains($0.key) }
    }

    /// Records a voter's wall clock, assuming that it was read half a round trip ago (Cristian,
    /// "Probabilistic clock synchronization", 1989).
    package mutating func heard(
        from other: NodeID, wall: Timestamp, roundTrip: Duration, at now: Instant
    ) {
        // The clocks of another set don't count for the median, but `mayLead` needs them.
        guard Self.plausible.contains(wall.milliseconds),
            (.zero...Self.maxRoundTrip).contains(roundTrip)
        else { return }
        self.readings[other] = Reading(
            base: Self.base(of: wall + roundTrip / 2, at: now), taken: now)
    }

    /// Compares the local wall clock with cluster time.
    package func verdict(on wall: Timestamp, at now: Instant) -> ClockVerdict {
        let own = Self.base(of: wall, at: now)
        guard let median = self.median(own: own, at: now) else {
            return ClockVerdict(wall: wall, offset: nil)
        }
        return ClockVerdict(wall: wall, offset: .milliseconds(own - median))
    }

    /// Returns whether another voter's clock is known to be within `leaderLimit`.
    package func mayLead(_ other: NodeID, ownWall wall: Timestamp, at now: Instant) -> Bool {
        guard let median = self.median(own: Self.base(of: wall, at: now), at: now),
            let base = self.base(of: other, at: now)
        else { return false }
        return abs(base - median) <= Self.leaderLimit.wholeNanoseconds / 1_000_000
    }

    /// Returns the number of voters with a current reading, including this node.
    package func knownClocks(at now: Instant) -> Int {
        self.voters.count { $0 == self.node || self.base(of: $0, at: now) != nil }
    }

    /// Returns the median, or the lower of two, since a clock that is ahead does more harm.
    private func median(own: Int64, at now: Instant) -> Int64? {
        let known = self.voters.compactMap { $0 == self.node ? own : self.base(of: $0, at: now) }
        guard known.count > self.voters.count / 2 else { return nil }
        return known.sorted()[(known.count - 1) / 2]
    }

    private func base(of other: NodeID, at now: Instant) -> Int64? {
        guard let reading = self.readings[other], now - reading.taken <= Self.readingLifetime
        else { return nil }
        return reading.base
    }

    private static func base(of wall: Timestamp, at now: Instant) -> Int64 {
        let shown = min(
            max(wall.milliseconds, Self.plausible.lowerBound), Self.plausible.upperBound)
        return shown - Int64(now.nanoseconds / 1_000_000)
    }

    /// The years 1970 to 9999, so that no remote value can cause an overflow.
    private static let plausible: ClosedRange<Int64> = 0...253_402_300_799_999
}

/// A wall clock reading and its offset from cluster time.
@Memberwise package struct ClockVerdict: Equatable, Sendable {
    package let wall: Timestamp
    /// How far the clock is ahead of the median, or `nil` if too few clocks are known.
    package let offset: Duration?

    /// Whether the skew is known to exceed `ClockOffsets.leaderLimit`.
    package var mustNotLead: Bool { self.isOff(by: ClockOffsets.leaderLimit) }

    /// Whether the skew is known to exceed `ClockOffsets.edgeLimit`.
    package var exceedsEdgeLimit: Bool { self.isOff(by: ClockOffsets.edgeLimit) }

    /// The median of the voters' clocks, or `nil` if it is unknown.
    package var clusterTime: Timestamp? { self.offset.map { self.wall + (.zero - $0) } }

    /// The wall clock clamped to within `leaderLimit` of the median, or `nil` if the median is
    /// unknown. Used for log timestamps and for periods of hours.
    package var boundedTime: Timestamp? {
        guard let offset else { return nil }
        let limit = ClockOffsets.leaderLimit
        let bounded = min(max(offset, .zero - limit), limit)
        return self.wall + (bounded - offset)
    }

    private func isOff(by limit: Duration) -> Bool {
        guard let offset else { return false }
        return offset > limit || offset < .zero - limit
    }
}
