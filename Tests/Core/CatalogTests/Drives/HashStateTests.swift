import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// What becomes of the hashes that release 0.2.0 has stored.
@Suite struct HashStateTests {
    private static let (sha256, content) = (BasedUploadTests.hash(1), BasedUploadTests.hash(2))
    private static let size = CatalogLimits.blockBytes
    static let lookup = AnnouncedPartsQuery([Self.sha256], in: ada.drive, for: ada)

    /// Samples of the fields that older formats have gained.
    static func extendedSamples() -> [[UInt8]] {
        let progress = HashProgress(
            of: ManifestID(rawValue: 9), offset: 64, state: Self.sha256,
            contentHashState: Self.content)
        var plan = FileUpload.Plan(sizeBytes: 9, partBytes: 9, unevenPartCount: 2)
        plan.details = FileDetails(hashState: .sound, compression: "gzip", hashProgress: progress)
        return [
            plan.encoded, Coverage(revision: 1, checksHashes: true).encoded,
            RecordFileHash(progress, of: DriveItem(.root, in: ada.drive), verdict: .damaged)
                .encoded,
            BlockDigest(sizeBytes: 1, sha256: Self.sha256, crc32: 2, chunkNames: Self.content)
                .encoded,
            FingerprintQuery(Self.sha256, in: ada.drive, for: ada, listsAll: true).encoded,
            UserNotification.Kind.fileDamaged.encoded,
        ]
    }

    private let world: DriveWorld

    init() throws { self.world = try DriveWorld() }

    /// Stores a file as release 0.2.0 did. An ETag with a hyphen marks one that was assembled.
    @discardableResult
    private func store(_ name: String, etag: String, sha256: [UInt8]? = nil) throws -> Item {
        let chunks = ObjectContent(
            .chunks([BasedUploadTests.chunk(ofBlock: 1)]), placedBy: LayoutVersion(1),
            sealedFor: self.world.sealedFor, oldestSealed: self.world.group.time)
        let file = NewFile(
            size: Self.size, etag: tag(etag), sha256: sha256,
            details: FileDetails(contentHash: Self.content))
        let put = PutFile(file, .object(chunks), to: path(name), in: ada.drive, by: ada)
        return try self.world.change(put).item
    }

    private func cover() throws {
        _ = try self.world.group.apply(
            operation: AnyCommand(CoverDrive(ada.drive, with: Coverage(checksHashes: true))))
    }

    private func check(_ item: Item, _ verdict: HashState) throws {
        let progress = HashProgress(
            of: unwrap(item.file).head.manifest, offset: Self.size, state: Self.sha256,
            contentHashState: Self.content)
        try self.world.send(
            RecordFileHash(progress, of: DriveItem(item.number, in: ada.drive), verdict: verdict))
    }

    /// Returns whether the drive finishes an upload of the content hash by itself.
    private func standsIn(for name: String) throws -> Bool {
        var plan = FileUpload.Plan(sizeBytes: Self.size, partBytes: Self.size)
        plan.details = FileDetails(contentHash: Self.content, hashState: .sound)
        let open = OpenFileUpload(plan, to: path(name), in: ada.drive, by: ada)
        guard case .fileUploadOpened(let upload) = try self.world.send(open) else {
            throw DriveWorld.Refused()
        }
        return upload.finished != nil
    }

    private func found() throws -> ItemNumber? {
        let query = FingerprintQuery(Self.sha256, in: ada.drive, for: ada)
        return try self.world.query(query).found?.verified?.item.number
    }

    @Test func `an assembled file stands in for nothing until it is checked`() throws {
        let item = try self.store("a", etag: "e-2")
        expectEqual(try self.standsIn(for: "b"), false)
        expectEqual(try self.world.tasks(.fingerprints), [])
        try self.cover()
        expectEqual(try self.world.tasks(.fingerprints).map(\.item), [item.number])
        try self.check(item, .sound)
        expectEqual(try self.found(), item.number)
        expectEqual(try self.standsIn(for: "c"), true)
    }

    @Test func `a file that one edge hashed is trusted, and indexed without a read`() throws {
        let item = try self.store("a", etag: "e", sha256: Self.sha256)
        try self.cover()
        expectEqual(try self.world.tasks(.fingerprints), [])
        expectEqual(try self.found(), item.number)
        expectEqual(try self.world.item(path("a"))?.change, item.change)
        expectEqual(try self.standsIn(for: "b"), true)
    }

    @Test func `a damaged file keeps its wrong hash, also in a copy, and is found by none`() throws
    {
        let item = try self.store("a", etag: "e-2")
        try self.cover()
        try self.check(item, .damaged)
        try self.check(item, .sound)
        let copy = CopyFile(
            path("a"), to: path("b"), in: ada.drive, by: ada, details: FileDetails())
        for file in [try self.world.item(path("a"))?.file, try self.world.change(copy).item.file] {
            expectEqual(file?.details.hashState, .damaged)
            expectEqual(file?.details.contentHash, Self.content)
            expectEqual(file?.head.sha256, nil)
        }
        expectEqual(try self.world.item(path("a"))?.change, item.change)
        expectEqual(try self.found(), nil)
        expectEqual(try self.standsIn(for: "c"), false)
    }

    @Test func `a restored version that was never checked is checked then`() throws {
        let old = try self.store("a", etag: "e-2")
        try self.store("a", etag: "e", sha256: Self.content)
        try self.cover()
        expectEqual(try self.world.tasks(.fingerprints), [])
        let version = unwrap(old.file).head.version
        try self.world.change(
            CopyFile(path("a"), version: version, to: path("a"), in: ada.drive, by: ada))
        expectEqual(try self.standsIn(for: "b"), false)
        expectEqual(try self.world.tasks(.fingerprints).map(\.item), [old.number])
    }

    @Test func `hashing waits for the drive's thumbnails`() throws {
        try self.store("a.jpg", etag: "e-2")
        try self.cover()
        let work = DriveWork(.fingerprints, in: ada.drive)
        expectEqual(try work.mustYield(in: self.world.group.view), false)
        expectEqual(try self.world.tasks(.thumbnails).count, 1)
        expectEqual(try work.mustYield(in: self.world.group.view), true)
    }
}
