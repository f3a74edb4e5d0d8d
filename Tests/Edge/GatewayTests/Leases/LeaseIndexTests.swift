import CachePolicy
import Gateway
import Primitives
import Testing

@Suite struct LeaseIndexTests {
    @Test func `no name's hash stands for a group`() {
        var index = LeaseIndex(capacityBytes: 1 << 20, epoch: 1)
        let (group, now) = (GroupID(rawValue: 1), Instant(nanoseconds: 10))
        func hear(_ hash: NameHash) -> Bool {
            let name = InvalidatedName(index: LogIndex(1), hash: hash)
            let update = InvalidationUpdate.names([name], after: .zero, through: LogIndex(1))
            for target in update.targets(in: group) { index.invalidate(target, at: now) }
            return index.wasInvalidated([.group(group)], since: now)
        }
        let results = [hear(NameHash(rawValue: 1)), hear(.everything)]
        #expect(results == [false, true])
    }

    @Test func `the history never misses an invalidation, and is exact for two generations`() {
        var index = LeaseIndex(capacityBytes: 1 << 20, epoch: 1)
        var next: UInt64 = 100
        func fillGeneration(at time: UInt64) {
            for _ in 0..<InvalidationTimes.generationHashes {
                next += 1
                index.invalidate(.name(NameHash(rawValue: next)), at: Instant(nanoseconds: time))
            }
        }
        /// Which of the hashes 1 and 2 count as invalidated. The second never is.
        func changed(since time: UInt64) -> [UInt64] {
            [1, 2].filter {
                index.wasInvalidated(
                    [.name(NameHash(rawValue: $0))], since: Instant(nanoseconds: time))
            }
        }
        index.invalidate(.name(NameHash(rawValue: 1)), at: Instant(nanoseconds: 10))
        #expect(changed(since: 10) == [1] && changed(since: 11) == [])
        fillGeneration(at: 20)
        #expect(changed(since: 10) == [1] && changed(since: 11) == [])
        // Any hash may have been in the generation that is discarded now.
        fillGeneration(at: 30)
        #expect(changed(since: 20) == [1, 2] && changed(since: 21) == [])
    }
}
