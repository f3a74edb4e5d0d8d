import Catalog
import Primitives
import TestSupport
import Testing
import Wire

extension DriveSamples {
    static func job(of user: UserName, _ id: UInt64) -> DriveJob {
        var job = DriveJob(
            id, of: user, started: Timestamp(milliseconds: 0),
            source: DriveItem(.root, in: user.drive), sourceChange: self.revision,
            target: DriveItem(ItemNumber(rawValue: 5), in: user.drive), name: name("copy"),
            isMove: true, totalItems: 7, totalBytes: 9)
        job.items = 3
        return job
    }
}

@Suite struct RecordJobTests {
    @Test func `a job's first record has the log's time, even if the edge's clock is ahead`() throws
    {
        let world = try DriveWorld()
        let ahead = world.group.time + .seconds(3_600)
        try world.send(RecordJob(DriveSamples.job(of: ada, 1).recorded(at: ahead), known: ahead))
        try expectEqual(world.query(JobsQuery(of: ada)).found?.map(\.updated), [world.group.time])
    }

    /// Samples of the fields that jobs have added to older formats.
    static func extendedSamples() throws -> [[UInt8]] {
        let world = try DriveWorld()
        var job = DriveSamples.job(of: ada, 5)
        (job.isMarked, job.selectedCount, job.remaining) = (true, 2, [.root])
        job.signIn = DriveJob.SignIn(session: UsersTests.token(1), epoch: 1)
        try world.send(RecordJob(job, known: job.updated))
        let stopped = unwrap(try world.query(JobsQuery(of: ada, id: 5)).found?.first)
        let marked = try world.change(Self.create("f", in: world, by: Subject(ada, job: 5))).item
        let delete = DeleteItem(path("f"), in: world.drive, by: ada, isMoved: true)
        return [
            stopped.encoded, marked.encoded,
            AnyCommand(delete).encoded, AnyQuery(JobsQuery(of: ada, id: 5)).encoded,
            AnyCommand(RevokeUserSession(UsersTests.token(1), of: ada, endsJobs: true)).encoded,
        ]
    }

    private static func create(_ name: String, in world: DriveWorld, by subject: Subject)
        -> CreateFolder
    {
        CreateFolder(path(name), in: world.drive, by: subject, createsParents: true)
    }

    @Test func `only running jobs count against the limit`() throws {
        let world = try DriveWorld()
        func record(_ id: Int, isRunning: Bool) throws -> RecordJob.Outcome {
            var job = DriveSamples.job(of: ada, UInt64(id))
            job.state = isRunning ? .running : .finished(result: .root)
            return try world.send(RecordJob(job, known: job.updated))
        }
        for id in 0..<2 * CatalogLimits.jobsPerUser {
            #expect(try record(id, isRunning: id >= CatalogLimits.jobsPerUser) != .limitReached)
        }
        try expectEqual(record(1_000, isRunning: true), .limitReached)
    }

    @Test func `a job's edge can't overwrite its cancellation`() throws {
        let (world, job) = (try DriveWorld(), DriveSamples.job(of: ada, 1))
        try world.send(RecordJob(job, known: job.updated))
        let known = unwrap(try world.query(JobsQuery(of: ada)).found?.first).updated
        try world.send(CancelJob(1, of: ada))
        #expect(try world.send(RecordJob(job, known: known)) != .jobTakenOver)
        try expectEqual(world.query(JobsQuery(of: ada)).found?.map(\.stop), [.canceled])
    }

    @Test func `a job whose session is gone before its first record is told to end`() throws {
        let world = try DriveWorld()
        var job = DriveSamples.job(of: ada, 1)
        job.signIn = DriveJob.SignIn(session: UsersTests.token(1), epoch: 0)
        try world.send(RecordJob(job, known: job.updated))
        try expectEqual(world.query(JobsQuery(of: ada)).found?.map(\.stop), [.sessionRevoked])
    }

    @Test(arguments: ["nothing", "add", "delete", "rename", "move in", "replace", "other job"])
    func `a copy is removed only if nobody else has changed it`(change: String) throws {
        let (world, job) = (try DriveWorld(), Subject(user("bob"), job: 5))
        try world.change(world.makeFolder(path("own")))
        try world.change(SetGrant(.editor, to: job.user, on: path(""), in: world.drive, by: ada))
        try world.change(Self.create("copy/a/b", in: world, by: job))
        switch change {
        case "add": try world.change(world.put(path("copy/a/b/note")))
        case "delete": try world.change(world.delete(path("copy/a/b")))
        case "rename": try world.change(world.move(path("copy/a"), to: path("copy/c")))
        case "move in": try world.change(world.move(path("own"), to: path("copy/a/own")))
        case "replace":
            try world.change(world.move(path("copy"), to: path("aside")))
            try world.change(world.move(path("own"), to: path("copy")))
        case "other job":
            try world.change(Self.create("copy/x", in: world, by: Subject(ada, job: 6)))
        default: break
        }
        try world.change(SetGrant(nil, to: job.user, on: path(""), in: world.drive, by: ada))
        let outcome = try world.send(
            RemoveCopy(path("copy"), in: world.drive, by: job, purges: true))
        #expect((outcome == .driveRefused(.changed)) == (change != "nothing"))
        #expect(try (world.item(path("copy")) == nil) == (change == "nothing"))
    }
}
