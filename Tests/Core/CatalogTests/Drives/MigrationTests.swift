import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing
import Wire

extension DriveWorld {
    var isMigrated: Bool { get throws { unwrap(try self.group.drive(self.drive)).isMigrated } }

    /// Confirms the upgrade, and migrates the group's drives as its leader would.
    func migrate() throws {
        try self.confirmUpgrade()
        var pass = MigrationPass()
        while !pass.isFinished {
            let due = try pass.due(in: self.group.view)
            if !due.isEmpty { try self.group.apply(due.map { CatalogCommand($0) }) }
        }
    }
}

@Suite struct MigrationTests {
    /// Returns a drive's row during and after its migration, and a folder that is newer.
    static func samples() throws -> [[UInt8]] {
        let world = try DriveWorld()
        try world.confirmUpgrade()
        try world.send(MigrateDrive(world.drive, maxRows: 1))
        let during = unwrap(try world.group.drive(world.drive))
        try world.migrate()
        let after = unwrap(try world.group.drive(world.drive))
        let folder = try world.change(world.makeFolder(path("a"))).item
        return [during.encoded, after.encoded, folder.encoded]
    }

    @Test func `no drive is migrated before the upgrade is confirmed`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("A")))
        let before = try world.group.drive(world.drive)
        var pass = MigrationPass()
        try expectEqual(pass.due(in: world.group.view), [])
        try world.send(MigrateDrive(world.drive, maxRows: 9))
        try expectEqual(world.group.drive(world.drive), before)
        try expectEqual(DriveChecker(world.drive, in: world.group).checkSpellings(), 0)

        try world.confirmUpgrade()
        try expectEqual(pass.due(in: world.group.view).map(\.drive), [world.drive])
    }

    @Test func `a pass stays at a drive until that is migrated`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("A/b"), createsParents: true))
        try world.confirmUpgrade()
        var (pass, stepCount) = (MigrationPass(), 0)
        while let due = try pass.due(in: world.group.view).first, stepCount < 9 {
            try world.send(MigrateDrive(due.drive, maxRows: 2))
            stepCount += 1
        }
        expectEqual(stepCount, 2)
        try expectTrue(pass.isFinished && world.isMigrated)
        try expectEqual(DriveChecker(world.drive, in: world.group).checkSpellings(), 2)
    }

    @Test func `a listing of subfolders has files only until the drive is migrated`() throws {
        let world = try DriveWorld()
        for name in ["a", "B/x", "c", "d/y"] {
            try world.change(world.put(path(name), createsParents: true))
        }
        func names(after key: [UInt8]? = nil) throws -> [String] {
            let query = ChildrenQuery(
                of: path(""), in: world.drive, for: ada, after: key, mayOmitFiles: true)
            return unwrap(try world.query(query).found).children.map(\.name.description)
        }
        try expectEqual(names(), ["a", "B", "c", "d"])
        try world.migrate()
        try expectEqual(names(), ["B", "d"])
        try expectEqual(names(after: Array("b".utf8)), ["d"])
    }

    @Test func `a new drive needs no migration, and a deleted one gets none`() throws {
        let old = try DriveWorld()
        try old.send(TransferDrive(old.drive, from: old.owner, to: nil))
        try old.confirmUpgrade()
        try expectTrue(DriveWorld(old.group, owner: user("bob")).isMigrated)
        var pass = MigrationPass()
        try expectEqual(pass.due(in: old.group.view), [])
        expectTrue(pass.isFinished)
    }
}
