import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct ThumbnailTests {
    private func thumbnail(of name: String, in world: DriveWorld) throws -> FoundThumbnail? {
        try world.query(ThumbnailQuery(of: path(name), in: world.drive, for: world.owner)).found
    }

    @Test func `copies and versions with the same content share a thumbnail`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        guard case .missing(let file) = try self.thumbnail(of: "a", in: world) else {
            Issue.record("expected no thumbnail yet")
            return
        }
        #expect(file.manifest != nil)
        try expectEqual(world.send(world.storeThumbnail(of: path("a"))), .thumbnailStored)
        let made = try self.thumbnail(of: "a", in: world)
        guard case .stored(let thumbnail) = made else {
            Issue.record("\(String(describing: made))")
            return
        }
        #expect(thumbnail.head.size == 10 && thumbnail.head.etag == tag("p"))
        try world.change(CopyFile(path("a"), to: path("b"), in: world.drive, by: ada))
        try expectEqual(self.thumbnail(of: "b", in: world), made)

        // New content has no thumbnail, and the old version keeps its own.
        let before = unwrap(try world.item(path("a"))?.file).head.version
        try world.change(world.put(path("a"), size: 4))
        guard case .missing = try self.thumbnail(of: "a", in: world) else {
            Issue.record("new content has the old thumbnail")
            return
        }
        try world.change(
            CopyFile(path("a"), version: before, to: path("c"), in: world.drive, by: ada))
        try expectEqual(self.thumbnail(of: "c", in: world), made)
    }

    @Test func `each size has its chunk, and the last chunk serves as the larger sizes`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        try world.send(world.storeThumbnail(of: path("a")))
        let sizes = try ThumbnailSize.allCases.map { size -> UInt64? in
            let query = ThumbnailQuery(of: path("a"), size: size, in: world.drive, for: ada)
            guard case .stored(let found) = try world.query(query).found else { return nil }
            return found.head.size
        }
        expectEqual(sizes, [10, 20, 20])
    }

    @Test func `thumbnails whose chunks may have been deleted as orphans are refused`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let store = try world.storeThumbnail(of: path("a"), sealed: nil)
        try expectEqual(world.send(store), .thumbnailUnusable)
        try expectNil(world.group.view.thumbnails(of: store.manifest, in: world.drive))
    }

    @Test func `the date taken is kept without a thumbnail`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let manifest = try world.storeThumbnail(of: path("a")).manifest
        let details = MediaDetails(taken: MediaDate(.wallClock, 7_000))
        try world.send(StoreThumbnail(nil, details: details, of: manifest, in: world.drive))
        try expectEqual(
            world.group.view.thumbnails(of: manifest, in: world.drive)?.details, details)
    }

    @Test func `the first result is kept, even if it is that there is no thumbnail`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let store = try world.storeThumbnail(of: path("a"))
        try expectEqual(
            world.send(StoreThumbnail(nil, of: store.manifest, in: world.drive)), .thumbnailStored)
        try expectEqual(world.send(store), .thumbnailStored)
        try expectEqual(self.thumbnail(of: "a", in: world), .unsupported)
    }

    @Test func `a thumbnail is deleted with the last file that has its content`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let store = try world.storeThumbnail(of: path("a"))
        try world.send(store)
        try world.change(CopyFile(path("a"), to: path("b"), in: world.drive, by: ada))
        for name in ["a", "b"] {
            #expect(try SlotMoveGroups.kinds(of: world.group).contains([0, 0x6f]), "\(name)")
            let number = unwrap(try world.item(path(name))).number
            try world.change(world.delete(path(name)))
            try world.change(PurgeItem(number, in: world.drive, by: ada))
        }
        #expect(try !SlotMoveGroups.kinds(of: world.group).contains([0, 0x6f]))
        try expectEqual(world.group.manifestCount(of: world.drive), 0)
        let name = ChunkName(high: 99, low: 10)
        #expect(try world.group.view.chunk(name, in: world.drive.slot)?.lifecycle != .referenced(1))
        try expectEqual(world.send(store), .fileGone)
    }

    @Test func `a user who can't see a file can't see its thumbnail`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        try world.send(world.storeThumbnail(of: path("a")))
        let asked = ThumbnailQuery(of: path("a"), in: world.drive, for: user("bob"))
        try expectNil(world.query(asked).found)
    }
}
