import CachePolicy
import Primitives
import Testing

/// Wraps the cache in a class, so that `#expect` can call its mutating methods.
private final class Edge {
    private var cache = FollowedCache<String, Int>(capacityBytes: 10_000)

    func through(_ group: GroupID) -> LogIndex { self.cache.through(group) }
    func confirmedTime(of group: GroupID) -> Instant? { self.cache.confirmedTime(of: group) }

    @discardableResult
    func apply(_ update: InvalidationUpdate, of group: GroupID) -> Bool {
        self.cache.apply(update, of: group)
    }

    func confirmed(_ index: LogIndex, askedAt asked: Instant, of group: GroupID) {
        self.cache.confirmed(index, askedAt: asked, of: group)
    }

    func find(_ name: String, _ hashes: HashedName, in group: GroupID) -> (Int, LogIndex)? {
        self.cache.find(name, hashes, in: group).map { ($0.value, $0.through) }
    }

    func admit(
        _ value: Int, of name: String, _ hashes: HashedName, in group: GroupID, readAt: UInt64
    ) -> Bool {
        self.cache.admit(
            value, of: name, hashes, in: group, readAt: LogIndex(readAt), sizeBytes: 100)
    }
}

/// Wraps the coalescer in a class, so that `#expect` can call its mutating methods.
private final class Rounds {
    private var rounds = RequestCoalescer<Int>()
    func join(_ waiter: Int) -> Bool { self.rounds.join(waiter) }
    func begin() -> Bool { self.rounds.begin() }
    func end() -> [Int] { self.rounds.end() }
}

struct FollowedCacheTests {
    private let group = GroupID(1)

    private func hashes(_ name: String, in bucket: String = "photos") -> HashedName {
        let bucket = NameHash(bucket: bucket.utf8)
        return HashedName(name: NameHash(key: name.utf8, in: bucket), bucket: bucket)
    }

    private func update(
        _ names: [(UInt64, NameHash)], after: UInt64, through: UInt64
    ) -> InvalidationUpdate {
        .names(
            names.map { InvalidatedName(index: LogIndex($0.0), hash: $0.1) },
            after: LogIndex(after), through: LogIndex(through))
    }

    private func admit(_ edge: Edge, _ value: Int, _ name: String, readAt: UInt64) -> Bool {
        edge.admit(value, of: name, self.hashes(name), in: self.group, readAt: readAt)
    }

    private func find(_ edge: Edge, _ name: String) -> (Int, LogIndex)? {
        edge.find(name, self.hashes(name), in: self.group)
    }

    @Test func `a value is valid from its read through the last known index`() throws {
        let edge = Edge()
        #expect(self.admit(edge, 7, "a", readAt: 5))
        var found = try #require(self.find(edge, "a"))
        #expect(found == (7, LogIndex(5)))
        edge.apply(self.update([(6, self.hashes("b").name)], after: 0, through: 9), of: self.group)
        found = try #require(self.find(edge, "a"))
        #expect(found == (7, LogIndex(9)))
    }

    @Test func `an invalidation drops a value, unless it was read afterwards`() throws {
        let edge = Edge()
        #expect(self.admit(edge, 1, "a", readAt: 5))
        #expect(self.admit(edge, 2, "b", readAt: 8))
        edge.apply(
            self.update(
                [(7, self.hashes("a").name), (8, self.hashes("b").name)], after: 0, through: 9),
            of: self.group)
        #expect(self.find(edge, "a") == nil)
        #expect(try #require(self.find(edge, "b")).0 == 2)
    }

    @Test func `a fill is refused if it predates an invalidation or the history`() {
        let edge = Edge()
        edge.apply(.reset(LogIndex(4)), of: self.group)
        edge.apply(self.update([(7, self.hashes("a").name)], after: 4, through: 9), of: self.group)
        #expect(!self.admit(edge, 1, "a", readAt: 6))
        #expect(self.admit(edge, 1, "a", readAt: 7))
        #expect(!self.admit(edge, 2, "b", readAt: 3))
        #expect(self.admit(edge, 2, "b", readAt: 4))
    }

    @Test func `a reset drops what was read before it, and only that`() {
        let edge = Edge()
        #expect(self.admit(edge, 1, "a", readAt: 5))
        #expect(self.admit(edge, 2, "b", readAt: 30))
        #expect(!edge.apply(.reset(LogIndex(20)), of: self.group), "the stream is only starting")
        #expect(self.find(edge, "a") == nil)
        #expect(self.find(edge, "b") != nil)
        #expect(edge.apply(.reset(LogIndex(50)), of: self.group))
        #expect(self.find(edge, "b") == nil)
    }

