import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// Starts, lists and resumes jobs: folder copies, moves between drives, and rewinds. They can
/// outlive their request and their edge, and act under a `JobCredential`.
///
/// Methods throw a `DriveRefusal` if the drive rejects the operation, and an `AccessError` if the
/// cluster fails it.
package struct DriveJobs: Sendable {
    /// The number of selected items that are looked up in one call.
    private static let itemsPerLookup = 100

    /// Bound to the authorization of the request that starts or lists jobs.
    private let drives: DriveAccess
    private let subject: Subject
    private let loop: any EventLoop

    package init(_ drives: DriveAccess, for subject: Subject, on loop: any EventLoop) {
        self.drives = drives
        self.subject = subject
        self.loop = loop
    }

    private var signIn: DriveJob.SignIn? {
        guard case .request(let authorization) = self.drives.authority else { return nil }
        return authorization.limits.signIn
    }

    /// Starts a copy or move in the background. Returns once the job is recorded.
    package func start(
        _ source: LocatedItem, in drive: BucketName, to target: ItemPath,
        in targetDrive: BucketName, isMove: Bool, createsParents: Bool = false
    ) async throws -> DriveJob {
        try await self.run(
            try await self.prepare(
                source, in: drive, to: target, in: targetDrive, isMove: isMove,
                createsParents: createsParents))
    }

    /// Starts to copy or move items of one drive into a folder, as one job. Returns once that is
    /// recorded. The cluster must have `ClusterVersion.release04`.
    ///
    /// - Parameter selection: Between 1 and `CatalogLimits.itemsPerSelection` different items.
    package func start(
        _ selection: [ItemNumber], in drive: BucketName, into target: DriveItem, isMove: Bool
    ) async throws -> DriveJob {
        let folder = try await self.drives.drive(target.drive, for: self.subject)
            .find(ItemPath(from: target.number)).located
        var (first, items, bytes) = (Item?.none, UInt64(0), UInt64(0))
        // Of two items with one name, the second would take the first's copy for its own.
        var names = Set<[UInt8]>()
        for batch in selection.batches(of: Self.itemsPerLookup) {
            let queries = batch.map { ItemQuery(ItemPath(from: $0), in: drive, for: self.subject) }
            for found in await self.drives.query(all: queries, deadline: self.drives.stepDeadline) {
                let source = try found.get().located
                guard source.isPresent else { throw DriveRefusal.noSuchItem }
                try Self.check(folder, takes: source.item, isSameDrive: drive == target.drive)
                guard names.insert(source.item.name.key).inserted else {
                    throw DriveRefusal.nameTaken
                }
                first = first ?? source.item
                items &+= source.item.treeCount
                bytes &+= source.item.bytes
            }
        }
        guard let first else { throw DriveRefusal.noSuchItem }
        var job = try await self.job(
            first, in: drive, to: target, named: first.name, isMove: isMove, totals: (items, bytes))
        (job.selectedCount, job.remaining) = (UInt32(selection.count), selection)
        return try await self.run(job)
    }

    /// Runs a copy or move to completion, and returns the new item. That of a folder is first
    /// recorded as a job, so that another edge can resume it.
    func finish(_ copy: DriveAccess.Copy, of source: LocatedItem) async throws -> LocatedItem {
        let job = try await self.prepare(
            source, in: copy.sourceDrive, to: copy.target, in: copy.targetDrive,
            isMove: copy.isMove, createsParents: copy.createsParents)
        // A file is copied atomically. Another edge wouldn't know the scope of a session or link.
        // Such work has no record, and ends with its request's credential.
        let isRecorded = source.item.isFolder && self.subject.scope == nil
        let record = JobRecord(
            job, self.drives.asSystem, isRecorded ? .whileAwaited : .never, on: self.loop)
        _ = try await record.write()
        let drives = isRecorded ? self.drives(for: record).drives : self.drives
        let run = CopyJob(record, drives, for: self.subject, on: self.loop)
        let result = try await run.finish().get()
        return try await self.drives.drive(copy.targetDrive, for: run.current())
            .find(ItemPath(from: result)).located
    }

    private func prepare(
        _ source: LocatedItem, in drive: BucketName, to target: ItemPath,
        in targetDrive: BucketName, isMove: Bool, createsParents: Bool
    ) async throws -> DriveJob {
        guard let name = target.names.last else { throw DriveRefusal.nameTaken }
        if isMove {
            try await self.drives.drive(drive, for: self.subject).checkRemoval(of: source.item)
        }
        let above = ItemPath(from: target.start, target.names.dropLast())
        let destination = self.drives.drive(targetDrive, for: self.subject)
        let folder =
            createsParents && !above.names.isEmpty
            ? try await destination.createFolder(above, createsParents: true)
            : try await destination.find(above).located
        try Self.check(folder, takes: source.item, isSameDrive: drive == targetDrive)
        do {
            _ = try await self.drives.asSystem.drive(targetDrive, for: self.subject).find(target)
            throw DriveRefusal.nameTaken
        } catch DriveRefusal.noSuchItem {
            // The name is free.
        }
        let job = try await self.job(
            source.item, in: drive, to: DriveItem(folder.item.number, in: targetDrive), named: name,
            isMove: isMove, totals: (source.item.treeCount, source.item.bytes))
        if drive != targetDrive {
            self.drives.reads.noteCopy(
                of: [source.item], in: drive, by: self.subject, on: self.loop)
        }
        return job
    }

    private static func check(_ folder: LocatedItem, takes item: Item, isSameDrive: Bool) throws {
        guard folder.item.isFolder else { throw DriveRefusal.wrongKind }
        guard folder.role >= .editor else { throw DriveRefusal.forbidden }
        let path = [folder.top, folder.item.number] + folder.folders.map(\.number)
        if isSameDrive, path.contains(item.number) { throw DriveRefusal.insideItself }
    }

    /// Creates a job, provided that the request is still authorized.
    private func job(
        _ source: Item, in drive: BucketName, to target: DriveItem, named name: ItemName,
        isMove: Bool, totals: (items: UInt64, bytes: UInt64)
    ) async throws -> DriveJob {
        let (metadata, deadline) = (self.drives.objects.metadata, self.drives.stepDeadline)
        var job = DriveJob(
            self.drives.environment.randomNumber(), of: self.subject.user,
            started: self.drives.clusterTime, source: DriveItem(source.number, in: drive),
            sourceChange: source.change, target: target, name: name, isMove: isMove,
            totalItems: totals.items, totalBytes: totals.bytes)
        if try await metadata.cluster.hasReached(.release04, by: deadline) {
            (job.isMarked, job.signIn) = (true, self.signIn)
        }
        try await metadata.authorizeJob(deadline: deadline)
        return job
    }

    /// Starts a rewind in the background. Returns once the job is recorded.
    ///
    /// - Throws: `DriveRefusal.rewindInProgress` if the user has a different rewind running.
    package func start(
        _ rewind: FolderRewind.Preview, in drive: BucketName
    ) async throws -> DriveJob {
        let item = rewind.folder.item
        let folder = DriveItem(item.number, in: drive)
        for job in try await self.jobs() where job.state == .running {
            guard let running = job.rewind else { continue }
            // A client that repeats its request must get the first one's undo time.
            if job.source == folder, running.time == rewind.times.time { return job }
            throw DriveRefusal.rewindInProgress
        }
        var job = try await self.job(
            item, in: drive, to: folder,
            named: item.number == .root ? ItemName(drive.text) ?? item.name : item.name,
            isMove: false, totals: (UInt64(rewind.plan.rounds.joined().count), 0))
        job.rewind = rewind.times
        return try await self.run(job, plan: rewind.plan)
    }

    /// Tells a job to end, which it does within a second. The cluster must have
    /// `ClusterVersion.release04`.
    package func cancel(_ job: DriveJob) async throws {
        _ = try await self.drives.submit(
            CancelJob(job.id, of: self.subject.user), deadline: self.drives.stepDeadline)
    }

    /// Returns the user's jobs as last recorded, and resumes those whose edge has stopped updating
    /// them.
    package func jobs() async throws -> [DriveJob] {
        var jobs = try await self.drives.query(
            JobsQuery(of: self.subject.user), deadline: self.drives.stepDeadline)
        for place in jobs.indices where jobs[place].state == .running {
            let silence = self.drives.clusterTime - jobs[place].updated
            guard silence > ResumeJobsMessage.stallTimeout else { continue }
            do {
                jobs[place] = try await self.run(jobs[place], isResumed: true)
            } catch {
                // Another edge was faster, or the next call tries again.
                continue
            }
        }
        return jobs
    }

    /// Resumes the stalled jobs of the user named in a message from their group's leader.
    package static func resume(
        _ message: [UInt8], _ drives: DriveAccess, on loop: any EventLoop
    ) async {
        guard let user = (try? ResumeJobsMessage(decoding: message))?.user else { return }
        TenantContext.current.identify(as: .user(user.text))
        do {
            let teams = try await drives.query(UserQuery(user), deadline: drives.stepDeadline).teams
            let subject = Subject(
                user, teams: teams, origin: RequestOrigin(address: "", label: "copy"))
            _ = try await DriveJobs(drives, for: subject, on: loop).jobs()
        } catch {
            // The leader will soon notify another edge.
        }
    }

    /// Records the job, and runs it in the background.
    private func run(
        _ job: DriveJob, plan: RewindPlan? = nil, isResumed: Bool = false
    ) async throws -> DriveJob {
        let record = JobRecord(
            job, self.drives.asSystem, .always, isResumed: isResumed, on: self.loop)
        guard try await record.write() else {
            throw AccessError.unavailable("another edge has taken over the job")
        }
        let (begun, (drives, authorization)) = (record.job, self.drives(for: record))
        self.loop.spawn(for: .current.detached) {
            // The credential may have ended while no edge ran the job. A denial is final, and ends
            // the job at its first command. Without an answer, that command asks again.
            if isResumed { try? await authorization.recheck(by: drives.stepDeadline) }
            guard let time = job.rewind?.time else {
                _ = await CopyJob(record, drives, for: self.subject, on: self.loop).finish()
                return
            }
            let rewind = FolderRewind(job.source, drives, for: self.subject)
            await record.end(as: await rewind.run(plan, to: time, record))
        }
        return begun
    }

    /// Returns the services that work for as long as a job's credential does.
    private func drives(for record: JobRecord) -> (drives: DriveAccess, by: Authorization) {
        let (job, system) = (record.job, self.drives.asSystem)
        let signIn = record.isResumed ? job.signIn : self.signIn
        let authorization = JobCredential(drives: system, job: job, epoch: signIn?.epoch)
            .authorization(on: self.loop)
        return (DriveAccess(system, authorization: authorization), authorization)
    }

    /// Tells the user why a job has failed, without a final period.
    static func reason(_ error: any Error) -> String {
        let lost = "An item was deleted in the meantime, or you no longer have access to it"
        if let denial = error as? Denial {
            return switch denial.rule {
            case .quarantined(let verdict): verdict.explanation
            case .ended(_, _, .passwordChanged): "The password was changed"
            case .userInactive: "The account was disabled"
            case .failed(let reason): reason
            case _: lost
            }
        }
        return switch error as? DriveRefusal {
        case .noSuchItem, .noSuchDrive, .forbidden: lost
        case .quotaExceeded, .trashFull: "The drive is full"
        case .changed: "The item changed while it was being copied"
        case let refusal?: refusal.description
        case nil: "The operation failed: \(error)"
        }
    }
}

extension Item {
    /// The number of items that a copy of this one has.
    var treeCount: UInt64 { (self.sums.map { $0.files + $0.folders } ?? 0) + 1 }
}
