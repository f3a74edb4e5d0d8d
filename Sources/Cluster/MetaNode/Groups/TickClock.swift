import Primitives

/// Decides when Raft's ticks pass, and when the heartbeats of all groups of a node are sent. It is
/// a pure decision, fed with the monotonic clock.
///
/// All groups tick together, on a fixed grid. Every tenth tick is a *beat*, at which the node sends
/// one envelope to each other voter. The node does not wake up for each tick. It sleeps until
/// something is due, and whenever it wakes up it counts the ticks that have passed.
package struct TickClock: Equatable, Sendable {
    package let period: Duration
    /// The number of ticks from one beat to the next.
    package let beatTicks: UInt64
    /// The last tick that was counted.
    package private(set) var tick: UInt64
    /// The tick for which the node plans to wake up.
    private var planned: UInt64

    /// The ticks that have passed, before and after the beat that was among them, if there was one.
    package struct Passed: Equatable, Sendable {
        package var beforeBeat: Int
        package var isBeat: Bool
        package var behindBeat: Int
        package var count: Int { self.beforeBeat + self.behindBeat }

        package init(beforeBeat: Int = 0, isBeat: Bool = false, behindBeat: Int = 0) {
            self.beforeBeat = beforeBeat
            self.isBeat = isBeat
            self.behindBeat = behindBeat
        }
    }

    package init(period: Duration, beatTicks: UInt64, now: Instant) {
        self.period = period
        self.beatTicks = beatTicks
        self.tick = Self.tick(at: now, period)
        self.planned = self.tick + 1
    }

    /// Counts the ticks that have passed.
    ///
    /// When the machine stood still, a leader's heartbeats may have arrived meanwhile and still
    /// wait to be read. So that time does not count: at most as many ticks pass as the node meant
    /// to sleep, and one more.
    package mutating func advance(to now: Instant) -> Passed {
        let reached = Self.tick(at: now, self.period)
        guard reached > self.tick else { return Passed() }
        let lastBeat = reached / self.beatTicks * self.beatTicks
        let isBeat = lastBeat > self.tick
        let most = max(self.planned, self.tick) - self.tick + 1
        let count = min(reached - self.tick, most)
        let behind = isBeat ? min(reached - lastBeat, count) : 0
        self.tick = reached
        return Passed(
            beforeBeat: Int(count - behind), isBeat: isBeat, behindBeat: Int(behind))
    }

    package var nextBeat: UInt64 { (self.tick / self.beatTicks + 1) * self.beatTicks }

    /// The node sleeps until this tick unless an event wakes it earlier.
    package mutating func plan(_ tick: UInt64) { self.planned = tick }

    /// When a tick has passed.
    package func time(of tick: UInt64) -> Instant {
        Instant(nanoseconds: tick * UInt64(self.period.wholeNanoseconds))
    }

    private static func tick(at now: Instant, _ period: Duration) -> UInt64 {
        now.nanoseconds / UInt64(period.wholeNanoseconds)
    }
}
