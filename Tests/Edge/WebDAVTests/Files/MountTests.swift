import Catalog
import DriveAccess
import Primitives
import Testing
import WebDAV

@Suite struct MountTests {
    private static func item(_ drive: String, _ number: UInt64 = 5) throws -> DriveItem {
        DriveItem(ItemNumber(rawValue: number), in: try #require(BucketName(drive)))
    }

    private static func wanted(
        _ name: String, of drive: String, _ number: UInt64 = 5, isFolder: Bool = true
    ) throws -> MountPlan.Wanted {
        MountPlan.Wanted(
            try self.item(drive, number), named: name, from: drive, isFolder: isFolder)
    }

    private static func table(_ mounts: [Mount], hidden: [DriveItem] = []) -> MountTable {
        MountTable(revision: VersionID(rawValue: 1), mounts: mounts, hidden: hidden)
    }

    private static func names(
        _ wanted: [MountPlan.Wanted], after table: MountTable = Self.table([]),
        taken: [String] = []
    ) -> [String] {
        MountPlan.mounts(for: wanted, after: table, taken: Set(taken.map(FoldedName.of)))
            .map(\.name.description)
    }

    @Test func `mounts of the same name get distinct names that include the owner`() throws {
        let wanted = [
            try Self.wanted("Plans", of: "anna"), try Self.wanted("PLANS", of: "carl"),
            try Self.wanted("plans", of: "carl", 6),
            try Self.wanted("a.txt", of: "anna", 7, isFolder: false),
            try Self.wanted("a.txt", of: "carl", 7, isFolder: false),
        ]
        #expect(
            Self.names(wanted) == [
                "Plans (anna)", "PLANS (carl)", "plans (carl 2)", "a (anna).txt", "a (carl).txt",
            ])
        #expect(Self.names([wanted[0]], taken: ["plans (anna)"]) == ["Plans (anna 2)"])
    }

    @Test func `many mounts of one name don't each try all earlier names`() throws {
        let wanted = try (1...11).map { try Self.wanted("a", of: "anna", UInt64(100 * $0)) }
        #expect(
            Array(Self.names(wanted)[8...]) == ["a (anna 9)", "a (anna 1010)", "a (anna 1110)"])
    }

    @Test func `a mount keeps its name until one of the user's items takes it`() throws {
        let wanted = [try Self.wanted("Plans", of: "anna"), try Self.wanted("Plans", of: "carl")]
        let first = MountPlan.mounts(for: wanted, after: Self.table([]), taken: [])
        // The other share was removed.
        let second = MountPlan.mounts(for: [wanted[1]], after: Self.table(first), taken: [])
        #expect(second == [first[1]])
        let hidden = Self.table(first, hidden: [wanted[0].item])
        #expect(Self.names(wanted, after: hidden) == ["Plans (carl)", "Plans (anna 2)"])
    }

    @Test func `the name of a removed share is not reused`() throws {
        let (old, new) = (
            try Self.wanted("Plans", of: "anna"), try Self.wanted("plans", of: "anna", 6)
        )
        let before = Self.table(MountPlan.mounts(for: [old], after: Self.table([]), taken: []))
        #expect(Self.names([new], after: before) == ["plans (anna 2)"])
        let ended = SetMounts([], of: try #require(UserName("bob")), replacing: before)
        let after = MountTable(
            revision: before.revision, mounts: [], formerNames: ended.formerNames)
        #expect(Self.names([old, new], after: after) == ["Plans (anna 2)", "plans (anna 3)"])
    }

    @Test func `two files with a very long extension get distinct names`() throws {
        let name = "a." + String(repeating: "x", count: 253)
        let wanted = [
            try Self.wanted(name, of: "anna", isFolder: false),
            try Self.wanted(name, of: "carl", isFolder: false),
        ]
        let names = Self.names(wanted)
        #expect(
            names[0].hasSuffix("x (anna)") && names[1].hasSuffix("x (carl)") && names.count == 2)
    }

    @Test func `long names are shortened and invalid names are replaced`() throws {
        let long = try Self.wanted(String(repeating: "ä", count: 127) + "b", of: "anna")
        #expect(Self.names([long])[0].hasSuffix("ä (anna)"))
        #expect(Self.names([try Self.wanted("..", of: "anna")]) == ["Shared (anna)"])
    }

    @Test(arguments: [
        ("Work (carl)", true), ("a (carl 2).txt", true), ("Work", false), ("Work (carla)", false),
    ])
    func `a mount's new name must include the owner`(name: String, isAllowed: Bool) throws {
        let mount = MountedItem(
            try Self.item("carl"), named: try #require(ItemName("Plans (carl)")), from: .share)
        #expect(mount.mayBeNamed(try #require(ItemName(name))) == isAllowed)
    }

    @Test func `a path resolves into the mount that its first segment names`() throws {
        let anna = try #require(UserName("anna"))
        let mount = MountedItem(
            try Self.item("carl"), named: try #require(ItemName("Plans")), from: .share)
        func path(_ text: String) throws -> DAVPath {
            try DAVPath(segments: DAVPath.segments(of: Array(text.utf8)[...]), for: anna).entering([
                mount
            ])
        }
        let inside = try path("/remote.php/webdav/plans/a")
        let name = try #require(ItemName("a"))
        #expect(
            inside.place == .item(mount.item.drive, ItemPath(from: mount.item.number, [name])))
        #expect(inside.base == "/remote.php/webdav/plans" && inside.mount == mount)
        for other in ["/dav/anna/Plans", "/remote.php/webdav", "/remote.php/webdav/b/Plans"] {
            #expect(try path(other).mount == nil)
        }
    }

    @Test func `file IDs map back to their drives`() throws {
        let (own, other) = (try Self.item("anna"), try Self.item("carl"))
        let ids = [own, other].map { SyncID($0.number, in: $0.drive, isOwn: $0 == own) }
        #expect(ids[0].text == "00000005ocanna" && ids[0].number == 5)
        #expect(ids[1].text == "\(ids[1].number)occarl" && ids[1].number > 1 << 40)
        for (id, item) in zip(ids, [own, other]) {
            #expect(SyncID.item(id.number, own: own.drive, others: [other.drive]) == item)
        }
        #expect(SyncID.item(ids[1].number, own: own.drive, others: []) == nil)
    }
}
