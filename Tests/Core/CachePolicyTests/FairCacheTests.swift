import CachePolicy
import Primitives
import Testing

@Suite struct FairCacheTests {
    private let start = Instant(nanoseconds: 0)

    @Test func `a flood evicts only its own tenant's entries, and of those the unread ones`() {
        var cache = FairCache<Int, Int>(capacityBytes: 5)
        for key in 0..<100 {
            cache.insert(key, for: key, of: key < 2 ? "ada" : "eve", at: self.start)
            _ = cache.value(for: 2)
        }
        let kept = (0..<100).compactMap { cache.value(for: $0) }
        #expect(kept == [0, 1, 2, 98, 99])
    }

    @Test func `an update changes an entry, and keeps its tenant's share`() {
        var cache = FairCache<Int, Int>(capacityBytes: 5)
        cache.insert(0, for: 0, of: "ada", at: self.start)
        let now = self.start + .seconds(3_600)
        let old = [0, 1].map { key in cache.update(key, at: now) { exchange(&$0, with: 7) } }
        #expect(old == [0, nil])
        let lost = (1...5).flatMap { cache.insert($0, for: $0, of: "ben", at: now) }
        #expect(lost == [1])
        #expect(cache.value(for: 0) == 7)
    }

    @Test(arguments: [(0, 1), (3_600, 0)])
    func `a tenant that has left loses its share`(idleSeconds: Int, evicted: Int) {
        var cache = FairCache<Int, Int>(capacityBytes: 5)
        cache.insert(0, for: 0, of: "ada", at: self.start)
        let now = self.start + .seconds(idleSeconds)
        let lost = (1...5).flatMap { cache.insert($0, for: $0, of: "ben", at: now) }
        #expect(lost == [evicted])
    }
}
