import ObjectAccess
import Primitives
import TestSupport
import Testing

struct StoreLatencyTests {
    private let now = Instant(nanoseconds: 1_000_000_000)

    @Test func `the timeout is twice the 99th percentile, within its bounds`() {
        var latency = StoreLatency()
        expectEqual(latency.timeout(at: self.now), StoreLatency.initialTimeout)
        for _ in 0..<50 { latency.observe(500, at: self.now) }
        expectEqual(latency.timeout(at: self.now), StoreLatency.minTimeout)
        for _ in 0..<2 { latency.observe(200_000, at: self.now) }
        #expect(latency.timeout(at: self.now) >= .milliseconds(400))
        #expect(latency.timeout(at: self.now) <= .milliseconds(500))
        for _ in 0..<100 { latency.observe(60_000_000, at: self.now) }
        expectEqual(latency.timeout(at: self.now), StoreLatency.maxTimeout)
    }

    @Test func `a read is hedged at the 95th percentile`() {
        var latency = StoreLatency()
        for _ in 0..<(StoreLatency.minObservations - 1) { latency.observe(9000, at: self.now) }
        expectEqual(latency.hedgeDelay, StoreLatency.initialHedgeDelay)
        // 94% take 5 ms and 6% take 40 ms, so the 95th percentile is 40 ms.
        latency = StoreLatency()
        for number in 0..<1000 {
            latency.observe(number % 100 < 94 ? 5000 : 40_000, at: self.now)
        }
        #expect(latency.hedgeDelay >= .milliseconds(40) && latency.hedgeDelay <= .milliseconds(48))
        latency = StoreLatency()
        for number in 0..<1000 {
            latency.observe(number % 100 < 96 ? 5000 : 40_000, at: self.now)
        }
        #expect(latency.hedgeDelay >= .milliseconds(5) && latency.hedgeDelay <= .milliseconds(6))
    }

    @Test func `overtaken reads count, so that hedging does not reinforce itself`() {
        var latency = StoreLatency()
        // One read in ten is very slow, and is overtaken by its hedge after 10 ms.
        for number in 0..<1000 {
            if number % 10 == 0 {
                latency.outpaced(after: 10_000, at: self.now)
            } else {
                latency.observe(1000, at: self.now)
            }
        }
        #expect(latency.hedgeDelay >= .milliseconds(10))
    }

    @Test func `old observations decay after a few thousand responses`() {
        var latency = StoreLatency()
        for _ in 0..<5000 { latency.observe(50_000, at: self.now) }
        for _ in 0..<5000 { latency.observe(3000, at: self.now) }
        #expect(latency.hedgeDelay < .milliseconds(4))
    }

    @Test func `a failed store is suspect for a while, or until it responds in time`() {
        var latency = StoreLatency()
        for _ in 0..<10 { latency.observe(1000, at: self.now) }
        latency.markSuspect(at: self.now)
        #expect(latency.isSuspect(at: self.now))
        expectEqual(latency.timeout(at: self.now), .zero)
        #expect(latency.baseTimeout > .zero)
        #expect(!latency.isSuspect(at: self.now + StoreLatency.suspectPeriod))
        latency.observe(900, at: self.now)
        #expect(!latency.isSuspect(at: self.now))
    }

    @Test func `an old estimate expires, so that a slow store is tried again`() {
        var latency = StoreLatency()
        expectNil(latency.expectedMicroseconds(at: self.now))
        for _ in 0..<50 { latency.observe(80_000, at: self.now) }
        expectEqual(latency.expectedMicroseconds(at: self.now), 80_000)
        expectNil(latency.expectedMicroseconds(at: self.now + StoreLatency.estimateLifetime))
    }
}
