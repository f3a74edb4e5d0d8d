import Primitives

/// Derives Raft ticks and heartbeat rounds from the monotonic clock. A pure value.
///
/// All groups tick together on a fixed grid, with a heartbeat round every `heartbeatTicks` ticks.
/// The node does not wake up for each tick. It sleeps until something is due, and then counts the
/// ticks that have passed.
package struct TickClock: Equatable, Sendable {
    package let period: Duration
    /// The number of ticks between heartbeat rounds.
    package let heartbeatTicks: UInt64
    /// The last tick that was counted.
    package private(set) var tick: UInt64
    /// The tick at which the node plans to wake up.
    private var planned: UInt64

    /// The elapsed ticks, split at the heartbeat round if there was one.
    @Memberwise package struct Passed: Equatable, Sendable {
        package var beforeHeartbeat: Int = 0
        package var isHeartbeat: Bool = false
        package var afterHeartbeat: Int = 0
        package var count: Int { self.beforeHeartbeat + self.afterHeartbeat }
    }

    package init(period: Duration, heartbeatTicks: UInt64, now: Instant) {
        self.period = period
        self.heartbeatTicks = heartbeatTicks
        self.tick = Self.tick(at: now, period)
        self.planned = self.tick + 1
    }

    /// Counts the ticks that have passed.
    ///
    /// A stall of the machine does not count, because the leader's heartbeats may be waiting
    /// unread. At most the planned number of ticks passes, plus one.
    package mutating func advance(to now: Instant) -> Passed {
        let reached = Self.tick(at: now, self.period)
        guard reached > self.tick else { return Passed() }
        let lastHeartbeat = reached / self.heartbeatTicks * self.heartbeatTicks
        let isHeartbeat = lastHeartbeat > self.tick
        let limit = max(self.planned, self.tick) - self.tick + 1
        let count = min(reached - self.tick, limit)
        let after = isHeartbeat ? min(reached - lastHeartbeat, count) : 0
        self.tick = reached
        return Passed(
            beforeHeartbeat: Int(count - after), isHeartbeat: isHeartbeat,
            afterHeartbeat: Int(after))
    }

    package var nextHeartbeat: UInt64 {
        (self.tick / self.heartbeatTicks + 1) * self.heartbeatTicks
    }

    /// Records that the node will sleep until `tick` at the latest.
    package mutating func plan(_ tick: UInt64) { self.planned = tick }

    /// Returns the time at which a tick occurs.
    package func time(of tick: UInt64) -> Instant {
        Instant(nanoseconds: tick * UInt64(self.period.wholeNanoseconds))
    }

    private static func tick(at now: Instant, _ period: Duration) -> UInt64 {
        now.nanoseconds / UInt64(period.wholeNanoseconds)
    }
}
