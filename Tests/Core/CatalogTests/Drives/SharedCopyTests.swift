import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

extension DriveWorld {
    func tie(_ copy: String, to original: String) throws {
        let item = DriveItem(unwrap(try self.item(path(original))).number, in: self.drive)
        try self.change(RecordSharedCopy(path(copy), in: self.drive, of: item, by: self.owner))
    }
}

/// Ada has shared `trip/a` as `shared/best/a`.
@Suite struct SharedCopyTests {
    enum Act: CaseIterable {
        case deleteFile, deleteFolder, purgeFolder, moveOverAnotherFile, deleteAfterFailedMove
        case renameShare
        case edit, saveAtomically, rename, deleteAndRestore, moveToAnotherDrive
        case editCopy, moveCopy, restoreCopy, moveShare, restoreShare
    }

    static let record = RecordSharedCopy(
        path("a"), in: ada.drive, of: DriveItem(.root, in: ada.drive), by: ada)
    static let list = SharedCopiesQuery(in: ada.drive, for: ada, limit: 1_000, after: nil)

    private let world: DriveWorld
    private let copy: ItemNumber

    init() throws {
        let world = try DriveWorld()
        try world.confirmUpgrade()
        try world.change(world.put(path("trip/a"), createsParents: true))
        self.copy = try world.change(world.put(path("shared/best/a"), createsParents: true))
            .item.number
        self.world = world
        try world.tie("shared/best/a", to: "trip/a")
        try self.sweep()
    }

    private func sweep() throws {
        for _ in 1...3 {
            self.world.group.pass(.seconds(5))
            try self.world.expireRows()
        }
    }

    private func tables() throws -> Set<[UInt8]> {
        try SlotMoveGroups.kinds(of: self.world.group).intersection([[0, 0x8d], [0, 0x8e]])
    }

    @discardableResult
    private func delete(_ text: String) throws -> ItemNumber {
        try self.world.change(self.world.delete(path(text))).item.number
    }

    private func move(_ source: String, to target: String) throws {
        try self.world.change(self.world.move(path(source), to: path(target), replaces: true))
    }

    private func deleteAndRestore(_ text: String) throws {
        let number = try self.delete(text)
        try self.world.change(self.world.move(ItemPath(from: number), to: path(text)))
    }

    /// Does what a move of `trip` to another drive does before it deletes the folder.
    private func beginMove() throws {
        let trip = unwrap(try self.world.item(path("trip")))
        try self.world.send(
            RevokeNestedShareLinks(
                below: DriveItem(trip.number, in: ada.drive), by: ada, beforeDeleting: trip.change))
    }

    private func perform(_ act: Act) throws {
        let world = self.world
        switch act {
        case .deleteFile: try self.delete("trip/a")
        case .deleteFolder: try self.delete("trip")
        case .purgeFolder:
            try world.change(PurgeItem(try self.delete("trip"), in: ada.drive, by: ada))
        case .moveOverAnotherFile:
            try world.change(world.put(path("b")))
            try self.move("trip/a", to: "b")
        case .deleteAfterFailedMove:
            try self.beginMove()
            try self.delete("trip")
        case .renameShare: try self.move("shared/best", to: "shared/better")
        case .edit: try world.change(world.put(path("trip/a"), size: 4))
        case .saveAtomically:
            try world.change(world.put(path("trip/new.tmp"), size: 4))
            try self.move("trip/a", to: "trip/old.tmp")
            try self.move("trip/new.tmp", to: "trip/a")
            try self.delete("trip/old.tmp")
        case .rename: try self.move("trip/a", to: "b")
        case .deleteAndRestore: try self.deleteAndRestore("trip")
        case .moveToAnotherDrive:
            try self.beginMove()
            let mover = Subject(ada, isHarmless: true)
            let trip = try world.change(DeleteItem(path("trip"), in: ada.drive, by: mover)).item
            try self.sweep()
            try world.change(PurgeItem(trip.number, in: ada.drive, by: ada))
        case .editCopy: try world.change(world.put(path("shared/best/a"), size: 4))
        case .moveCopy: try self.move("shared/best/a", to: "a")
        case .restoreCopy: try self.deleteAndRestore("shared/best/a")
        case .moveShare: try self.move("shared/best", to: "best")
        case .restoreShare: try self.deleteAndRestore("shared/best")
        }
    }

