import Catalog
import CatalogSupport
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// Attempts to store rows that nobody pays for in `ada`'s drive of 512 KiB, where `bob` edits `in`.
@Suite struct RowPayerTests {
    enum Sender: CaseIterable { case owner, guest, uploader }

    private static let quotaBytes: UInt64 = 512 << 10
    private static let origin = RequestOrigin(address: "10.0.0.1", label: "")

    private let world: DriveWorld
    private let folder: ItemNumber
    private let bob = user("bob")

    init() throws {
        self.world = try DriveWorld(quotaBytes: Self.quotaBytes)
        self.folder = try self.world.change(self.world.makeFolder(path("in"))).item.number
        try self.world.change(
            SetGrant(.editor, to: self.bob, on: path("in"), in: ada.drive, by: ada))
    }

    private var row: Drive { get throws { unwrap(try self.world.group.drive(ada.drive)) } }

    private func subject(_ sender: Sender) -> Subject {
        var subject = Subject(sender == .guest ? self.bob : ada, origin: Self.origin)
        if sender == .uploader {
            subject.scope = AccessScope(.uploader, on: DriveItem(self.folder, in: ada.drive))
        }
        return subject
    }

    private func expectAllPaid(sentParts: Int = 0) throws {
        try expectEqual(PayerChecker(self.world, sentParts: sentParts).excesses, [])
        try DriveChecker(ada.drive, in: self.world.group).checkSums()
    }

    /// Returns `nil` if the quota refuses the upload.
    @discardableResult
    private func open(_ plan: FileUpload.Plan, _ text: String, by sender: Sender = .owner) throws
        -> FileUpload?
    {
        let open = OpenFileUpload(
            plan, to: path(text, from: self.folder), in: ada.drive, by: self.subject(sender),
            createsParents: true)
        switch try self.world.send(open) {
        case .fileUploadOpened(let upload): return upload
        case .driveRefused(let refusal):
            expectEqual(refusal, .quotaExceeded)
            return nil
        }
    }

    private func announced(parts: UInt64, of partBytes: UInt64 = 1) -> FileUpload.Plan {
        var plan = FileUpload.Plan(sizeBytes: parts * partBytes, partBytes: partBytes)
        plan.namesParts = true
        plan.resumeKey = FingerprintTests.hash
        plan.details.fingerprint = DeclaredFingerprint(FingerprintTests.hash, by: ada)
        return plan
    }

    private func recordPartIDs(of upload: FileUpload) throws {
        for page in ChunkIDs.pages(of: upload) {
            let left = upload.plan.partCount - Int(page) * ChunkIDs.partsPerPage
            let ids = ChunkIDs(Array(repeating: 1, count: 32 * min(left, ChunkIDs.partsPerPage)))
            try self.world.send(RecordChunkIDs(ids, page: page, of: self.name(of: upload)))
        }
    }

    private func name(of upload: FileUpload) -> UploadName {
        UploadName(bucket: ada.drive, id: upload.id)
    }

    private func send(_ number: Int, of upload: FileUpload) throws {
        let size = upload.plan.partBytes
        let content = ObjectContent(
            .chunks([chunk(UInt64(number), length: UInt32(size))]), placedBy: LayoutVersion(1),
            sealedFor: self.world.sealedFor, oldestSealed: neverStale)
        let put = PutPart(
            upload: self.name(of: upload), number: unwrap(PartNumber(number)), size: size,
            etag: tag("p"), source: .content(content))
        guard case .partStored = try self.world.send(put) else { throw DriveWorld.Refused() }
    }

    @discardableResult
    private func finish(
        _ upload: FileUpload, sharing base: Item? = nil, by sender: Sender = .owner
    ) throws -> Item {
        let numbers = 1...upload.plan.partCount
        for number in numbers { try self.send(number, of: upload) }
        var complete = CompleteFileUpload(
            upload.id, UploadTests.table(numbers.map { ($0, upload.plan.partBytes) }),
            revision: UInt64(numbers.count), etag: tag("x"), contentHash: nil, in: ada.drive,
            by: self.subject(sender))
        complete.shared = base?.file.map { .init($0.head.size, of: $0.head.version) }
        return try self.world.change(complete).item
    }

    // MARK: Declarations

    @Test func `only email claims and approvals of sign-ins have no bound but a rate`() {
        func isRate(_ payer: RowPayer) -> Bool {
            if case .anyOf(let payers) = payer { return payers.contains(where: isRate) }
            return if case .rateLimit = payer { true } else { false }
        }
        expectEqual(RowSchema.kinds.filter { isRate($0.payer) }.map(\.byte), [0x83, 0x73])
    }

    // MARK: Uploads

