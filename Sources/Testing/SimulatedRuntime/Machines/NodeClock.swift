import Primitives

/// A machine's clocks as functions of virtual time: a monotonic clock that can drift, and a wall
/// clock that can also jump.
package struct NodeClock: Sendable {
    /// The rate error; positive values make the clocks run fast.
    package private(set) var driftPartsPerMillion: Int64 = 0

    /// The virtual time at which the monotonic clock read `localBase`.
    private var base = Instant(nanoseconds: 0)
    private var localBase: UInt64

    /// The wall clock minus the monotonic clock, in nanoseconds.
    private var wallOffset: Int64

    /// The maximum drift in either direction.
    package static let maxDriftPartsPerMillion: Int64 = 500_000

    /// - Parameter start: The monotonic clock's first reading. It is arbitrary, because readings of
    ///   different machines or boots must not be compared.
    init(start: Instant, wall: Timestamp) {
        self.localBase = start.nanoseconds
        self.wallOffset = wall.milliseconds * 1_000_000 - Int64(start.nanoseconds)
    }

    /// Returns the monotonic clock's reading at a virtual time.
    func reading(at time: Instant) -> Instant {
        let elapsed = Int64(time.nanoseconds - self.base.nanoseconds)
        let local = elapsed + Self.scaled(elapsed, self.driftPartsPerMillion)
        return Instant(nanoseconds: self.localBase + UInt64(local))
    }

    func wall(at time: Instant) -> Timestamp {
        let local = Int64(self.reading(at: time).nanoseconds)
        return Timestamp(milliseconds: (local + self.wallOffset) / 1_000_000)
    }

    /// Returns the first virtual time at which the monotonic clock reads at least `local`.
    func time(ofReading local: Instant, now: Instant) -> Instant {
        guard local > self.reading(at: now) else { return now }
        let wanted = local.nanoseconds - self.localBase
        let rate = UInt64(1_000_000 + self.driftPartsPerMillion)
        let (high, low) = wanted.multipliedFullWidth(by: 1_000_000)
        guard high < rate else { return Instant(nanoseconds: .max) }
        let (quotient, _) = rate.dividingFullWidth((high, low))
        let (sum, isOver) = self.base.nanoseconds.addingReportingOverflow(quotient)
        guard !isOver, sum < UInt64(Int64.max) else { return Instant(nanoseconds: .max) }
        // Both the division and `reading(at:)` round down.
        var time = Instant(nanoseconds: sum)
        while self.reading(at: time) < local { time = Instant(nanoseconds: time.nanoseconds + 1) }
        return time
    }

    /// Changes the rate of both clocks from `time` on.
    mutating func setDrift(_ partsPerMillion: Int64, at time: Instant) {
        let limit = Self.maxDriftPartsPerMillion
        invariant(abs(partsPerMillion) <= limit, "a clock drifts by at most \(limit) ppm")
        self.localBase = self.reading(at: time).nanoseconds
        self.base = time
        self.driftPartsPerMillion = partsPerMillion
    }

    /// Moves the wall clock forward or back.
    mutating func jumpWall(by span: Duration) {
        self.wallOffset += span.wholeNanoseconds
    }

    /// Resets the wall clock to the true time, which is `start` plus the virtual time.
    mutating func correctWall(start: Timestamp, at time: Instant) {
        let right = start.milliseconds * 1_000_000 + Int64(time.nanoseconds)
        self.wallOffset = right - Int64(self.reading(at: time).nanoseconds)
    }

    /// Restarts the monotonic clock, as a reboot does. The wall clock is unaffected.
    mutating func restart(from start: Instant, at time: Instant) {
        let wall = self.wall(at: time)
        let drift = self.driftPartsPerMillion
        self = NodeClock(start: start, wall: wall)
        self.base = time
        self.driftPartsPerMillion = drift
    }

    private static func scaled(_ span: Int64, _ partsPerMillion: Int64) -> Int64 {
        let (high, low) = span.multipliedFullWidth(by: partsPerMillion)
        return Int64(1_000_000).dividingFullWidth((high, low)).quotient
    }
}