    private func expect(isPresent: Bool, isTied: Bool) throws {
        try self.sweep()
        try expectEqual(self.world.item(ItemPath(from: self.copy))?.isPresent, isPresent)
        try expectEqual(self.world.query(Self.list).found?.map(\.copy), isTied ? [self.copy] : [])
        try expectEqual(self.tables(), isTied ? [[0, 0x8d]] : [])
        try DriveChecker(ada.drive, in: self.world.group).checkSums()
    }

    @Test(arguments: [
        Act.deleteFile, .deleteFolder, .purgeFolder, .moveOverAnotherFile, .deleteAfterFailedMove,
    ])
    func `a copy follows its original to the trash`(act: Act) throws {
        try self.perform(act)
        try self.expect(isPresent: false, isTied: false)
    }

    @Test(arguments: [Act.edit, .saveAtomically, .rename, .deleteAndRestore, .renameShare])
    func `a copy stays tied while its original exists`(act: Act) throws {
        try self.perform(act)
        try self.world.change(self.world.put(path("other")))
        try self.delete("other")
        try self.expect(isPresent: true, isTied: true)
    }

    @Test func `a copy outlives an original that a batch has moved to another drive`() throws {
        let deletion = DeleteItem(
            path("trip/a"), in: ada.drive, by: Subject(ada, isHarmless: true), isMoved: true,
            requiresUnshared: true)
        try self.world.send(ChangeItems([.delete(deletion)], in: ada.drive))
        try expectNil(self.world.item(path("trip/a")))
        try self.expect(isPresent: true, isTied: false)
    }

    @Test(arguments: [Act.editCopy, .moveCopy, .restoreCopy, .moveShare, .restoreShare])
    func `a copy that the user has changed outlives its original`(act: Act) throws {
        try self.perform(act)
        try self.delete("trip")
        try self.expect(isPresent: true, isTied: false)
    }

    @Test func `a move to another drive is no deletion`() throws {
        try self.perform(.moveToAnotherDrive)
        try self.expect(isPresent: true, isTied: false)
    }

    @Test func `an original in another drive is never taken for deleted`() throws {
        let other = DriveItem(ItemNumber(rawValue: 99), in: user("ben").drive)
        try self.world.change(
            RecordSharedCopy(path("shared/best/a"), in: ada.drive, of: other, by: ada))
        try self.delete("trip")
        try self.expect(isPresent: true, isTied: true)
    }

    @Test func `a drive without copies schedules nothing, and none is tied before the upgrade`()
        throws
    {
        try self.delete("shared")
        try self.sweep()
        try self.delete("trip")
        try expectEqual(self.tables(), [])
        let old = try DriveWorld()
        try old.change(old.put(path("a")))
        try expectEqual(old.send(Self.record), .driveRefused(.forbidden))
    }

    @Test(.ci) func `a deletion during a pass of several commands is not missed`() throws {
        let world = self.world
        try world.change(world.put(path("b")))
        for number in 0..<1_000 {
            try world.change(world.put(path("shared/best/\(number)")))
            try world.tie("shared/best/\(number)", to: number % 2 == 0 ? "trip/a" : "b")
        }
        let folder = unwrap(try world.item(path("shared/best"))).number
        try self.delete("trip")
        world.group.pass(.seconds(5))
        let due = unwrap(try ExpireRows.due(at: world.group.reading, in: world.group.view))
        try world.group.apply(operation: AnyCommand(due))
        expectTrue((501...1_000).contains(try world.children(folder).count))
        try self.delete("b")
        try self.expect(isPresent: false, isTied: false)
        try expectEqual(world.children(folder).count, 0)
    }
}
