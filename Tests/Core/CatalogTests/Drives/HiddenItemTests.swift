import Catalog
import Primitives
import TestSupport
import Testing

/// Checks that a user with access to part of a drive can't see or change the rest through unusual
/// requests.
@Suite struct HiddenItemTests {
    private let bob = user("bob")

    private func share(
        _ folder: String, _ world: DriveWorld, as role: DriveRole = .manager
    ) throws {
        try world.change(SetGrant(role, to: self.bob, on: path(folder), in: world.drive, by: ada))
        world.group.pass(.seconds(1))
    }

    @Test func `a cursor from another folder reveals nothing about that folder`() throws {
        let world = try DriveWorld()
        for number in 0..<3 {
            try world.change(world.put(path("secret/\(number)"), createsParents: true))
        }
        try world.change(world.put(path("open/a"), createsParents: true))
        try self.share("open", world, as: .viewer)
        func tree(
            _ folder: String, as user: UserName, from start: [TreePosition], limit: Int
        ) throws -> TreePage {
            let query = TreeQuery(
                below: path(folder), in: world.drive, for: user, start: start, limit: limit)
            return unwrap(try world.query(query).found)
        }
        // The first page ends in the folder "secret".
        let start = try tree("secret", as: ada, from: [], limit: 1).next
        #expect(!start.isEmpty)
        try expectEqual(
            tree("open", as: self.bob, from: start, limit: 9).items.map(\.name), [name("a")])

        func changes(
            _ folder: String, as user: UserName, from start: [ChangePosition], limit: Int
        ) throws -> ItemChanges {
            unwrap(
                try world.query(
                    ItemChangesQuery(
                        below: path(folder), since: unwrap(try world.item(path("open"))).change,
                        in: world.drive, for: user, start: start, limit: limit)
                ).found)
        }
        for number in 0..<3 { try world.change(world.put(path("secret/\(number)"), size: 5)) }
        let next = try changes("secret", as: ada, from: [], limit: 1).next
        #expect(!next.isEmpty)
        try expectEqual(changes("open", as: self.bob, from: next, limit: 9).entries, [])
    }

    @Test func `a cursor from before a share reveals no earlier deletion`() throws {
        let world = try DriveWorld()
        func changes(
            since: VersionID, as user: UserName, from start: [ChangePosition], limit: Int
        ) throws -> ItemChanges {
            let query = ItemChangesQuery(
                below: path("open"), since: since, in: world.drive, for: user, start: start,
                limit: limit)
            return unwrap(try world.query(query).found)
        }
        let old = try world.change(world.put(path("open/old"), createsParents: true)).item
        for file in ["open/a", "open/b"] { try world.change(world.put(path(file))) }
        let start = try changes(since: old.change, as: ada, from: [], limit: 1).next
        #expect(!start.isEmpty)
        try world.change(world.delete(path("open/old")))
        try self.share("open", world, as: .viewer)
        let new = try world.change(world.put(path("open/new"))).item
        let page = try changes(since: new.change, as: self.bob, from: start, limit: 9)
        #expect(page.isComplete && page.entries.isEmpty)
    }

    @Test func `a file that is moved into a shared folder hides its earlier history`() throws {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("open/below"), createsParents: true))
        try self.share("open", world)
        let draft = try world.change(world.put(path("private/letter"), createsParents: true)).item
        try world.change(world.put(path("private/letter"), size: 5))
        try world.change(world.put(path("private/old")))
        try world.change(world.delete(path("private/old")))
        world.group.pass(.seconds(1))
        try world.change(world.move(path("private"), to: path("open/below/private")))
        world.group.pass(.seconds(1))
        func versions(for user: UserName) throws -> Int? {
            try world.query(
                FileVersionsQuery(of: ItemPath(from: draft.number), in: world.drive, for: user)
            ).found?.count
        }
        try expectEqual(versions(for: self.bob), 0)
        try expectEqual(versions(for: ada), 1)
        let trash = TrashQuery(of: world.drive, for: self.bob)
        try expectEqual(world.query(trash).found?.items, [])

        // Later versions stay visible, wherever the folder moves within the shared one.
        try world.change(world.put(ItemPath(from: draft.number), size: 6))
        world.group.pass(.seconds(1))
        try world.change(world.move(path("open/below/private"), to: path("open/private")))
        try expectEqual(versions(for: self.bob), 1)
    }

    @Test func `a folder's history stays hidden when it leaves the parent that it was moved with`()
        throws
    {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("open")))
        try self.share("open", world)
        try world.change(world.put(path("private/inner/old"), createsParents: true))
        try world.change(world.delete(path("private/inner/old")))
        world.group.pass(.seconds(1))
        try world.change(world.move(path("private"), to: path("open/private")))
        try world.change(world.move(path("open/private/inner"), to: path("open/inner")))
        try expectEqual(world.query(TrashQuery(of: world.drive, for: self.bob)).found?.items, [])
    }

    @Test(arguments: ["inbox", "inbox/secret/inner"])
    func `a former uploader sees nothing from before they could read`(folder: String) throws {
        let world = try DriveWorld()
        try world.change(world.put(path("inbox/secret/inner/old"), createsParents: true))
        try self.share("inbox", world, as: .uploader)
        try world.change(world.delete(path("inbox/secret/inner/old")))
        world.group.pass(.seconds(1))
        try self.share(folder, world, as: .viewer)
        try expectEqual(world.query(TrashQuery(of: world.drive, for: self.bob)).found?.items, [])
        let found = try world.query(ItemQuery(path(folder), in: world.drive, for: self.bob)).found
        expectEqual(found?.located.folders, [])
    }

    @Test func `a manager can't purge items deleted before they got access`() throws {
        let world = try DriveWorld()
        let old = try world.change(world.put(path("open/old"), createsParents: true)).item
        try world.change(world.delete(path("open/old")))
        world.group.pass(.seconds(1))
        try self.share("open", world)
        let purge = PurgeItem(old.number, in: world.drive, by: self.bob)
        try expectEqual(world.send(purge), .driveRefused(.noSuchItem))
        try world.change(world.put(path("open/new")))
        let new = try world.change(world.delete(path("open/new"))).item
        try world.change(PurgeItem(new.number, in: world.drive, by: self.bob))
    }

    @Test func `permanent deletion revokes an item's links and shares`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("open/a"), createsParents: true))
        try self.share("open", world)
        for notice in try world.group.view.shareNotices(limit: 9) {
            try world.send(ConfirmNotice(notice))
        }
        let token = UsersTests.token(1)
        try world.change(CreateShareLink(token, to: path("open"), in: world.drive, by: ada))
        let folder = try world.change(world.delete(path("open"))).item
        try world.change(PurgeItem(folder.number, in: world.drive, by: ada))
        try expectNil(world.query(ShareLinkQuery(token, in: ada.slot)).found)
        let notices = try world.group.view.shareNotices(limit: 9)
        #expect(notices.map(\.recipient) == [self.bob] && notices.allSatisfy { $0.role == nil })
    }

    @Test func `an editor can't take a file out of a folder deleted before they got access`() throws
    {
        let world = try DriveWorld()
        let file = try world.change(world.put(path("open/old/a"), createsParents: true)).item
        try world.change(world.delete(path("open/old")))
        try self.share("open", world, as: .editor)
        let source = ItemPath(from: file.number)
        let restore = MoveItem(source, to: path("open/a"), in: world.drive, by: self.bob)
        try expectEqual(world.send(restore), .driveRefused(.noSuchItem))
        try world.change(world.move(source, to: path("open/a")))
    }
}
