import Catalog
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct MountTests {
    private let none = DriveSamples.noMounts

    private func table(_ world: DriveWorld) throws -> MountTable {
        unwrap(try world.query(MountsQuery(of: ada)).found)
    }

    @Test func `one of two concurrent changes to a user's mounts is refused`() throws {
        let world = try DriveWorld()
        try expectEqual(self.table(world), self.none)
        let set = SetMounts([DriveSamples.mount], of: ada, replacing: self.none)
        try expectEqual(world.send(set), .mountsSet)
        try expectEqual(world.send(set), .mountsChanged)
        let table = try self.table(world)
        #expect(table.mounts == [DriveSamples.mount] && table.hidden.isEmpty)
        try expectEqual(world.send(SetMounts([], of: ada, replacing: table)), .mountsSet)
        #expect(try self.table(world).mounts.isEmpty)
    }

    @Test func `a row that a slot move could not carry is never written`() throws {
        let world = try DriveWorld()
        let name = unwrap(ItemName(String(repeating: "N", count: 255)))
        let mount = Mount(DriveSamples.mount.item, named: name)
        func write(_ count: Int) throws -> Int {
            let mounts = Array(repeating: mount, count: count)
            _ = try world.group.send(AnyCommand(SetMounts(mounts, of: ada, replacing: self.none)))
            return try self.table(world).mounts.count
        }
        try expectEqual(write(CatalogLimits.mountsPerUser), 0)
        #expect(try write(CatalogLimits.mountBytesPerUser / mount.encoded.count) > 200)
    }

    @Test func `the most recent former names of mounts are remembered`() throws {
        let world = try DriveWorld()
        func mount(_ names: [String]) throws -> FormerNames {
            let mounts = names.map { Mount(DriveSamples.mount.item, named: unwrap(ItemName($0))) }
            try world.send(SetMounts(mounts, of: ada, replacing: try self.table(world)))
            return try self.table(world).formerNames
        }
        let (first, second) = (unwrap(ItemName("FIRST")), unwrap(ItemName("SECOND")))
        #expect(try !mount(["first"]).contains(first))
        #expect(try mount(["second"]).contains(first))
        _ = try mount((1..<CatalogLimits.formerMountNames).map(String.init))
        let former = try mount([])
        #expect(!former.contains(first) && former.contains(second))
    }

    @Test func `a name conflict between a user's own item and a mount is detected`() throws {
        let world = try DriveWorld()
        try world.send(SetMounts([DriveSamples.mount], of: ada, replacing: self.none))
        // The mount's name in a different case.
        try world.change(world.makeFolder(path("PLANS")))
        let table = try self.table(world)
        expectEqual(table.hidden, [DriveSamples.mount.item])
        let again = SetMounts(table.mounts, of: ada, replacing: table)
        try expectEqual(world.send(again), .mountsChanged)
    }

    @Test func `a folder keeps its properties when it moves and when something in it changes`()
        throws
    {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("a")))
        let before = unwrap(try world.item(path("")))
        try world.change(SetProperties([1, 2], of: path("a"), in: world.drive, by: ada))
        let root = unwrap(try world.item(path("")))
        #expect(root.change > before.change && root.sums == before.sums)
        try world.change(world.put(path("a/b")))
        try world.change(world.move(path("a"), to: path("c")))
        try expectEqual(world.item(path("c"))?.properties, [1, 2])
        let late = SetProperties(
            [3], of: path("c"), in: world.drive, by: ada, precondition: .revision(before.revision))
        try expectEqual(world.send(late), .driveRefused(.changed))
        let file = SetProperties([3], of: path("c/b"), in: world.drive, by: ada)
        try expectEqual(world.send(file), .driveRefused(.wrongKind))
        try world.change(SetProperties([], of: path("c"), in: world.drive, by: ada))
        try expectEqual(world.item(path("c"))?.properties, [])
    }
    @Test func `setting a file's metadata changes its revision without creating a version`() throws
    {
        let world = try DriveWorld()
        try world.change(world.put(path("a/b"), size: 7, createsParents: true))
        let before = unwrap(try world.item(path("a/b")))
        let file = unwrap(before.file)
        let attributes = ObjectAttributes(contentType: "text/plain")
        let describe = SetFileMetadata(
            path("a/b"), in: world.drive, by: ada, attributes: attributes, modifiedNanoseconds: 5,
            precondition: .revision(before.revision))
        try world.change(describe)
        let after = unwrap(try world.item(path("a/b")))
        #expect(after.revision > before.revision)
        expectEqual(after.file?.head.version, file.head.version)
        expectEqual(after.file?.head.manifest, file.head.manifest)
        expectEqual(after.file?.head.attributes, attributes)
        expectEqual(after.file?.details.modifiedNanoseconds, 5)
        let versions = FileVersionsQuery(of: path("a/b"), in: world.drive, for: ada)
        try expectEqual(versions.answer(from: world.group.view).found?.isEmpty, true)
        // The revision is now out of date.
        try expectEqual(world.send(describe), .driveRefused(.changed))
        let folder = SetFileMetadata(
            path("a"), in: world.drive, by: ada, attributes: attributes, modifiedNanoseconds: nil)
        try expectEqual(world.send(folder), .driveRefused(.wrongKind))
        // The folder's sums still count the file exactly once.
        try world.change(world.delete(path("a/b")))
        try expectEqual(world.item(path("a"))?.bytes, 0)
    }
}
