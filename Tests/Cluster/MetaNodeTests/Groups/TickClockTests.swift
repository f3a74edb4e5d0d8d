import MetaNode
import Primitives
import TestSupport
import Testing

struct TickClockTests {
    private typealias Passed = TickClock.Passed

    private static func time(_ milliseconds: UInt64) -> Instant {
        Instant(nanoseconds: milliseconds * 1_000_000)
    }

    /// 20 ms ticks, a heartbeat every 10, starting 1,000.007 s after the clock's origin.
    private static func clock() -> TickClock {
        TickClock(period: .milliseconds(20), heartbeatTicks: 10, now: Self.time(1_000_007))
    }

    @Test func `ticks follow the grid, however often the clock is read`() {
        var clock = Self.clock()
        clock.plan(clock.nextHeartbeat)
        let firstLook = clock.advance(to: Self.time(1_000_019))
        expectEqual(firstLook, Passed())
        let secondLook = clock.advance(to: Self.time(1_000_020))
        expectEqual(secondLook, Passed(beforeHeartbeat: 1))
        let thirdLook = clock.advance(to: Self.time(1_000_039))
        expectEqual(thirdLook, Passed())
        let fourthLook = clock.advance(to: Self.time(1_000_101))
        expectEqual(fourthLook, Passed(beforeHeartbeat: 4))
    }

    @Test func `a heartbeat splits the elapsed ticks`() {
        var clock = Self.clock()
        clock.plan(clock.nextHeartbeat)
        expectEqual(clock.time(of: clock.nextHeartbeat), Self.time(1_000_200))
        let firstLook = clock.advance(to: Self.time(1_000_200))
        expectEqual(firstLook, Passed(beforeHeartbeat: 10, isHeartbeat: true))
        clock.plan(clock.nextHeartbeat)
        // Woken a tick late.
        let secondLook = clock.advance(to: Self.time(1_000_420))
        expectEqual(secondLook, Passed(beforeHeartbeat: 10, isHeartbeat: true, afterHeartbeat: 1))
        expectEqual(clock.time(of: clock.nextHeartbeat), Self.time(1_000_600))
    }

    @Test func `a stall of the machine does not count`() {
        var clock = Self.clock()
        clock.plan(clock.tick + 3)
        let passed = clock.advance(to: Self.time(9_000_000))
        expectEqual(passed.count, 4)
        #expect(passed.isHeartbeat)
        clock.plan(clock.nextHeartbeat)
        let firstLook = clock.advance(to: Self.time(9_000_020))
        expectEqual(firstLook, Passed(beforeHeartbeat: 1))
    }

    @Test func `any sequence of readings yields the ticks of the grid`() {
        var generator = SeededGenerator(seed: 4)
        var clock = Self.clock()
        var now: UInt64 = 1_000_007
        var (ticks, beats) = (0, 0)
        for _ in 0..<5_000 {
            clock.plan(clock.nextHeartbeat)
            let due = clock.time(of: clock.nextHeartbeat).nanoseconds / 1_000_000
            now = min(now + UInt64.random(in: 0...100, using: &generator), due + 19)
            let passed = clock.advance(to: Self.time(now))
            ticks += passed.count
            beats += passed.isHeartbeat ? 1 : 0
        }
        expectEqual(ticks, Int(now / 20 - 1_000_007 / 20))
        expectEqual(beats, Int(now / 200 - 1_000_007 / 200))
    }
}
