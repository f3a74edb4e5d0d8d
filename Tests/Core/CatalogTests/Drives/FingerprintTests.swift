import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct FingerprintTests {
    static let hash = [UInt8](repeating: 7, count: 32)
    private static let upload = UploadName(bucket: ada.drive, id: UploadID(rawValue: 7))
    static let recordHash = RecordFileHash(
        HashProgress(of: ManifestID(rawValue: 9), offset: 64, state: Self.hash),
        of: DriveItem(.root, in: ada.drive))
    static let recordIDs = RecordChunkIDs(ChunkIDs(Self.hash), page: 0, of: Self.upload)
    static let recordCancellation = RecordCancellation(of: Self.upload)
    static let cancellations = CancellationsQuery(of: DriveItem(.root, in: ada.drive))
    static let sharedFiles = SharedFingerprintQuery(Self.hash, with: ada)
    static let lookup = FingerprintQuery(Self.hash, in: ada.drive, for: ada)
    static let listIDs = ChunkIDsQuery(page: 0, of: Self.upload)

    private let world: DriveWorld
    private let work = DriveWork(.fingerprints, in: ada.drive)

    init() throws { self.world = try DriveWorld() }

    private func record(_ offset: UInt64, of item: Item) throws {
        let content = unwrap(item.file).head.manifest
        let progress = HashProgress(of: content, offset: offset, state: Self.hash)
        try self.world.send(RecordFileHash(progress, of: DriveItem(item.number, in: ada.drive)))
    }

    private func find(for subject: Subject = Subject(ada)) throws -> FingerprintMatches {
        unwrap(try self.world.query(FingerprintQuery(Self.hash, in: ada.drive, for: subject)).found)
    }

    @Test func `files without a fingerprint cause no work, even if their folder moves`() throws {
        try self.world.change(self.world.put(path("a/b/c"), createsParents: true))
        try self.world.change(self.world.move(path("a/b"), to: path("b")))
        #expect(try AdvanceWork.next(of: self.work, in: self.world.group.view) == nil)
    }

    @Test func `a file that has had its turn goes to the back of the queue`() throws {
        let (a, b) = (try self.world.declare("a").number, try self.world.declare("b").number)
        let first = try #require(try self.world.tasks(.fingerprints).first)
        expectEqual(first.item, a)
        try self.world.send(ReportWork([WorkAttempt(first, .advanced)], of: self.work))
        try expectEqual(self.world.tasks(.fingerprints).map(\.item), [b, a])
    }

    @Test func `progress survives a rename and a slower edge, and changes no ETag`() throws {
        let item = try self.world.declare("a")
        try self.record(128, of: item)
        try self.record(64, of: item)
        let moved = try self.world.change(self.world.move(path("a"), to: path("b"))).item
        expectEqual(moved.file?.hashProgress?.offset, 128)
        try expectEqual(self.find().verified, nil)
        try self.record(item.bytes, of: item)
        try expectEqual(self.find().verified?.item.change, moved.change)
    }

    @Test func `a fingerprint and its verification belong to one version`() throws {
        let old = try self.world.declare("a")
        try self.world.declare("a")
        try self.record(old.bytes, of: old)
        try expectEqual(self.world.item(path("a"))?.file?.fingerprintStatus, .unverified)
        try self.world.change(self.world.put(path("a")))
        try expectEqual(self.find(), FingerprintMatches())
    }

    @Test func `an editor finds another user's file only once it is verified`() throws {
        let (item, eve) = (try self.world.declare("in/a"), user("eve"))
        _ = try self.world.declareUpload("in/c")
        try self.world.change(SetGrant(.editor, to: eve, on: path("in"), in: ada.drive, by: ada))
        try self.world.change(CopyFile(path("in/a"), to: path("in/b"), in: ada.drive, by: eve))
        try expectEqual(self.find(for: Subject(eve)), FingerprintMatches())
        try self.record(item.bytes, of: item)
        try expectEqual(self.find(for: Subject(eve)).verified?.item.number, item.number)
        try self.world.change(SetGrant(nil, to: eve, on: path("in"), in: ada.drive, by: ada))
        try expectEqual(self.find(for: Subject(eve)), FingerprintMatches())
    }

    @Test func `nothing is found outside a scope, or in a deleted folder`() throws {
        try self.world.declare("in/a")
        _ = try self.world.declareUpload("in/b")
        let other = try self.world.change(self.world.makeFolder(path("out"))).item.number
        let outside = AccessScope(.editor, on: DriveItem(other, in: ada.drive))
        for scope in [outside, AccessScope(.uploader)] {
            try expectEqual(self.find(for: Subject(ada, scope: scope)), FingerprintMatches())
        }
        let found = try self.find()
        #expect(found.unverified != nil && found.upload != nil)
        try self.world.change(self.world.delete(path("in")))
        try expectEqual(self.find(), FingerprintMatches())
    }

    @Test func `a link can neither declare nor look up a fingerprint`() throws {
        let plan = try self.world.declareUpload("a").plan
        let link = Subject(ada, link: TokenHash(sha256: Self.hash))
        try expectEqual(self.find(for: link), FingerprintMatches())
        let open = OpenFileUpload(plan, to: path("b"), in: ada.drive, by: link)
        try expectEqual(self.world.send(open), .driveRefused(.forbidden))
    }

    @Test(arguments: [false, true])
    func `a cancellation and a share's fingerprint are stored only after the upgrade`(
        isConfirmed: Bool
    ) throws {
        if isConfirmed { try self.world.confirmUpgrade() }
        let file = DriveItem(try self.world.declare("a").number, in: ada.drive)
        let upload = UploadName(bucket: ada.drive, id: try self.world.declareUpload("a").id)
        try self.world.send(RecordCancellation(of: upload))
        try self.world.change(
            SetGrant(.viewer, to: user("eve"), on: path("a"), in: ada.drive, by: ada))
        let notice = unwrap(try self.world.group.view.shareNotices(limit: 1).first)
        try expectEqual(self.world.query(CancellationsQuery(of: file)).found != nil, isConfirmed)
        expectEqual(notice.fingerprint != nil, isConfirmed)
    }

    @Test func `the IDs of parts end with their upload`() throws {
        let name = UploadName(bucket: ada.drive, id: try self.world.declareUpload("a").id)
        let query = ChunkIDsQuery(page: 0, of: name)
        try expectEqual(self.world.query(query).found, ChunkIDs(Self.hash))
        try self.world.send(AbortUpload(upload: name))
        try self.world.send(RecordChunkIDs(ChunkIDs(Self.hash), page: 0, of: name))
        try expectEqual(self.world.query(query).found, ChunkIDs([]))
        try expectEqual(self.find(), FingerprintMatches())
    }

    @Test func `an announced part is indexed as long as its row exists`() throws {
        func isIndexed() throws -> Bool {
            try SlotMoveGroups.kinds(of: self.world.group).contains([0, 0xbc])
        }
        let name = try self.world.deliverAnnouncedPart(of: "a")
        let query = AnnouncedPartsQuery([Self.hash], in: ada.drive, for: ada)
        try expectEqual(self.world.query(query).found?.matches.map(\.part.number), [.min])
        try self.world.send(AbortUpload(upload: name))
        try expectEqual(self.world.query(query).found?.matches, [])
        try expectEqual(isIndexed(), true)
        try self.world.group.sweep()
        try expectEqual(isIndexed(), false)
    }
}

