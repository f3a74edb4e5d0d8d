import Catalog
import CatalogNames
import Primitives
import Testing

/// What a user who shares a part of a drive can't see, or do, by asking in unusual ways.
@Suite struct HiddenItemTests {
    private let bob = user("bob")

    private func share(
        _ folder: String, _ world: DriveWorld, as role: DriveRole = .manager
    ) throws {
        try world.change(SetGrant(role, to: self.bob, on: path(folder), in: world.drive, by: ada))
        world.group.pass(.seconds(1))
    }

    @Test func `a page that begins elsewhere shows nothing from there`() throws {
        let world = try DriveWorld()
        for number in 0..<3 {
            try world.change(world.put(path("secret/\(number)"), makesFolders: true))
        }
        try world.change(world.put(path("open/a"), makesFolders: true))
        try self.share("open", world, as: .viewer)
        func search(
            _ folder: String, as user: UserName, from start: [SearchPlace], limit: Int
        ) throws -> SearchPage {
            unwrap(
                try world.ask(
                    SearchQuery(
                        for: [], below: path(folder), in: world.drive, for: user, start: start,
                        limit: limit)
                ).found)
        }
        // The first page ends in the folder "secret".
        let start = try search("secret", as: ada, from: [], limit: 1).next
        #expect(!start.isEmpty)
        #expect(
            try search("open", as: self.bob, from: start, limit: 9).items.map(\.item.name)
                == [name("a")])

        func changes(
            _ folder: String, as user: UserName, from start: [ChangePlace], limit: Int
        ) throws -> ItemChanges {
            unwrap(
                try world.ask(
                    ItemChangesQuery(
                        below: path(folder), since: unwrap(try world.item(path("open"))).change,
                        in: world.drive, for: user, start: start, limit: limit)
                ).found)
        }
        for number in 0..<3 { try world.change(world.put(path("secret/\(number)"), size: 5)) }
        let next = try changes("secret", as: ada, from: [], limit: 1).next
        #expect(!next.isEmpty)
        #expect(try changes("open", as: self.bob, from: next, limit: 9).entries == [])
    }

    @Test func `a page from before a share shows no deletion from before it`() throws {
        let world = try DriveWorld()
        func changes(
            since: VersionID, as user: UserName, from start: [ChangePlace], limit: Int
        ) throws -> ItemChanges {
            let query = ItemChangesQuery(
                below: path("open"), since: since, in: world.drive, for: user, start: start,
                limit: limit)
            return unwrap(try world.ask(query).found)
        }
        let old = try world.change(world.put(path("open/old"), makesFolders: true)).item
        for file in ["open/a", "open/b"] { try world.change(world.put(path(file))) }
        let start = try changes(since: old.change, as: ada, from: [], limit: 1).next
        #expect(!start.isEmpty)
        try world.change(world.delete(path("open/old")))
        try self.share("open", world, as: .viewer)
        let new = try world.change(world.put(path("open/new"))).item
        let page = try changes(since: new.change, as: self.bob, from: start, limit: 9)
        #expect(page.isComplete && page.entries.isEmpty)
    }

    @Test func `a file that is moved into a shared folder doesn't show what it was before`() throws
    {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("open/below"), makesFolders: true))
        try self.share("open", world)
        let draft = try world.change(world.put(path("private/letter"), makesFolders: true)).item
        try world.change(world.put(path("private/letter"), size: 5))
        try world.change(world.put(path("private/old")))
        try world.change(world.delete(path("private/old")))
        world.group.pass(.seconds(1))
        try world.change(world.move(path("private"), to: path("open/below/private")))
        world.group.pass(.seconds(1))
        func versions(for user: UserName) throws -> Int? {
            try world.ask(
                FileVersionsQuery(of: ItemPath(from: draft.number), in: world.drive, for: user)
            ).found?.count
        }
        #expect(try versions(for: self.bob) == 0)
        #expect(try versions(for: ada) == 1)
        let trash = TrashQuery(of: world.drive, for: self.bob)
        #expect(try world.ask(trash).found?.items == [])

        // What happens there is for everybody, wherever the folder goes inside the shared one.
        try world.change(world.put(ItemPath(from: draft.number), size: 6))
        world.group.pass(.seconds(1))
        try world.change(world.move(path("open/below/private"), to: path("open/private")))
        #expect(try versions(for: self.bob) == 1)
    }

    @Test func `a folder's past stays hidden when it leaves the folder that brought it`() throws {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("open")))
        try self.share("open", world)
        try world.change(world.put(path("private/inner/old"), makesFolders: true))
        try world.change(world.delete(path("private/inner/old")))
        world.group.pass(.seconds(1))
        try world.change(world.move(path("private"), to: path("open/private")))
        try world.change(world.move(path("open/private/inner"), to: path("open/inner")))
        #expect(try world.ask(TrashQuery(of: world.drive, for: self.bob)).found?.items == [])
    }

    @Test(arguments: ["inbox", "inbox/secret/inner"])
    func `a former uploader sees nothing from before they could read`(folder: String) throws {
        let world = try DriveWorld()
        try world.change(world.put(path("inbox/secret/inner/old"), makesFolders: true))
        try self.share("inbox", world, as: .uploader)
        try world.change(world.delete(path("inbox/secret/inner/old")))
        world.group.pass(.seconds(1))
        try self.share(folder, world, as: .viewer)
        #expect(try world.ask(TrashQuery(of: world.drive, for: self.bob)).found?.items == [])
        let found = try world.ask(ItemQuery(path(folder), in: world.drive, for: self.bob)).found
        #expect(found?.place.folders == [])
    }

    @Test func `nobody deletes for good what was deleted before they came`() throws {
        let world = try DriveWorld()
        let old = try world.change(world.put(path("open/old"), makesFolders: true)).item
        try world.change(world.delete(path("open/old")))
        world.group.pass(.seconds(1))
        try self.share("open", world)
        let purge = PurgeItem(old.number, in: world.drive, by: self.bob)
        #expect(try world.send(purge) == .driveRefused(.noSuchItem))
        try world.change(world.put(path("open/new")))
        let new = try world.change(world.delete(path("open/new"))).item
        try world.change(PurgeItem(new.number, in: world.drive, by: self.bob))
    }

    @Test func `what is deleted for good ends its links, and its shares`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("open/a"), makesFolders: true))
        try self.share("open", world)
        for notice in try world.group.view.shareNotices(limit: 9) {
            try world.send(ConfirmNotice(notice))
        }
        let token = UsersTests.token(1)
        try world.change(CreateDriveLink(token, to: path("open"), in: world.drive, by: ada))
        let folder = try world.change(world.delete(path("open"))).item
        try world.change(PurgeItem(folder.number, in: world.drive, by: ada))
        #expect(try world.ask(DriveLinkQuery(token, in: ada.slot)).found == nil)
        let notices = try world.group.view.shareNotices(limit: 9)
        #expect(notices.map(\.recipient) == [self.bob] && notices.allSatisfy { $0.role == nil })
    }
}