    @Test(arguments: Sender.allCases)
    func `the hashes of announced parts count against the quota`(sender: Sender) throws {
        let uploads = try (0..<5).compactMap {
            try self.open(self.announced(parts: 10_000), "\($0)", by: sender)
        }
        for upload in uploads {
            try self.recordPartIDs(of: upload)
            try self.send(1, of: upload)
        }
        expectEqual(uploads.count, 1)
        try self.expectAllPaid()
        for upload in uploads { try self.world.send(AbortUpload(upload: self.name(of: upload))) }
        try expectEqual(self.row.reservedBytes, 0)
    }

    @Test func `an upload that names its parts only when it is resumed pays for them`() throws {
        var plan = self.announced(parts: 10_000)
        plan.details.fingerprint = nil
        let first = try #require(try self.open(plan, "a"))
        let resumed = try #require(try self.open(self.announced(parts: 10_000), "a"))
        expectEqual(resumed.id, first.id)
        try self.recordPartIDs(of: resumed)
        try self.expectAllPaid()
    }

    @Test(arguments: [Sender.owner, .guest])
    func `announced files can fill the quota exactly`(sender: Sender) throws {
        let plan = self.announced(parts: 64, of: Self.quotaBytes / 64)
        try self.finish(#require(try self.open(plan, "full", by: sender)), by: sender)
        var empty = self.announced(parts: 0)
        empty.resumeKey = nil
        #expect(try self.open(empty, "empty", by: sender) != nil)
    }

    private let longPath = String(repeating: String(repeating: "x", count: 255) + "/", count: 40)

    @Test func `the folders that an uploader has yet to create count against the quota`() throws {
        let plan = FileUpload.Plan(sizeBytes: 1, partBytes: 1)
        for _ in 0..<10 { try self.open(plan, self.longPath + "a", by: .uploader) }
        try self.expectAllPaid()
    }

    @Test(.ci) func `a finished upload keeps no path`() throws {
        let plan = FileUpload.Plan(sizeBytes: 1, partBytes: 1)
        for number in 0..<32 {
            let upload = try self.open(plan, self.longPath + "\(number)", by: .uploader)
            try self.finish(#require(upload), by: .uploader)
        }
        try self.expectAllPaid()
    }

    @Test(arguments: Sender.allCases)
    func `an upload that is aborted before its first part leaves nothing`(sender: Sender) throws {
        for _ in 0..<5 {
            let upload = try self.open(.init(sizeBytes: 1, partBytes: 1), "a", by: sender)
            try self.world.send(AbortUpload(upload: self.name(of: #require(upload))))
        }
        try self.expectAllPaid()
    }

    @Test func `a version that shares all its chunks pays for its parts`() throws {
        var file: Item?
        for _ in 0..<8 {
            let upload = try self.open(.init(sizeBytes: 16 << 12, partBytes: 1 << 12), "a")
            file = try self.finish(#require(upload), sharing: file)
        }
        try self.expectAllPaid()
    }

    @Test func `in a bucket with a quota, an upload's result ends with its object`() throws {
        let group = self.world.group
        try group.own([photos.slot])
        try group.send(create(photos, owner: ada.owner))
        let sealedFor = try group.version(of: photos)
        try group.send(
            SetBucketLimit(Self.quotaBytes, of: photos, ownedBy: ada.owner, maxItems: 1_000))
        var names: [UploadName] = []
        for _ in 0..<8 {
            let open = OpenUpload(bucket: photos, key: key("a"), sealedFor: sealedFor)
            guard case .uploadOpened(let id) = try self.world.send(open) else {
                throw DriveWorld.Refused()
            }
            let name = UploadName(bucket: photos, id: id)
            let content = ObjectContent(
                .chunks([chunk(1)]), placedBy: LayoutVersion(1), sealedFor: sealedFor,
                oldestSealed: neverStale)
            try self.world.send(
                PutPart(
                    upload: name, number: .min, size: 100, etag: tag("p"), source: .content(content)
                ))
            try self.world.send(
                CompleteUpload(
                    upload: name, key: key("a"), revision: 1, parts: UploadTests.table([(1, 100)]),
                    etag: tag("x")))
            names.append(name)
        }
        try expectEqual(names.filter { try group.view.completedUpload($0) != nil }, [names[7]])
        try self.expectAllPaid(sentParts: 8)
    }

    // MARK: Locks

    @Test func `taking and releasing locks pays for the history that it adds`() throws {
        let token = LockToken(random: Array(0..<16))
        let (place, guest) = (ItemPath(from: self.folder), self.subject(.guest))
        for _ in 0..<10 {
            let lock = LockItem(
                .new(token, Lock.Options()), on: place, in: ada.drive, by: guest, seconds: 1)
            guard case .lockGranted = try self.world.send(lock) else { throw DriveWorld.Refused() }
            self.world.group.pass(.seconds(2))
            try self.world.expireRows()
        }
        try self.expectAllPaid()
    }

    // MARK: What is never refused

    /// Repeats a command until it is refused for this reason.
    private func exhaust(_ reason: DriveRefusal, _ command: (Int) -> some ItemCommand) throws {
        let group = self.world.group
        for batch in 0..<100 {
            let commands = (0..<100).map { group.command(command(100 * batch + $0)) }
            let last = try group.apply(commands).results.last?.read(as: DriveOutcome.self)
            if last == .driveRefused(reason) { return }
        }
        Issue.record("never refused as \(reason)")
    }

    private func floodAuditLog(with action: AuditAction, count: Int) throws {
        let entry = AuditEntry(
            action, by: ada, from: Self.origin, at: self.world.group.time, name: "")
        for _ in 0..<count / 1_000 {
            try self.world.send(RecordAudit(Array(repeating: entry, count: 1_000), in: ada.drive))
        }
    }

    @Test(.full) func `signing in, deleting and revoking succeed when every budget is used up`()
        throws
    {
        let (world, owner, link) = (self.world, self.subject(.owner), UsersTests.token(250))
        try world.change(CreateShareLink(link, to: path("in"), in: ada.drive, by: owner))
        try world.change(world.put(path("old"), size: Self.quotaBytes))
        try world.change(world.delete(path("old")))
        let file = try world.change(world.put(path("full"), size: Self.quotaBytes)).item
        let upload = try #require(try self.open(.init(sizeBytes: 0, partBytes: 1), "a"))
        let heavy = OpenUpload(
            bucket: ada.drive, key: key("a"), sealedFor: world.sealedFor,
            attributes: ObjectAttributes(contentType: String(repeating: "a", count: 7 << 10)))
        #expect(try (0..<200).contains { _ in try world.send(heavy) == .tooManyFiles })
        try self.exhaust(.tooManyFiles) { world.makeFolder(path("\($0)")) }
        try self.exhaust(.changeQuotaExceeded) { _ in
            SetProperties([1], of: ItemPath(), in: ada.drive, by: ada)
        }
        try self.floodAuditLog(with: .signedIn, count: 21_000)

        for number in 0...CatalogLimits.sessionsPerUser {
            var signIn = CreateUserSession(
                user: ada, token: UsersTests.token(UInt8(number)), label: "", lifetimeSeconds: 60,
                password: UsersTests.password.sha256)
            signIn.options.origin = Self.origin
            try expectEqual(world.send(signIn), .signedIn)
        }
        try world.send(DeleteShareLink(link, in: ada.drive, by: owner))
        try expectNil(world.query(ShareLinkQuery(link, in: ada.slot)).found)
        try world.change(SetGrant(nil, to: self.bob, on: path("in"), in: ada.drive, by: owner))
        try expectEqual(world.send(AbortUpload(upload: self.name(of: upload))), .uploadAborted)
        for text in ["full", "in"] {
            try world.change(DeleteItem(path(text), in: ada.drive, by: owner))
        }
        try world.change(PurgeItem(file.number, in: ada.drive, by: owner))
        try expectEqual(world.send(EmptyTrash(of: ada.drive, by: owner)), .trashEmptied)
        try self.expectAllPaid()
    }

    @Test(.ci) func `failed sign-ins, unanswered shares and visitors leave the owner their quota`()
        throws
    {
        let (world, eve) = (self.world, user("eve"))
        let before = try self.row
        let other = try DriveWorld(owner: eve)
        for number in 0..<20 {
            try other.change(other.makeFolder(path("\(number)")))
            try other.change(
                SetGrant(.viewer, to: ada, on: path("\(number)"), in: eve.drive, by: eve))
        }
        for notice in try other.group.view.shareNotices(limit: 20) {
            try expectEqual(world.send(RecordShare(notice)), .shareRecorded)
        }
        try expectEqual(self.row, before)

        try self.floodAuditLog(with: .signInFailed, count: 21_000)
        // A visitor can't declare a fingerprint, so the hashes of their parts aren't stored.
        var plan = self.announced(parts: 10_000, of: 8)
        plan.details.fingerprint = nil
        for number in 0..<10 { #expect(try self.open(plan, "\(number)", by: .uploader) != nil) }
        try world.change(world.put(path("all"), size: Self.quotaBytes))
        // More than a day's ration, so these need the half of the budget that strangers leave.
        for number in 0..<201 {
            try world.change(
                SetGrant(
                    number.isMultiple(of: 2) ? .viewer : .editor, to: eve, on: path("in"),
                    in: ada.drive, by: self.subject(.owner)))
        }
    }
}
