import Catalog
import Primitives
import TestSupport
import Testing

/// Batches of changes, on a drive with the files `a`, `b` and `c`.
@Suite struct ChangeItemsTests {
    static let sample = ChangeItems(
        [
            .createFolder(CreateFolder(path("batch"), in: ada.drive, by: ada)),
            .copy(CopyFile(path("c"), to: path("batch/c"), in: ada.drive, by: ada)),
            .move(MoveItem(path("batch/c"), to: path("batch/d"), in: ada.drive, by: ada)),
            .delete(DeleteItem(path("batch"), in: ada.drive, by: ada)),
        ], in: ada.drive)

    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        try self.world.create("a", "b", "c")
    }

    /// Applies changes, and returns each one's refusal, or `nil` for them all after a rollback.
    private func refusals(_ changes: [ChangeItems.Change]) throws -> [DriveRefusal?]? {
        let outcome = try self.world.send(ChangeItems(changes, in: ada.drive))
        try DriveChecker(ada.drive, in: self.world.group).checkSums()
        guard case .itemsChanged(let outcomes) = outcome else { return nil }
        return outcomes.map { if case .driveRefused(let refusal) = $0 { refusal } else { nil } }
    }

    private func names() throws -> [String] {
        try self.world.children(.root).map(\.name.description)
    }

    @Test func `each change sees the earlier ones`() throws {
        try expectEqual(self.refusals(Self.sample.changes), [nil, nil, nil, nil])
        try expectEqual(self.names(), ["a", "b", "c"])
    }

    @Test func `a file that has changed stays, and the others are deleted and audited`() throws {
        let subject = Subject(ada, origin: RequestOrigin(address: "10.0.0.1", label: "laptop"))
        let files = try self.world.children(.root)
        try self.world.change(self.world.put(path("b"), size: 4))
        let deletions = files.map { file -> ChangeItems.Change in
            .delete(
                DeleteItem(
                    ItemPath(from: file.number), in: ada.drive, by: subject,
                    precondition: .change(file.change)))
        }
        try expectEqual(self.refusals(deletions), [nil, .changed, nil])
        try expectEqual(self.names(), ["b"])
        let log = unwrap(try self.world.query(AuditQuery(of: ada.drive, for: ada)).found)
        expectEqual(log.items.map(\.name).sorted(), ["a", "c"])
    }

    @Test func `a change has only its own subject's rights, and only in the batch's drive`() throws
    {
        let (bob, viewer) = (user("bob"), Subject(ada, scope: AccessScope(.viewer)))
        let changes: [ChangeItems.Change] = [
            .delete(self.world.delete(path("a"))),
            .delete(DeleteItem(path("b"), in: ada.drive, by: bob)),
            .delete(DeleteItem(path("b"), in: ada.drive, by: viewer)),
            .delete(DeleteItem(path("b"), in: bob.drive, by: bob)),
        ]
        try expectEqual(self.refusals(changes), [nil, .noSuchItem, .forbidden, .noSuchDrive])
        try expectEqual(self.names(), ["b", "c"])
    }

    @Test func `what a change writes is marked by its own subject's job`() throws {
        var job = Subject(ada)
        job.job = 7
        let changes: [ChangeItems.Change] = [
            .createFolder(CreateFolder(path("x"), in: ada.drive, by: job)),
            .createFolder(CreateFolder(path("y"), in: ada.drive, by: ada)),
        ]
        try expectEqual(self.refusals(changes), [nil, nil])
        try expectEqual(self.world.children(.root).suffix(2).map { $0.job != nil }, [true, false])
    }

    @Test func `a lock in the middle rolls the whole batch back`() throws {
        let lock = LockItem.Request.new(DriveSamples.lockToken, Lock.Options())
        try self.world.send(LockItem(lock, on: path("b"), in: ada.drive, by: ada, seconds: 60))
        let changes = ["a", "b", "c"].map { ChangeItems.Change.delete(self.world.delete(path($0))) }
        try expectEqual(
            self.world.send(ChangeItems(changes, in: ada.drive)), .driveRefused(.locked))
        try expectEqual(self.names(), ["a", "b", "c"])
    }

    @Test func `a batch stores files, their old versions, and a folder's properties`() throws {
        try self.world.change(self.world.put(path("a"), size: 4))
        let query = FileVersionsQuery(of: path("a"), in: ada.drive, for: ada, includesReaders: true)
        var old = self.world.put(path("d/x"))
        old.imported = ImportedVersion(unwrap(try self.world.query(query).found)[0], rank: 0)
        let flag = FileDetails(isOwnerOnly: true)
        let changes: [ChangeItems.Change] = [
            .put(self.world.put(path("d/x"), size: 4, createsParents: true, if: .absent)),
            .put(self.world.put(path("b"), if: .absent)), .put(old), .put(old),
            .setMetadata(
                SetFileMetadata(
                    path("d"), in: ada.drive, by: ada, details: flag, acceptsFolder: true)),
            .setProperties(SetProperties([7], of: path("d"), in: ada.drive, by: ada)),
        ]
        try expectEqual(self.refusals(changes), [nil, .changed, nil, .nameTaken, nil, nil])
        let versions = FileVersionsQuery(of: path("d/x"), in: ada.drive, for: ada)
        try expectEqual(self.world.query(versions).found?.items.map(\.file.head.size), [3])
        let folder = unwrap(try self.world.item(path("d")))
        expectTrue(folder.isOwnerOnly && folder.properties == [7])
    }

    @Test func `each move may compare as many readers as it could alone, and the batch ends early`()
        throws
    {
        try self.world.create("crowd/x")
        let grants = (0..<300).map {
            SetGrant(.viewer, to: user("user\($0)"), on: path("crowd"), in: ada.drive, by: ada)
        }
        _ = try self.world.group.apply(grants.map { self.world.group.command($0) })
        // Each compares 300 names, so the 66th passes the 20,000 steps of one command.
        let moves = try (0..<70).map { index -> ChangeItems.Change in
            try self.world.create("\(index)/x")
            return .move(
                MoveItem(
                    path("\(index)/x"), to: path("crowd/\(index)"), in: ada.drive, by: ada,
                    readers: .same))
        }
        try expectEqual(self.refusals(moves), Array(repeating: .readersAdded, count: 66))
    }

    @Test func `only a batch of deletions is accepted on a full disk`() {
        expectTrue(Self.sample.grows)
        expectTrue(!ChangeItems([.delete(self.world.delete(path("a")))], in: ada.drive).grows)
    }
}
