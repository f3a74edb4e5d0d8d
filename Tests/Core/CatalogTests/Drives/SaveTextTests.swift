import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

extension DriveWorld {
    /// Returns a save over a file's current version. `mark` is each byte of its content hash.
    func textSave(
        _ name: String, _ mark: UInt8, size: UInt64 = 3, stateBytes: UInt64 = 5,
        keeps: Bool = false,
        by subject: Subject? = nil
    ) throws -> SaveText {
        let base = unwrap(try self.item(path(name))).change
        var details = FileDetails()
        (details.contentHash, details.hashState) = (Array(repeating: mark, count: 32), .sound)
        let content = self.file(path(name), size: size).content
        var state = content
        if stateBytes > UInt64(CatalogLimits.inlineBytes) {
            let reference = ChunkReference(
                name: ChunkName(high: 98, low: base.position), plainLength: UInt32(stateBytes),
                sealedLength: UInt32(stateBytes) + 16, holders: chunk(1).holders)
            state = ObjectContent(
                .chunks([reference]), placedBy: LayoutVersion(1), sealedFor: self.sealedFor,
                oldestSealed: neverStale)
        }
        return SaveText(
            NewFile(size: size, etag: tag("s\(mark)"), details: details), content, to: path(name),
            in: self.drive, by: subject ?? Subject(self.owner), base: base,
            id: base.position, state: state, stateBytes: stateBytes, keepsVersion: keeps)
    }
}

@Suite struct SaveTextTests {
    private static let content = ObjectContent(
        .inline(name: ChunkName(high: 9, low: 1), sealed: [1, 2, 3]), placedBy: LayoutVersion(1),
        sealedFor: VersionID(rawValue: 1))
    static let sample = SaveText(
        NewFile(size: 3, etag: tag("s")), Self.content, to: path("a"), in: ada.drive, by: ada,
        base: VersionID(rawValue: 2), id: 7, state: Self.content, stateBytes: 3, keepsVersion: true)
    static let lookup = EditingQuery(path("a"), in: ada.drive, for: ada)
    static let lookupReplaced = ReplacedSaveQuery(
        Array(repeating: 1, count: 32), of: path("a"), in: ada.drive, for: ada)

    private let world: DriveWorld
    private let bob = user("bob")

    init() throws {
        self.world = try DriveWorld(quotaBytes: 1 << 20)
        try self.world.change(self.world.put(path("a"), size: 1))
    }

    private func save(_ mark: UInt8, size: UInt64 = 3, keeps: Bool = false) throws {
        try self.world.change(self.world.textSave("a", mark, size: size, keeps: keeps))
    }

    /// Returns the ETags of the old versions, newest first.
    private func versions() throws -> [String] {
        let query = FileVersionsQuery(of: path("a"), in: ada.drive, for: ada)
        return unwrap(try self.world.query(query).found).map(\.file.head.etag.text)
    }

    private func stateBytes(of name: String = "a", for user: UserName = ada) throws -> UInt64? {
        let query = EditingQuery(path(name), in: ada.drive, for: user)
        return unwrap(try self.world.query(query).found).state?.head.size
    }

    private func spent(_ first: String, _ second: String, _ third: String? = nil) throws -> UInt64 {
        let drive = Mirror(reflecting: unwrap(try self.world.group.drive(ada.drive)))
        let value =
            third.map { drive.descendant(first, second, $0) } ?? drive.descendant(first, second)
        return unwrap(value as? UInt64)
    }

    @Test func `saves keep the version from before, and one every ten minutes`() throws {
        for minute in 0...25 as ClosedRange<UInt8> {
            try self.save(minute)
            self.world.group.pass(.seconds(61))
        }
        try expectEqual(self.versions(), ["s19", "s9", "t1"])
    }

