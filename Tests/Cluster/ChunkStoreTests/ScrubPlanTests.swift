import Primitives
import StoreNode
import Testing

struct ScrubPlanTests {
    private static let names = (0..<200).map { ChunkName(incarnation: 3, counter: $0) }

    /// Counts how often each chunk is scrubbed if scans start at these times.
    private func readings(at walks: [Int64], every period: Duration) -> [Int] {
        Self.names.map { name in
            zip(walks, walks.dropFirst()).count { since, now in
                ScrubPlan.isDue(
                    name, every: period, since: Timestamp(milliseconds: since),
                    now: Timestamp(milliseconds: now))
            }
        }
    }

    @Test(arguments: [0, -5_000, 1_700_000_000_000] as [Int64])
    func `every chunk is scrubbed once per period, whenever scans start`(start: Int64) {
        let even = (0...100).map { start + Int64($0) * 1_000 }
        #expect(self.readings(at: even, every: .seconds(100)) == Self.names.map { _ in 1 })
        let uneven = [0, 3, 40_000, 40_001, 99_999, 100_000].map { start + $0 }
        #expect(self.readings(at: uneven, every: .seconds(100)) == Self.names.map { _ in 1 })
    }

    @Test func `the work is spread over the period`() {
        let quarters = (0..<4).map { Int64($0) * 25_000 }.map { start in
            self.readings(at: [start, start + 25_000], every: .seconds(100)).reduce(0, +)
        }
        #expect(quarters.allSatisfy { (25...80).contains($0) }, "\(quarters)")
    }

    @Test func `a clock that was set back scrubs nothing`() {
        #expect(self.readings(at: [90_000, 10_000], every: .seconds(100)).allSatisfy { $0 == 0 })
    }
}
