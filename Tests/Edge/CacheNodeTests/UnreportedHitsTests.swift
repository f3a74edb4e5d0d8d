import CacheNode
import Testing

@Suite struct UnreportedHitsTests {
    @Test func `a greedy tenant leaves space for the hits of another`() {
        var hits = UnreportedHits<Int>()
        let greedy = (0..<9_000).count { hits.add(1, to: $0, of: ["eve"]) }
        let victim = (9_000..<9_100).count { hits.add(1, to: $0, of: ["ada"]) }
        #expect(greedy == 6_144 && victim == 100)
    }
}