    @Test func `a run under a wrong clock doesn't resume when its date comes`() throws {
        try self.world.jump(days: 1)
        try self.save(1)
        try self.world.jump(days: -1)
        try expectEqual(self.stateBytes(), 5)
        self.world.group.pass(.seconds(86_400))
        try self.world.expireRows()
        try self.save(2)
        try expectEqual(self.world.item(path("a"))?.file?.head.etag.text, "s2")
        try expectEqual(self.versions(), ["s1", "t1"])
    }

    @Test func `an outside write drops the state, and is never replaced`() throws {
        try self.save(1)
        try self.world.change(self.world.put(path("a"), size: 4))
        try expectEqual(self.stateBytes(), nil)
        try expectEqual(self.spent("derived", "editingBytes"), 0)
        try self.save(2)
        try self.save(3)
        try expectEqual(self.versions(), ["t4", "s1", "t1"])
    }

    @Test func `a save without new bytes changes the ETag and the state, but no version`() throws {
        try self.save(1)
        let before = unwrap(try self.world.item(path("a")))
        let after = try self.world.change(self.world.textSave("a", 1, stateBytes: 9, keeps: true))
            .item
        #expect(after.change != before.change && after.file == before.file)
        try expectEqual(self.stateBytes(), 9)
        try expectEqual(self.spent("derived", "editingBytes"), 9 + 4_096)
        try expectEqual(self.versions(), ["t1"])
    }

    @Test(arguments: [(0, true), (1_976, true), (1_977, false)] as [(UInt64, Bool)])
    func `deleting much of the text keeps it`(size: UInt64, isKept: Bool) throws {
        try self.save(1, size: 3_000)
        try self.save(2, size: size)
        try expectEqual(self.versions(), isKept ? ["s1", "t1"] : ["t1"])
    }

    @Test func `a new session keeps the last one's text`() throws {
        try self.save(1)
        try self.save(2, keeps: true)
        try expectEqual(self.versions(), ["s1", "t1"])
    }

    @Test func `a session whose first save has no new bytes keeps the last one's text`() throws {
        try self.save(1)
        try self.save(1, keeps: true)
        try self.save(2)
        try self.save(3)
        try expectEqual(self.versions(), ["s1", "t1"])
    }

    @Test func `of two saves over one version, the second is refused`() throws {
        let late = try self.world.textSave("a", 2)
        try self.world.change(self.world.put(path("a"), size: 4))
        try expectEqual(self.world.send(late), .driveRefused(.changed))
        try expectEqual(self.stateBytes(), nil)
    }

    @Test func `a repeated save gets its own ETag again, also after other writes`() throws {
        let save = try self.world.textSave("a", 1)
        let first = try self.world.change(save).item.change
        try self.save(2)
        let last = try self.world.change(self.world.put(path("a"), size: 4)).item
        try expectEqual(self.world.change(save).item.change, first)
        try expectEqual(self.world.item(path("a")), last)
    }

    @Test func `neither a copy nor a restored version has state`() throws {
        try self.save(1)
        let version = unwrap(try self.world.item(path("a"))?.file).head.version
        try self.world.change(CopyFile(path("a"), to: path("b"), in: ada.drive, by: ada))
        try expectEqual([self.stateBytes(), self.stateBytes(of: "b")], [5, nil])
        try self.save(2, keeps: true)
        try self.world.change(
            CopyFile(path("a"), version: version, to: path("a"), in: ada.drive, by: ada))
        try expectEqual(self.stateBytes(), nil)
    }