    @Test func `invalidating a bucket invalidates all names in it`() {
        let edge = Edge()
        #expect(self.admit(edge, 1, "a", readAt: 5))
        edge.apply(
            self.update([(6, self.hashes("a").bucket)], after: 0, through: 6), of: self.group)
        #expect(self.find(edge, "a") == nil)
        #expect(!self.admit(edge, 1, "a", readAt: 5))
        #expect(self.admit(edge, 1, "a", readAt: 6))
        #expect(self.find(edge, "a") != nil)
    }

    @Test func `moving slots invalidates all names of their group`() {
        let edge = Edge()
        let other = GroupID(2)
        #expect(self.admit(edge, 1, "a", readAt: 5))
        #expect(
            edge.admit(1, of: "a", self.hashes("a"), in: other, readAt: 5))
        edge.apply(self.update([(6, .everything)], after: 0, through: 8), of: self.group)
        #expect(self.find(edge, "a") == nil)
        #expect(!self.admit(edge, 1, "a", readAt: 5))
        #expect(edge.find("a", self.hashes("a"), in: other) != nil)
    }

    @Test func `reordered and overlapping updates are applied once`() {
        let edge = Edge()
        let name = self.hashes("a").name
        edge.apply(self.update([(3, name)], after: 0, through: 6), of: self.group)
        #expect(self.admit(edge, 1, "a", readAt: 6))
        edge.apply(self.update([(3, name)], after: 0, through: 5), of: self.group)
        edge.apply(self.update([(9, name)], after: 8, through: 9), of: self.group)
        #expect(edge.through(self.group) == LogIndex(6), "an update after a gap is ignored")
        #expect(self.find(edge, "a") != nil)
        edge.apply(self.update([(3, name), (7, name)], after: 2, through: 7), of: self.group)
        #expect(self.find(edge, "a") == nil)
    }

    @Test func `the confirmed time is that of the latest read index reached`() {
        let edge = Edge()
        func at(_ seconds: UInt64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }
        #expect(edge.confirmedTime(of: self.group) == nil)
        edge.confirmed(LogIndex(4), askedAt: at(1), of: self.group)
        #expect(edge.confirmedTime(of: self.group) == nil)
        edge.apply(self.update([], after: 0, through: 4), of: self.group)
        #expect(edge.confirmedTime(of: self.group) == at(1))
        for second in 2...40 as ClosedRange<UInt64> {
            edge.confirmed(LogIndex(5), askedAt: at(second), of: self.group)
        }
        #expect(edge.confirmedTime(of: self.group) == at(1))
        edge.apply(self.update([], after: 4, through: 5), of: self.group)
        #expect(edge.confirmedTime(of: self.group) == at(40))
    }

    @Test func `names with colliding hashes do not share a value`() {
        let edge = Edge()
        #expect(self.admit(edge, 1, "a", readAt: 5))
        #expect(edge.find("b", self.hashes("a"), in: self.group) == nil)
    }

    @Test func `a full history refuses values read before its floor`() {
        var history = InvalidationHistory(capacity: 2)
        let names = ["a", "b", "c"].map { self.hashes($0) }
        for (offset, name) in names.enumerated() {
            let index = UInt64(offset) + 1
            _ = history.record(self.update([(index, name.name)], after: index - 1, through: index))
        }
        #expect(history.floor == LogIndex(1))
        #expect(!history.admits(self.hashes("d"), readAt: .zero))
        #expect(history.admits(self.hashes("d"), readAt: LogIndex(1)))
        #expect(!history.admits(names[2], readAt: LogIndex(2)))
        #expect(history.admits(names[2], readAt: LogIndex(3)))
    }

    @Test func `one request serves all waiters that joined before it started`() {
        let rounds = Rounds()
        #expect(rounds.join(1), "the first waiter runs the rounds")
        #expect(!rounds.join(2))
        #expect(rounds.begin())
        #expect(!rounds.join(3))
        #expect(!rounds.join(4))
        #expect(rounds.end() == [1, 2])
        #expect(rounds.begin())
        #expect(rounds.end() == [3, 4])
        #expect(!rounds.begin())
        #expect(rounds.join(5))
    }
}
