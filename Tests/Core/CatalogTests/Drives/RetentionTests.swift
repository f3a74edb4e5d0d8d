import Catalog
import Primitives
import TestSupport
import Testing

/// Promise P9 with a retention that changes.
@Suite struct RetentionTests {
    private let world: DriveWorld

    init() throws { self.world = try DriveWorld() }

    private func keep(days: UInt16) throws {
        try self.world.group.apply(operation: AnyCommand(SetRetention(days: days)))
    }

    private func save(_ names: String...) throws {
        for name in names {
            try self.world.change(self.world.put(path(name), size: 1, createsParents: true))
        }
    }

    private func delete(_ names: String...) throws {
        for name in names { try self.world.change(self.world.delete(path(name))) }
    }

    private func trash(after days: Int) throws -> Set<String> {
        try self.world.run(days: days)
        let page = try self.world.query(TrashQuery(of: self.world.drive, for: ada)).found
        return Set(page?.items.map(\.item.name.description) ?? [])
    }

    private func versionCount() throws -> Int? {
        try self.world.query(FileVersionsQuery(of: path("a"), in: ada.drive, for: ada)).found?.count
    }

    @Test(arguments: [(UInt16(2), 2, 28), (400, 30, 370)])
    func `a setting applies only to what is deleted afterwards`(days: UInt16, first: Int, rest: Int)
        throws
    {
        try self.save("before", "after", "a", "a")
        try self.delete("before")
        try self.keep(days: days)
        try self.delete("after")
        try self.save("a")
        try expectEqual(self.trash(after: first - 1), ["before", "after"])
        try expectEqual(self.versionCount(), 2)
        try expectEqual(self.trash(after: 1), [days < 30 ? "before" : "after"])
        try expectEqual(self.trash(after: rest - 1).count, 1)
        try expectEqual(self.versionCount(), 1)
        try expectEqual(self.trash(after: 1), [])
        try expectEqual(self.versionCount(), 0)
    }

    @Test func `deleting after a shorter setting doesn't take earlier history along`() throws {
        try self.save("folder/old", "a", "a", "plain")
        try self.delete("folder/old")
        try self.world.run(days: 10)
        try self.world.jump(days: 100)
        try self.keep(days: 1)
        try self.delete("folder", "a", "plain")
        #expect(try self.trash(after: 19).isSuperset(of: ["folder", "a"]))
        #expect(try !self.trash(after: 0).contains("plain"))
        try expectEqual(self.trash(after: 1), [])
        try self.save("later/file")
        try self.delete("later")
        try expectEqual(self.trash(after: 1), [])
    }

    @Test func `a short retention counts uptime too`() throws {
        try self.keep(days: 1)
        try self.world.trashFile()
        try self.world.jump(days: 400)
        try expectEqual(self.trash(after: 0), ["deleted"])
        try expectEqual(self.trash(after: 1), [])
    }

    @Test func `a rewind can't go back beyond a change that has expired`() throws {
        func earliest() throws -> Timestamp? {
            let query = HistoryQuery(
                below: .root, since: Timestamp(milliseconds: 0), in: ada.drive, for: ada)
            return try self.world.query(query).found?.earliest
        }
        let created = try earliest()
        try self.keep(days: 60)
        try self.world.run(days: 1)
        try self.save("a", "a")
        try self.world.run(days: 45)
        try expectEqual(earliest(), created)
        try self.keep(days: 1)
        try self.save("a")
        let saved = self.world.group.time
        try self.world.run(days: 1)
        try expectEqual(earliest(), saved)
    }

    @Test func `only a leader may set the retention`() {
        expectEqual(SetRetention.rules.proposer, .leader)
    }
}

@Suite struct LinkRuleTableTests {
    private static let day: UInt32 = 86_400

    /// The lifetime that is asked for, the link's age in days, and the result or `nil` if refused.
    private static let lifetimes: [(UInt32?, Int?, UInt32?)] = [
        (nil, nil, 7 * day), (60, nil, 60), (8 * day - 1, nil, 7 * day), (8 * day, nil, nil),
        (nil, 0, nil), (2 * day, 5, 2 * day), (3 * day, 5, nil), (1, 7, nil),
        (8 * day, -365, nil),
    ]

    @Test(arguments: Self.lifetimes)
    func `a lifetime counts from the link's creation`(wanted: UInt32?, age: Int?, stored: UInt32?) {
        let (rules, age) = (
            LinkRules(maxLifetimeDays: 7), age.map { Duration.seconds($0 * 86_400) }
        )
        expectEqual((try? rules.lifetime(for: wanted, age: age)), stored)
    }
}