    @Test func `a viewer gets no state, can't save, and can't confirm earlier text`() throws {
        for mark in 1...3 as ClosedRange<UInt8> {
            try self.save(mark)
            guard mark == 2 else { continue }
            try self.world.change(
                SetGrant(.viewer, to: self.bob, on: path("a"), in: ada.drive, by: ada))
        }
        let file = ItemPath(from: unwrap(try self.world.item(path("a"))).number)
        let opened = try self.world.query(EditingQuery(file, in: ada.drive, for: self.bob)).found
        #expect(opened != nil && opened?.state == nil && opened?.saveIDs == [])
        let known = try ([1, 2, 3] as [UInt8]).map { mark -> Bool in
            let hash = Array(repeating: mark, count: 32)
            let query = ReplacedSaveQuery(hash, of: file, in: ada.drive, for: self.bob)
            return try self.world.query(query).found != nil
        }
        expectEqual(known, [false, true, false])
        let reader = Subject(ada, scope: AccessScope(.viewer))
        try expectEqual(
            self.world.send(self.world.textSave("a", 4, by: reader)), .driveRefused(.forbidden))
    }

    @Test func `other files' states can't keep a text from being saved`() throws {
        for name in ["b", "c", "d", "e"] {
            try self.world.change(self.world.put(path(name), size: 1))
            try self.world.change(self.world.textSave(name, 1, stateBytes: 4 << 20))
        }
        let full = try self.spent("derived", "editingBytes")
        try self.save(1)
        try expectEqual(self.versions(), ["t1"])
        try expectEqual(self.stateBytes(), nil)
        try expectEqual(self.spent("derived", "editingBytes"), full)
    }

    @Test func `a lock stops saves`() throws {
        try self.world.send(
            LockItem(
                .new(DriveSamples.lockToken, Lock.Options()), on: path("a"), in: ada.drive, by: ada,
                seconds: 60))
        try expectEqual(self.world.send(self.world.textSave("a", 1)), .driveRefused(.locked))
    }

    @Test func `an hour of typing takes a change and an audit entry for each version`() throws {
        let typist = Subject(ada, origin: RequestOrigin(address: "10.0.0.1", label: "Firefox"))
        let changes = try self.spent("changes", "common", "used")
        func budget() throws -> RowBudget {
            let drive = Mirror(reflecting: unwrap(try self.world.group.drive(ada.drive)))
            return unwrap(drive.descendant("changes", "common") as? RowBudget)
        }
        // The budget drains during the hour, so its level alone doesn't count the charges.
        var charged: [Int] = []
        for step in 0..<360 {
            let before = try budget()
            try self.world.change(self.world.textSave("a", UInt8(step % 250), by: typist))
            if try budget() != before { charged.append(step) }
            self.world.group.pass(.seconds(10))
        }
        expectEqual(charged, [0, 60, 120, 180, 240, 300])
        #expect(try self.spent("changes", "common", "used") <= changes + 6)
        let audit = try self.world.query(AuditQuery(of: ada.drive, for: ada)).found
        expectEqual(unwrap(audit).count { $0.action == .changed }, 6)
        let drive = Mirror(reflecting: unwrap(try self.world.group.drive(ada.drive)))
        let streaks = Mirror(reflecting: unwrap(drive.descendant("streaks"))).children
        #expect(
            streaks.allSatisfy { Mirror(reflecting: $0.value).descendant("steps") as? UInt64 == 1 })
        try expectEqual(PayerChecker(self.world).excesses, [])
    }

    @Test func `a save that keeps a version is charged like an upload`() throws {
        let changes = try self.spent("changes", "common", "used")
        for mark in 1...5 as ClosedRange<UInt8> { try self.save(mark, keeps: true) }
        try expectEqual(self.spent("changes", "common", "used"), changes + 5)
    }

    @Test(arguments: [false, true])
    func `state is released when it expires, or with its file`(isPurged: Bool) throws {
        try self.save(1)
        try self.save(2)
        if isPurged {
            let item = try self.world.change(self.world.delete(path("a"))).item
            try self.world.send(PurgeItem(item.number, in: ada.drive, by: ada))
        }
        for _ in 0..<(isPurged ? 0 : 2) {
            self.world.group.pass(.seconds(31 * 86_400))
            try self.world.expireRows()
        }
        try expectEqual(self.spent("derived", "editingBytes"), 0)
    }
}
