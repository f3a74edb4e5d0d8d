import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct UploadReceiptTests {
    private let world: DriveWorld
    private let inbox: DriveItem
    private let bob = user("bob")
    private let eve = user("eve")

    /// `bob` and `eve` may upload to a folder that has a file `a`, and `bob` sends another `a`.
    init() throws {
        let world = try DriveWorld()
        let existing = try world.change(world.put(path("inbox/a"), createsParents: true))
        let inbox = DriveItem(existing.item.folder, in: world.drive)
        for name in [user("bob"), user("eve")] {
            try world.change(
                SetGrant(.uploader, to: name, on: path("inbox"), in: world.drive, by: ada))
        }
        try world.change(
            world.put(ItemPath(from: inbox.number, path("a").names), size: 7, by: user("bob")))
        self.world = world
        self.inbox = inbox
    }

    private func receipt(for user: UserName) throws -> UploadReceipt? {
        try self.world.query(UploadReceiptQuery(of: path("a").names[0], in: self.inbox, for: user))
            .found
    }

    @Test func `only the uploader gets a receipt, which hides that the name was taken`() throws {
        let file = try #require(try self.receipt(for: self.bob)).file
        #expect(file.item.name.description == "a" && file.item.bytes == 7 && file.folders.isEmpty)
        try expectNil(self.receipt(for: self.eve))
        try expectNil(self.receipt(for: ada))
    }

    @Test func `a receipt expires`() throws {
        self.world.group.pass(UploadReceipt.lifetime)
        try self.world.expireRows()
        try expectNil(self.receipt(for: self.bob))
    }

    @Test func `a receipt is hidden once the grant is revoked`() throws {
        try self.world.change(
            SetGrant(nil, to: self.bob, on: path("inbox"), in: self.world.drive, by: ada))
        try expectNil(self.receipt(for: self.bob))
    }
}