extension DriveWorld {
    private var declared: FileDetails {
        FileDetails(fingerprint: DeclaredFingerprint(FingerprintTests.hash, by: self.owner))
    }

    /// Stores a file with an unverified fingerprint.
    @discardableResult
    func declare(_ name: String) throws -> Item {
        let plain = self.put(path(name), size: 200, createsParents: true)
        let put = PutFile(
            NewFile(size: 200, etag: tag("t"), details: self.declared), plain.content,
            to: path(name), in: self.drive, by: self.owner, missingFolders: plain.missingFolders)
        return try self.change(put).item
    }

    /// Starts an upload of two announced parts, and stores the first.
    func deliverAnnouncedPart(of name: String) throws -> UploadName {
        let size = CatalogLimits.blockBytes
        let plan = FileUpload.Plan(
            sizeBytes: size + 1, partBytes: size, details: FileDetails(hashState: .sound),
            namesParts: true)
        let open = OpenFileUpload(plan, to: path(name), in: self.drive, by: self.owner)
        guard case .fileUploadOpened(let upload) = try self.send(open) else { throw Refused() }
        let opened = UploadName(bucket: self.drive, id: upload.id)
        let part = BasedUploadTests.part(
            1, block: 1, of: opened, sealedFor: self.sealedFor, at: self.group.time)
        try self.send(
            PutPart(
                upload: opened, number: .min, size: size, etag: part.etag,
                sha256: FingerprintTests.hash, source: part.source))
        return opened
    }

    /// Starts an upload with a fingerprint, and names its part.
    func declareUpload(_ name: String) throws -> FileUpload {
        let plan = FileUpload.Plan(sizeBytes: 4, partBytes: 4, details: self.declared)
        let open = OpenFileUpload(plan, to: path(name), in: self.drive, by: self.owner)
        guard case .fileUploadOpened(let upload) = try self.send(open) else { throw Refused() }
        let opened = UploadName(bucket: self.drive, id: upload.id)
        try self.send(RecordChunkIDs(ChunkIDs(FingerprintTests.hash), page: 0, of: opened))
        return upload
    }
}
