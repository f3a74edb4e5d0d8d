import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

/// A drive whose server returns to a snapshot. `lost` and `kept` are equal up to the snapshot, and
/// then use the same log positions.
@Suite struct HistoryIDTests {
    private let lost: DriveWorld
    private let kept: DriveWorld

    init() throws {
        (self.lost, self.kept) = (try DriveWorld(), try DriveWorld())
        for (seed, world) in [self.lost, self.kept].enumerated() {
            try world.change(world.put(path("work/plan"), createsParents: true))
            world.group.histories = SeededGenerator(seed: UInt64(seed))
        }
    }

    private func accepts(_ change: VersionID, below folder: ItemPath = path("work")) throws -> Bool
    {
        let query = ItemChangesQuery(
            below: folder, since: change, seen: [change], in: self.kept.drive, for: ada)
        return try self.kept.query(query) != .noSuchBucket
    }

    @discardableResult
    private func save(_ name: String, in world: DriveWorld) throws -> Item {
        try world.change(world.put(path(name), createsParents: true)).item
    }

    private func pass(days: Int) throws {
        self.kept.group.pass(.seconds(days * 86_400))
        try self.kept.group.open(client)
        try self.kept.expireRows()
    }

    @Test func `a cursor is refused unless its position and its history ID match`() throws {
        let before = unwrap(try self.kept.item(path("work"))).change
        let thesis = try self.save("work/thesis", in: self.lost)
        #expect(try !self.accepts(thesis.change))
        let shopping = try self.save("work/shopping", in: self.kept)
        expectEqual(shopping.change.position, thesis.change.position)
        #expect(shopping.number != thesis.number && shopping.number.rawValue < 1 << 53)
        let moved = VersionID(position: before.position, history: shopping.change.history)
        for _ in 0..<2 {
            let cursors = [before, shopping.change, thesis.change, moved]
            try expectEqual(cursors.map { try self.accepts($0) }, [true, true, false, false])
            try self.save("work/shopping", in: self.kept)
        }
    }

    @Test func `a folder from the lost history is not taken for a deleted one`() throws {
        let file = try self.save("new/thesis", in: self.lost)
        #expect(try !self.accepts(file.change, below: ItemPath(from: file.folder)))

        let quiet = try self.save("old/quiet/file", in: self.kept)
        try self.pass(days: 100)
        try self.kept.change(self.kept.delete(path("old")))
        try self.pass(days: 95)
        try expectNil(self.kept.item(ItemPath(from: quiet.folder)))
        #expect(try self.accepts(quiet.change, below: ItemPath(from: quiet.folder)))
    }

    @Test func `a version from the lost history meets no precondition`() throws {
        let lost = try self.save("work/plan", in: self.lost).change
        let kept = try self.save("work/plan", in: self.kept).change
        for condition in [ItemPrecondition.version(lost), .revision(lost), .change(lost)] {
            let outcome = try self.kept.send(self.kept.put(path("work/plan"), if: condition))
            expectEqual(outcome, .driveRefused(.changed))
        }
        try self.kept.change(self.kept.put(path("work/plan"), if: .version(kept)))
        for version in [lost, kept] {
            let query = ItemQuery(path("work/plan"), version: version, in: ada.drive, for: ada)
            #expect(try (self.kept.query(query).found != nil) == (version == kept))
        }
    }

    @Test func `a cursor lasts until 90 days after its folder has changed`() throws {
        let cursor = try self.save("work/plan", in: self.kept).change
        try self.save("elsewhere", in: self.kept)
        try self.pass(days: 400)
        #expect(try self.accepts(cursor))
        try self.save("work/plan", in: self.kept)
        try self.pass(days: 89)
        #expect(try self.accepts(cursor))
        try self.pass(days: 2)
        #expect(try !self.accepts(cursor))
    }

    @Test func `an item number that is in use is drawn again`() throws {
        let group = self.kept.group
        let plan = unwrap(try self.kept.item(path("work/plan")))
        // This history ID takes the counter back by one.
        let executed = try group.catalog.execute(
            [group.command(AnyCommand(self.kept.put(path("new"))))], at: group.index.next,
            clock: group.time, history: .max, reading: group.store)
        try group.store.write(executed.batch, .unlogged)
        #expect(unwrap(try self.kept.item(path("new"))).number != plan.number)
        try expectEqual(self.kept.item(ItemPath(from: plan.number)), plan)
    }

    @Test func `marking drives as restored reaches all of them, and changes their roots`() throws {
        let group = self.kept.group
        let users = (0..<130).map { user("user\($0)") }
        try group.own(users.map(\.slot))
        let worlds = try users.map { try DriveWorld(group, owner: $0) }
        let before = try worlds.map { try $0.item(ItemPath())?.change }
        let slots = SlotRange(
            first: unwrap(worlds.map(\.owner.slot).min()), last: SlotRange.all.last)
        let time = Timestamp(milliseconds: 5)
        let next = try self.kept.send(MarkDrivesRestored(in: slots, at: time)).next
        #expect(next != nil)
        try expectNil(self.kept.send(MarkDrivesRestored(in: slots, at: time, from: next)).next)
        for (world, change) in zip(worlds, before) {
            try expectEqual(group.view.bucket(world.drive)?.created, time)
            #expect(try world.item(ItemPath())?.change != change)
        }
    }
}
