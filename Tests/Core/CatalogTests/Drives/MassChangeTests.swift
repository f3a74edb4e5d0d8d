import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

/// Warnings, on `ada`'s drive with 40 files in `docs` and one beside it.
@Suite struct MassChangeTests {
    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        for name in ["diary"] + (0..<40).map({ "docs/\($0)" }) { try self.write(name, 3) }
        self.world.group.pass(.seconds(5))
    }

    @discardableResult
    private func write(_ name: String, _ size: UInt64) throws -> Timestamp {
        try self.world.change(self.world.put(path(name), size: size, createsParents: true))
            .item.updated
    }

    private func warnings() throws -> [MassChange] {
        try self.world.group.view.queuedNotifications(limit: 10).compactMap(\.massChange)
    }

    @Test(arguments: ["overwrite", "rename", "copy"], [1, 90])
    func `a fast or slow attack is one warning, with the time before it`(
        method: String, seconds: Int
    ) throws {
        let world = self.world
        try self.write("diary", 4)
        world.group.pass(.seconds(seconds == 1 ? 60 : 600))
        var times: [Timestamp] = []
        for name in (0..<40).map({ "docs/\($0)" }) {
            let target = method == "overwrite" ? name : name + ".locked"
            if method == "rename" {
                times.append(
                    try world.change(world.move(path(name), to: path(target))).item.updated)
            } else {
                times.append(try self.write(target, 8))
            }
            world.group.pass(.seconds(seconds))
            if method == "copy" { try world.change(world.delete(path(name))) }
            try self.write(target, 9)
        }
        let warnings = try self.warnings()
        expectEqual(warnings.map(\.before), [times[0] + .milliseconds(-1)])
        expectEqual(warnings.map { method == "copy" ? $0.deleted : $0.changed }, [40])
    }

    @Test func `a deleted folder counts with its files, and again after a restore`() throws {
        try self.write("diary", 4)
        for _ in 0..<2 {
            let folder = try self.world.change(self.world.delete(path("docs"))).item.number
            try self.world.change(self.world.move(ItemPath(from: folder), to: path("docs")))
        }
        try expectEqual(self.warnings().map { [$0.changed, $0.deleted] }, [[0, 40], [0, 40]])
    }

    @Test(arguments: [DriveRole.editor, .manager])
    func `a rewind is a warning unless an owner makes it`(role: DriveRole) throws {
        var subject = Subject(user("bob"))
        subject.teams = [Membership(role, in: ada)]
        subject.isHarmless = true
        try self.world.change(DeleteItem(path("docs"), in: self.world.drive, by: subject))
        #expect(try self.warnings().map(\.deleted) == (role == .editor ? [40] : []))
    }

    @Test(arguments: ["import", "same", "busy", "temporary", "rename", "daily"])
    func `ordinary work is no warning`(work: String) throws {
        let world = self.world
        for index in 0..<UInt64(40) {
            world.group.pass(.seconds(work == "daily" ? 400 : 5))
            switch work {
            case "import": for size in 0..<UInt64(3) { try self.write("new/\(index)", size) }
            case "same": try self.write("docs/\(index)", 3)
            case "busy": try self.write("diary", 4 + index)
            case "rename":
                try world.change(world.move(path("docs/\(index)"), to: path("docs/a\(index)")))
            case "daily": try self.write("docs/\(index)", 4)
            default:
                try self.write("lock", 1)
                try world.change(world.delete(path("lock")))
            }
        }
        try expectEqual(self.warnings(), [])
    }

    @Test func `files that were imported after an edit are watched too`() throws {
        try self.write("diary", 4)
        for size in [UInt64(3), 9] {
            for index in 0..<30 { try self.write("new/\(index)", size) }
        }
        try expectEqual(self.warnings().map(\.changed), [30])
    }
}
