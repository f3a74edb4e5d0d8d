import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

/// Once the upgrade is confirmed, a drive records its changes in runs.
@Suite struct ChangeRunTests {
    /// The tables of history IDs, change times and ended runs.
    private static let tables: [UInt8] = [0x76, 0x9a, 0x9b]

    private let world: DriveWorld

    /// Returns a drive's row with a run of two changes.
    static func sample() throws -> [UInt8] {
        let world = try DriveWorld()
        try world.confirmUpgrade()
        for name in ["a", "b"] { try world.change(world.makeFolder(path(name))) }
        return unwrap(try world.group.drive(world.drive)).encoded
    }

    init() throws {
        self.world = try DriveWorld()
        self.world.group.histories = SeededGenerator(seed: 1)
    }

    @discardableResult
    private func save(_ name: String) throws -> VersionID {
        try self.world.change(self.world.put(path(name), createsParents: true)).item.change
    }

    private func accepts(_ change: VersionID) throws -> Bool {
        let query = ItemChangesQuery(
            below: ItemPath(), since: change, seen: [change], in: ada.drive, for: ada)
        return try self.world.query(query) != .noSuchBucket
    }

    private func history(since time: Timestamp) throws -> HistoryPage {
        let query = HistoryQuery(below: .root, since: time, in: ada.drive, for: ada)
        return unwrap(try self.world.query(query).found)
    }

    private func rowCounts() throws -> [Int] {
        try Self.tables.map { table in
            let cursor = self.world.group.store.scan(
                CatalogFamilies.rows, KeyRange(prefix: [table]))
            var count = 0
            while try cursor.next() != nil { count += 1 }
            return count
        }
    }

    private func pass(days: Int) throws {
        self.world.group.pass(.seconds(days * 86_400))
        try self.world.group.open(client)
        try self.world.expireRows()
    }

    @Test func `changes in quick succession add two rows for every 16`() throws {
        try self.world.confirmUpgrade()
        try self.save("a/first")
        let before = try self.rowCounts()
        for number in 0..<32 { try self.save("a/\(number)") }
        try expectEqual(zip(self.rowCounts(), before).map { $0 - $1 }, [0, 2, 2])
    }

    @Test func `no run is stored before the upgrade is confirmed`() throws {
        let before = try self.world.group.drive(ada.drive)?.encoded.count
        try self.world.change(self.world.makeFolder(path("a")))
        self.world.group.pass(.seconds(60))
        try self.world.change(self.world.makeFolder(path("b")))
        try expectEqual(self.rowCounts(), [2, 3, 0])
        try expectEqual(self.world.group.drive(ada.drive)?.encoded.count, before)
    }

    @Test(arguments: 1...2 as ClosedRange<UInt64>)
    func `every change keeps its cursor and its time, although the clock goes back`(seed: UInt64)
        throws
    {
        var random = SeededGenerator(seed: seed)
        var changes: [(time: Timestamp, change: VersionID)] = []
        self.world.group.pass(.seconds(60))
        for number in 0..<40 {
            if number == 3 { try self.world.confirmUpgrade() }
            if number > 20, number % 6 == 0 { self.world.group.jump(.seconds(-3)) }
            let pause = number > 20 ? Int.random(in: 0...3, using: &random) * 700 : number % 2
            self.world.group.pass(.milliseconds(pause))
            let change = try self.save("\(number % 3)/\(number)")
            changes.append((try self.world.group.view.clock().time, change))
        }
        let entries = changes.map {
            (time: $0.time, entry: $0.change.position >> VersionID.ordinalBits)
        }
        for (time, change) in changes {
            let lost = VersionID(position: change.position, history: ~change.history)
            try expectEqual([self.accepts(change), self.accepts(lost)], [true, false])
            let next = entries.filter { $0.time > time }.min { $0 < $1 }
            try expectEqual(self.history(since: time).firstUndone, next?.entry ?? .max)
        }
    }

    @Test func `a cursor in a run lasts until 90 days after the drive has changed`() throws {
        try self.world.confirmUpgrade()
        let cursors = try ["a", "b"].map { try self.save($0) }
        try self.pass(days: 400)
        try self.save("c")
        try self.pass(days: 89)
        try expectEqual(cursors.map { try self.accepts($0) }, [true, true])
        try self.pass(days: 2)
        try expectEqual(cursors.map { try self.accepts($0) }, [false, false])
        try expectEqual(self.rowCounts(), [0, 0, 0])
    }

    @Test(arguments: [false, true])
    func `no rewind ends inside a run whose first change has expired`(hasEnded: Bool) throws {
        let group = self.world.group
        try self.world.confirmUpgrade()
        try self.save("kept longer")
        try group.apply(operation: AnyCommand(SetRetention(days: 1)))
        for _ in 0..<2 {
            group.pass(.seconds(1))
            try self.save("a")
        }
        let last = group.time
        group.pass(.seconds(60))
        if hasEnded { try self.save("b") }
        group.pass(.seconds(86_400 - 30))
        try self.world.expireRows()
        try expectEqual(self.history(since: last).earliest, last)
    }
}
