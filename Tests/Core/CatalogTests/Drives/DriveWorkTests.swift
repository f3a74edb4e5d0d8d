import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct DriveWorkTests {
    private let world: DriveWorld

    init() throws { self.world = try DriveWorld() }

    @discardableResult
    private func put(_ name: String) throws -> ItemNumber {
        try self.world.change(self.world.put(path(name), createsParents: true)).item.number
    }

    private func report(_ verdict: WorkVerdict, _ tasks: [WorkTask]) throws {
        try self.world.send(ReportWork(tasks.map { WorkAttempt($0, verdict) }, of: self.world.work))
    }

    private func retry(_ verdict: WorkVerdict) throws {
        try self.report(verdict, self.world.tasks())
        #expect(try self.world.tasks().isEmpty)
        self.world.group.pass(.seconds(5_000))
        try self.world.group.open(client)
        try self.world.expireRows()
    }

    /// The pending and blocked files, or nothing without a cursor.
    private func backlog() throws -> [UInt64] {
        try DriveWork.backlogs(limit: 9, in: self.world.group.view)
            .flatMap { [$0.backlog.pending, $0.backlog.blocked] }
    }

    @Test func `other files, and copies of decoded ones, leave no rows`() throws {
        try self.put("a/b.txt")
        try expectEqual(self.backlog(), [])
        try self.put("a.JPG")
        let tasks = try self.world.tasks()
        try expectEqual(self.backlog(), [1, 0])
        try self.world.send(self.world.storeThumbnail(of: path("a.JPG")))
        try self.report(.done, tasks)
        try self.world.change(
            CopyFile(path("a.JPG"), to: path("b.jpg"), in: self.world.drive, by: ada))
        #expect(try self.world.tasks().isEmpty && self.backlog().isEmpty)
    }

    @Test(arguments: [1, 140])
    func `files that change while the cursor reads are all found`(count: Int) throws {
        var files = try (0..<count).map { try self.put("a/b/\($0).jpg") }
        files.append(try self.put("renamed"))
        let first = unwrap(try AdvanceWork.next(of: self.world.work, in: self.world.group.view))
        try self.world.change(self.world.move(path("a/b"), to: path("b")))
        try self.world.change(self.world.move(path("renamed"), to: path("a/renamed.png")))
        for _ in 1...2 { try self.world.group.apply(operation: AnyCommand(first)) }
        try expectEqual(self.world.tasks().map(\.item), files)
        try expectEqual(self.backlog(), [UInt64(files.count), 0])
    }

    @Test func `the cursor descends into a restored folder`() throws {
        let file = try self.put("a/b/c.jpg")
        let tasks = try self.world.tasks()
        let folder = try self.world.change(self.world.delete(path("a"))).item.number
        try self.report(.interrupted, tasks)
        try expectEqual(self.backlog(), [])
        try self.world.change(self.world.move(ItemPath(from: folder), to: path("a")))
        try expectEqual(self.world.tasks().map(\.item), [file])
    }

    @Test func `a drive that is deleted during a pass leaves no rows`() throws {
        try self.put("a.jpg")
        let tasks = try self.world.tasks()
        try self.put("b.jpg")
        try expectEqual(self.world.send(RemoveUser(ada, newOwner: nil)), .userRemoved)
        try self.report(.interrupted, tasks)
        #expect(try self.world.tasks().isEmpty && self.backlog().isEmpty)
    }

    @Test func `the third failure gives a file up, and other problems never do`() throws {
        try self.put("a.mp4")
        for verdict in [WorkVerdict.blocked, .interrupted] {
            for _ in 1...4 { try self.retry(verdict) }
        }
        for _ in 1...3 {
            try expectEqual(self.backlog(), [0, 1])
            try self.retry(.failed)
        }
        let query = ThumbnailQuery(of: path("a.mp4"), in: self.world.drive, for: ada)
        #expect(try self.backlog().isEmpty && self.world.query(query).found == .unsupported)
    }

    @Test func `a report counts once, and not against newer content`() throws {
        let file = try self.put("a.jpg")
        let tasks = try self.world.tasks()
        for _ in 1...3 { try self.report(.failed, tasks) }
        try expectEqual(self.backlog(), [1, 0])
        try self.world.change(self.world.put(path("a.jpg"), size: 4))
        let stale = try self.world.tasks()
        try self.world.change(self.world.put(path("a.jpg"), size: 5))
        try self.report(.impossible, stale)
        try expectEqual(self.world.tasks().map(\.item), [file])
    }
}

extension DriveWorld {
    var work: DriveWork { DriveWork(.thumbnails, in: self.drive) }

    /// Advances the cursor to its end, as the leader would, and returns the ready tasks.
    func tasks(_ kind: WorkKind = .thumbnails) throws -> [WorkTask] {
        let work = DriveWork(kind, in: self.drive)
        while let next = try AdvanceWork.next(of: work, in: self.group.view) {
            let result = try self.group.apply(operation: AnyCommand(next))
            try #require(result == .init(AdvanceWork.Outcome.workRecorded))
        }
        return try work.readyTasks(limit: 1_000, in: self.group.view)
    }

    /// Returns a sample of each command of background work.
    func workSamples() throws -> (advance: AdvanceWork, report: ReportWork) {
        try self.change(self.put(path("a.jpg")))
        let advance = unwrap(try AdvanceWork.next(of: self.work, in: self.group.view))
        let attempts = try self.tasks().map { WorkAttempt($0, .failed) }
        return (advance, ReportWork(attempts, of: self.work))
    }
}
