import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct LifecycleTests {
    private static let day = AgingBucket.day
    private static let daily = LifecycleRule(id: "r", expiration: .age(day))
    private static let tagged = ObjectControls(tags: [ObjectTag("old", "yes")])

    @Test(arguments: [true, false])
    func `an object that meets the whole filter goes at the midnight after its age`(
        isRuleFirst: Bool
    ) throws {
        var rule = Self.daily
        rule.filter = .init(
            prefix: Array("a/".utf8), tags: Self.tagged.tags, largerThan: 2, smallerThan: 4)
        let off = LifecycleRule(id: "off", expiration: .age(Self.day), isEnabled: false)
        let bucket = try AgingBucket(.lifecycle(isRuleFirst ? [rule, off] : []))
        for size: UInt64 in 2...4 { try bucket.store("a/\(size)", size: size, Self.tagged) }
        try bucket.store("a/untagged")
        try bucket.store("b", Self.tagged)
        try bucket.configure(.lifecycle([rule, off]))
        try bucket.pass(days: 1)
        try expectEqual(bucket.versions().count, 5)
        try bucket.pass(days: 1)
        try expectEqual(bucket.versions(), ["a/2", "a/4", "a/untagged", "b"])
        try expectEqual(bucket.group.view.usage(of: photos, ownedBy: alice).expiredCount, 1)
    }

    @Test(arguments: ["rule", "tag", "overwrite"])
    func `a change after the leader has chosen a key saves it`(change: String) throws {
        var rule = Self.daily
        rule.filter.tags = Self.tagged.tags
        let bucket = try AgingBucket(.lifecycle([rule]))
        let version = try bucket.store("a", Self.tagged)
        bucket.group.pass(Self.day * 2)
        try bucket.group.open(client)
        let due = try #require(try ExpireRows.due(at: bucket.group.reading, in: bucket.group.view))
        if change == "rule" { try bucket.configure(.lifecycle([])) }
        if change == "tag" { try bucket.change("a", version, .tags([])) }
        if change == "overwrite" { try bucket.store("a", Self.tagged) }
        try bucket.group.apply(operation: due)
        try expectEqual(bucket.versions(), ["a"])
    }

    @Test func `only the keys that are due are visited`() throws {
        let bucket = try AgingBucket()
        try bucket.store("old")
        try bucket.pass(days: 10)
        for number in 0..<300 { try bucket.store("\(number)") }
        try bucket.configure(.lifecycle([LifecycleRule(id: "r", expiration: .age(Self.day * 30))]))
        try bucket.pass(days: 0)
        try expectEqual([20, 1, 9, 1, 100].map { try bucket.pass(days: $0) }, [0, 1, 0, 300, 0])
        try expectEqual(bucket.versions(), [])
    }

    @Test func `a version ages from when it was hidden, and its marker goes last`() throws {
        var rule = Self.daily
        rule.noncurrentAge = Self.day * 5
        let bucket = try AgingBucket(.versioning(isEnabled: true), .lifecycle([rule]))
        try bucket.store("a")
        try bucket.pass(days: 2)
        try bucket.pass(days: 5)
        try expectEqual(bucket.versions(), ["-a", "a"])
        try bucket.pass(days: 1)
        try expectEqual(bucket.versions(), [])
    }

    @Test func `the newest noncurrent versions are kept, however many others go`() throws {
        let rule = LifecycleRule(id: "r", noncurrentAge: Self.day, keptVersions: 2)
        let bucket = try AgingBucket(.versioning(isEnabled: true), .lifecycle([rule]))
        var all: [VersionID] = []
        for count in [200, 1] {
            all += try (0..<count).map { _ in try bucket.store("a") }
            try bucket.pass(days: count > 1 ? 2 : 0)
            let left = try bucket.group.view.versions(ListVersions(bucket: photos)).entries.map(
                \.id)
            expectEqual(left, Array(all.suffix(3).reversed()))
        }
    }

    @Test func `an old version that is tagged later is found behind many others`() throws {
        let rule = LifecycleRule(
            id: "r", filter: .init(tags: Self.tagged.tags), noncurrentAge: Self.day)
        let bucket = try AgingBucket(.versioning(isEnabled: true), .lifecycle([rule]))
        let all = try (0..<150).map { _ in try bucket.store("a") }
        try bucket.change("a", all[3], .tags(Self.tagged.tags))
        try bucket.pass(days: 0)
        try bucket.pass(days: 2)
        try expectEqual(bucket.versions().count, 149)
    }

    @Test func `abandoned uploads are aborted`() throws {
        let bucket = try AgingBucket(.lifecycle([LifecycleRule(id: "r", uploadAge: Self.day)]))
        for days in [0, 1, 1] {
            try bucket.group.send(
                OpenUpload(bucket: photos, key: key("a"), sealedFor: photosVersion))
            try bucket.pass(days: days)
        }
        try expectEqual(bucket.group.view.usage(of: photos, ownedBy: alice).items, 1)
    }

    @Test(arguments: [
        LifecycleRule.Expiration.age(day * 9), .date(Timestamp(milliseconds: 0) + day * 10),
    ])
    func `a clock that jumps ahead expires nothing`(expiration: LifecycleRule.Expiration) throws {
        let bucket = try AgingBucket(.lifecycle([LifecycleRule(id: "r", expiration: expiration)]))
        try bucket.store("a")
        bucket.group.jump(Self.day * 365)
        try bucket.pass(days: 1)
        try bucket.configure(.lifecycle([LifecycleRule(id: "again", expiration: expiration)]))
        try bucket.pass(days: 1)
        try expectEqual(bucket.versions(), ["a"])
        bucket.group.jump(Self.day * -365)
        // The two days with the wrong date are lost to the age clock.
        try bucket.pass(days: 0)
        try bucket.pass(days: 10)
        try expectEqual(bucket.versions(), [])
    }

    @Test func `objects that downtime has left too young don't hold up others`() throws {
        let soon = LifecycleRule(
            id: "soon", filter: .init(prefix: Array("a".utf8)), expiration: .age(.zero))
        let bucket = try AgingBucket(.lifecycle([Self.daily, soon]))
        for number in 0..<70 { try bucket.store("\(number)") }
        bucket.group.jump(Self.day * 3)
        try bucket.store("a")
        try bucket.pass(days: 0)
        try expectEqual(bucket.versions().count, 70)
    }

    @Test func `a pass with many rules leaves other keys their turn`() throws {
        let now = LifecycleRule(
            id: "now", filter: .init(prefix: Array("z".utf8)), expiration: .age(.zero))
        var slow = Self.daily
        slow.filter.prefix = Array("a".utf8)
        let bucket = try AgingBucket()
        for number in 0..<50 { try bucket.store("a\(number)") }
        try bucket.configure(.lifecycle(Array(repeating: slow, count: 999) + [now]))
        for number in 0..<20 { try bucket.store("z\(number)") }
        let due = try #require(try ExpireRows.due(at: bucket.group.reading, in: bucket.group.view))
        try bucket.group.apply(operation: due)
        try expectEqual(bucket.versions().count, 50)
    }

    @Test func `a deleted key leaves nothing in the queue`() throws {
        let bucket = try AgingBucket(.lifecycle([Self.daily]))
        try bucket.store("a")
        try bucket.group.send(delete("a"))
        try expectEqual(bucket.pass(days: 5), 0)
    }
}
