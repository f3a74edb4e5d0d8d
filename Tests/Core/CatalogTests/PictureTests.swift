import Catalog
import CatalogNames
import Primitives
import Testing

@Suite struct PictureTests {
    private func picture(of name: String, in world: DriveWorld) throws -> FoundPicture? {
        try world.ask(PictureQuery(of: path(name), in: world.drive, for: world.owner)).found
    }

    @Test func `a picture belongs to bytes, so that copies and versions share it`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        guard case .missing(let file) = try self.picture(of: "a", in: world) else {
            Issue.record("nobody has made a picture yet")
            return
        }
        #expect(file.manifest != nil)
        #expect(try world.send(world.storePicture(of: path("a"))) == .pictureStored)
        let made = try self.picture(of: "a", in: world)
        guard case .made(let picture) = made else {
            Issue.record("\(String(describing: made))")
            return
        }
        #expect(picture.head.size == 3 && picture.head.entityTag == tag("p"))
        try world.change(CopyFile(path("a"), to: path("b"), in: world.drive, by: ada))
        #expect(try self.picture(of: "b", in: world) == made)

        // Other bytes have no picture, and the earlier ones keep theirs.
        let before = unwrap(try world.item(path("a"))?.file).head.version
        try world.change(world.put(path("a"), size: 4))
        guard case .missing = try self.picture(of: "a", in: world) else {
            Issue.record("new bytes have the picture of the old ones")
            return
        }
        try world.change(
            CopyFile(path("a"), version: before, to: path("c"), in: world.drive, by: ada))
        #expect(try self.picture(of: "c", in: world) == made)
    }

    @Test func `the first picture stays, and bytes without one are remembered`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let store = try world.storePicture(of: path("a"))
        #expect(
            try world.send(StorePicture(nil, of: store.manifest, in: world.drive)) == .pictureStored
        )
        #expect(try world.send(store) == .pictureStored)
        #expect(try self.picture(of: "a", in: world) == .impossible)
    }

    @Test func `a picture goes with the last file that has its bytes`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let store = try world.storePicture(of: path("a"))
        try world.send(store)
        try world.change(CopyFile(path("a"), to: path("b"), in: world.drive, by: ada))
        for name in ["a", "b"] {
            #expect(try SlotMoveGroups.kinds(of: world.group).contains([0, 0x6f]), "\(name)")
            let number = unwrap(try world.item(path(name))).number
            try world.change(world.delete(path(name)))
            try world.change(PurgeItem(number, in: world.drive, by: ada))
        }
        #expect(try !SlotMoveGroups.kinds(of: world.group).contains([0, 0x6f]))
        #expect(try world.send(store) == .fileGone)
    }

    @Test func `who may not see a file does not see its picture`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        try world.send(world.storePicture(of: path("a")))
        let asked = PictureQuery(of: path("a"), in: world.drive, for: person("bob"))
        #expect(try world.ask(asked).found == nil)
    }
}
