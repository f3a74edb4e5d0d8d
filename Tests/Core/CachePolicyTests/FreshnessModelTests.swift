import TestSupport
import Testing

struct FreshnessModelTests {
    @Test(.ci, arguments: 1...40 as ClosedRange<UInt64>)
    func `no edge ever returns a value that was stale when the read began`(seed: UInt64) {
        var world = FreshnessWorld(seed: seed)
        for _ in 0..<8_000 { world.step() }
        #expect(world.contradictions == [])
        // The run proves nothing unless it reaches these paths.
        #expect(world.counts.linearizable > 10)
        #expect(world.counts.bounded > 5)
        #expect(world.counts.absent > 0)
        #expect(world.counts.resets > 0)
        #expect(world.counts.refused > 0)
        #expect(world.counts.moves > 0)
    }
}
