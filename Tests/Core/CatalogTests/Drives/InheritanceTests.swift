import Catalog
import Primitives
import TestSupport
import Testing

/// `Tests/EndToEnd/s3/test_overwrites.py` crosses the protocols' writes with their views.
@Suite struct InheritanceTests {
    private static let properties = ObjectHeader(name: PutFile.propertiesHeader, value: "p")
    private static let time = ObjectHeader(name: "mtime", value: "5")
    private static let hash = ObjectHeader(name: "md5chksum", value: "h")

    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        let attributes = ObjectAttributes(
            contentType: "text/x-own",
            headers: [ObjectHeader(name: "content-encoding", value: "br")],
            metadata: [Self.time, Self.hash, Self.properties])
        var details = FileDetails()
        (details.modifiedNanoseconds, details.createdSeconds) = (5_000_000_000, 4)
        details.isExecutable = true
        try self.put(NewFile(size: 3, etag: tag("o"), attributes: attributes, details: details))
    }

    private func put(_ file: NewFile) throws {
        let content = self.world.put(path("a")).content
        try self.world.change(PutFile(file, content, to: path("a"), in: ada.drive, by: ada))
    }

    private func file(_ name: String = "a") throws -> StoredFile {
        unwrap(try self.world.item(path(name))?.file)
    }

    @Test(arguments: ["upload", "save", "copy"])
    func `new content keeps what describes the file, and nothing about the old bytes`(way: String)
        throws
    {
        var expected = ObjectAttributes(metadata: [Self.properties])
        if way == "upload" {
            try self.world.change(self.world.put(path("a")))
        } else if way == "save" {
            try self.world.change(self.world.textSave("a", 1))
            expected.contentType = "text/x-own"
        } else {
            try self.world.change(self.world.put(path("b")))
            try self.world.change(CopyFile(path("b"), to: path("a"), in: ada.drive, by: ada))
            expected.metadata = []
        }
        let file = try self.file()
        expectEqual(file.head.attributes, expected)
        expectNil(file.details.modifiedNanoseconds)
        expectEqual(file.details.createdSeconds, 4)
        expectEqual(file.details.isExecutable, true)
    }

    @Test func `a writer's own metadata wins if the properties don't fit beside it`() throws {
        let value = String(repeating: "v", count: CatalogLimits.userMetadataBytes - 1)
        let attributes = ObjectAttributes(metadata: [ObjectHeader(name: "n", value: value)])
        try self.put(NewFile(size: 3, etag: tag("n"), attributes: attributes))
        try expectEqual(self.file().head.attributes, attributes)
    }

    @Test func `a new time removes the metadata that has the old one`() throws {
        var details = FileDetails()
        details.modifiedNanoseconds = 9
        var copy = CopyFile(path("a"), to: path("b"), in: ada.drive, by: ada)
        copy.details = details
        try self.world.change(copy)
        try self.world.change(SetFileMetadata(path("a"), in: ada.drive, by: ada, details: details))
        for name in ["a", "b"] {
            try expectEqual(self.file(name).head.attributes.metadata, [Self.hash, Self.properties])
        }
    }
}
