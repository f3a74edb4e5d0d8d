import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Wire

/// Runs folder copies, moves between drives and rewinds as jobs, which can outlive their request
/// and their edge.
///
/// Methods throw a `DriveRefusal` if the drive rejects the operation, and an `AccessError` if the
/// cluster fails it.
package struct DriveJobs: Sendable {
    /// The number of files that are copied concurrently.
    private static let maxConcurrency = 8

    private let drives: DriveAccess
    /// Like `drives`, but bound to the authorization of the request that starts a job.
    private let authorized: DriveAccess
    private let subject: Subject
    private let live: LiveSubject
    private let loop: any EventLoop

    package init(_ drives: DriveAccess, for subject: Subject, on loop: any EventLoop) {
        // A job outlives its request. It stops when its user is disabled or loses the permission.
        self.drives = drives.asSystem
        self.authorized = drives
        self.subject = subject
        self.live = LiveSubject(subject, drives.asSystem)
        self.loop = loop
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

    /// Runs a copy or move to completion, and returns the new item. That of a folder is first
    /// recorded as a job, so that another edge can resume it.
    func finish(_ copy: DriveAccess.Copy, of source: LocatedItem) async throws -> LocatedItem {
        let job = try await self.prepare(
            source, in: copy.sourceDrive, to: copy.target, in: copy.targetDrive,
            isMove: copy.isMove, createsParents: copy.createsParents)
        let record = JobRecord(job, self.drives, self.policy(for: source), on: self.loop)
        _ = try await record.write()
        let result = try await self.finish(record).get()
        return try await self.drives.drive(copy.targetDrive, for: self.current())
            .find(ItemPath(from: result)).located
    }

    private func policy(for source: LocatedItem) -> JobRecord.Policy {
        // A file is copied atomically. Another edge wouldn't know the scope of a session or link.
        source.item.isFolder && self.subject.scope == nil ? .whileAwaited : .never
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
        let folder =
            createsParents && !above.names.isEmpty
            ? try await self.authorized.drive(targetDrive, for: self.subject)
                .createFolder(above, createsParents: true)
            : try await self.drives.drive(targetDrive, for: self.subject)
                .find(above).located
        guard folder.item.isFolder else { throw DriveRefusal.wrongKind }
        guard folder.role >= .editor else { throw DriveRefusal.forbidden }
        if drive == targetDrive,
            folder.item.number == source.item.number
                || folder.folders.contains(where: { $0.number == source.item.number })
        {
            throw DriveRefusal.insideItself
        }
        do {
            _ = try await self.drives.drive(targetDrive, for: self.subject)
                .find(target)
            throw DriveRefusal.nameTaken
        } catch DriveRefusal.noSuchItem {
            // The name is free.
        }
        try await self.authorize()
        if drive != targetDrive {
            self.drives.reads.noteCopy(of: source.item, in: drive, by: self.subject, on: self.loop)
        }
        let sums = source.item.sums
        return DriveJob(
            self.drives.environment.randomNumber(), of: self.subject.user,
            started: self.drives.clusterTime,
            source: DriveItem(source.item.number, in: drive), sourceChange: source.item.change,
            target: DriveItem(folder.item.number, in: targetDrive), name: name, isMove: isMove,
            totalItems: (sums?.files ?? 0) + (sums?.folders ?? 0) + 1,
            totalBytes: source.item.bytes)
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
        try await self.authorize()
        var job = DriveJob(
            self.drives.environment.randomNumber(), of: self.subject.user,
            started: self.drives.clusterTime,
            source: folder, sourceChange: item.change, target: folder,
            name: item.number == .root ? ItemName(drive.text) ?? item.name : item.name,
            isMove: false, totalItems: UInt64(rewind.plan.rounds.joined().count), totalBytes: 0)
        job.rewind = rewind.times
        return try await self.run(job, plan: rewind.plan)
    }

    private func authorize() async throws {
        try await self.authorized.objects.metadata.authorizeJob(deadline: self.drives.stepDeadline)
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
        let record = JobRecord(job, self.drives, .always, isResumed: isResumed, on: self.loop)
        guard try await record.write() else {
            throw AccessError.unavailable("another edge has taken over the job")
        }
        let begun = record.job
        self.loop.spawn(for: .current.detached) {
            guard let time = job.rewind?.time else { return _ = await self.finish(record) }
            let rewind = FolderRewind(job.source, self.drives, for: self.subject)
            await record.end(await rewind.run(plan, to: time, record))
        }
        return begun
    }

    /// Returns the job's user with their current teams.
    private func current() async throws -> Subject {
        try await self.live.current(deadline: self.drives.stepDeadline)
    }

    private func finish(_ record: JobRecord) async -> Result<ItemNumber, any Error> {
        var progress = record.job
        progress.items = 0
        progress.bytes = 0
        let result: Result<ItemNumber, any Error>
        var isCopied = false
        do {
            var skipped = SkippedFiles()
            let copy = try await self.copy(&progress, record, &skipped)
            if let verdict = skipped.first?.verdict {
                progress.state = .failed(reason: await self.finish(progress, without: skipped))
                await record.end(progress)
                return .failure(Denial.partial(.quarantined(verdict)))
            }
            isCopied = true
            if progress.isMove { try await self.deleteSource(of: progress) }
            progress.state = .finished(result: copy)
            result = .success(copy)
        } catch {
            // After a cluster error, deleting the source may still have succeeded.
            let mayBeDone = isCopied && !(error is DriveRefusal)
            let rest =
                mayBeDone
                ? ". Everything was copied, but the originals may not have been removed"
                : await self.rollBack(progress, record, after: error)
            progress.state = .failed(
                reason: "\(Self.reason(error))\(rest)".prefix(bytes: CatalogLimits.jobReasonBytes))
            result = .failure(error)
        }
        await record.end(progress)
        return result
    }

    /// Ends a job that has copied all but some files, and returns what to say to the user. The copy
    /// stays whatever happens, since some originals may be gone.
    private func finish(_ job: DriveJob, without skipped: SkippedFiles) async -> String {
        var done = job.isMove ? "The other files were moved" : "The other files were copied"
        do {
            if job.isMove { try await skipped.deleteOthers(of: job, self.drives, by: self.live) }
        } catch { done = "The other files were copied, but not all originals were removed" }
        return "\(done). \(skipped.summary)".prefix(bytes: CatalogLimits.jobReasonBytes)
    }

    static func reason(_ error: any Error) -> String {
        if case .quarantined(let verdict)? = error as? Denial { return verdict.explanation }
        return switch error as? DriveRefusal {
        case .noSuchItem, .noSuchDrive, .forbidden:
            "An item was deleted in the meantime, or you no longer have access to it"
        case .quotaExceeded, .trashFull: "The drive is full"
        case .changed: "The item changed while it was being copied"
        case let refusal?: refusal.description
        case nil: "The operation failed: \(error)"
        }
    }

    /// Finishes a move. A source that has changed since the copy began stays in place.
    private func deleteSource(of job: DriveJob) async throws {
        try await self.drives.deleteMoved(
            job.source, unchangedSince: job.sourceChange, by: try await self.current())
    }

    /// Copies a file's old versions, if the job is a move.
    private func moveVersions(of file: Item, to copy: ItemNumber, _ job: DriveJob) async throws {
        guard job.isMove else { return }
        try await self.drives.copyVersions(
            of: DriveItem(file.number, in: job.source.drive),
            to: DriveItem(copy, in: job.target.drive), by: self.live, on: self.loop)
    }

    /// Removes a partial copy. Returns a sentence for the user about what is left.
    private func rollBack(_ job: DriveJob, _ record: JobRecord, after error: any Error) async
        -> String
    {
        // The folder is the first item, possibly created by a previous edge. A single file is
        // copied atomically.
        guard job.items > 0 || record.job.items > 0 else { return "" }
        let left = ". A partial copy may remain at \(job.name) in the drive \(job.target.drive)"
        // The client may have repeated its request after the crash, and be working in the folder.
        let refusal = error as? DriveRefusal
        if record.isResumed, refusal == .nameTaken || refusal == .wrongKind { return left }
        do {
            // If another edge has taken over the job, it needs the partial copy.
            guard try await record.write() else {
                return left
            }
            // The previous edge may have deleted some originals. See `SkippedFiles.deleteOthers`.
            if record.isResumed, job.isMove {
                let source = try? await self.drives.drive(job.source.drive, for: self.current())
                    .find(ItemPath(from: job.source.number))
                guard source?.item.change == job.sourceChange else { return left }
            }
            return try await FailedCopy(job, self.drives, by: self.subject).remove().description
        } catch { return left }
    }

    private func copy(
        _ job: inout DriveJob, _ record: JobRecord, _ skipped: inout SkippedFiles
    ) async throws -> ItemNumber {
        let place = ItemPath(from: job.target.number, [job.name])
        // A job that release 0.2.0 has stored may have deleted its source, but not yet revoked its
        // links.
        if record.isResumed, job.isMove {
            try await self.drives.revokeLinks(belowMoved: job.source, by: try await self.current())
        }
        let source = try await self.drives.drive(job.source.drive, for: self.current())
            .find(ItemPath(from: job.source.number))
        // A repeated request may have finished the move, so its folders must not be created again.
        guard source.located.isPresent else { throw DriveRefusal.noSuchItem }
        guard source.item.isFolder else {
            let copy = try await self.copy(job, source.item, to: place)
            job.items = 1
            job.bytes = source.item.bytes
            try await self.moveVersions(of: source.item, to: copy, job)
            return copy
        }
        // An existing folder is ours only if this job was resumed from another edge.
        let folder = try await self.createFolder(
            job, like: source.item, at: place, mayExist: record.isResumed)
        job.items = 1
        var walk = DriveWalk(
            job.source.number, named: "", in: job.source.drive, for: self.live, self.drives)
        while true {
            let entries = try await walk.next(deadline: self.drives.stepDeadline)
            if entries.isEmpty { return folder }
            try await self.copy(entries, into: folder, &job, &skipped)
            try await record.report(job)
        }
    }

    private func copy(
        _ entries: [DriveWalk.Entry], into folder: ItemNumber, _ job: inout DriveJob,
        _ skipped: inout SkippedFiles
    ) async throws {
        let wanted = job
        var failure: (any Error)?
        var copied: [Int] = []
        var blocked: [(place: Int, verdict: ScanVerdict)] = []
        func take(_ result: (Int, (any Error)?)) {
            guard let error = result.1 else { return copied.append(result.0) }
            if case .quarantined(let verdict)? = error as? Denial {
                blocked.append((result.0, verdict))
            } else {
                failure = failure ?? error
            }
        }
        await withTaskGroup(of: (Int, (any Error)?).self) { group in
            for (place, entry) in entries.enumerated() where failure == nil {
                if place >= Self.maxConcurrency, let result = await group.next() { take(result) }
                group.addTask { (place, await self.copy(entry, into: folder, wanted)) }
            }
            while let result = await group.next() { take(result) }
        }
        job.items += UInt64(copied.count)
        job.bytes += copied.reduce(0) { $0 + (entries[$1].item.file?.head.size ?? 0) }
        if let failure { throw failure }
        for file in blocked { try skipped.add(entries[file.place], file.verdict) }
    }

    private func copy(
        _ entry: DriveWalk.Entry, into folder: ItemNumber, _ job: DriveJob
    ) async -> (any Error)? {
        let names = entry.path.splitBytes(separator: "/").compactMap { ItemName(String($0)) }
        let place = ItemPath(from: folder, names)
        do {
            if entry.item.isFolder {
                _ = try await self.createFolder(job, like: entry.item, at: place)
            } else {
                let copy = try await self.copy(job, entry.item, to: place)
                try await self.moveVersions(of: entry.item, to: copy, job)
            }
            return nil
        } catch { return error }
    }

    private func createFolder(
        _ job: DriveJob, like source: Item, at place: ItemPath, mayExist: Bool = true
    ) async throws -> ItemNumber {
        let copy = DriveAccess.Copy(
            ItemPath(from: source.number), in: job.source.drive, to: place, in: job.target.drive,
            by: try await self.current(), createsParents: mayExist)
        return try await self.drives.createFolder(copy, of: source).item.number
    }

    /// Copies a file, unless a previous edge already has.
    private func copy(
        _ job: DriveJob, _ item: Item, to place: ItemPath
    ) async throws -> ItemNumber {
        let copy = DriveAccess.Copy(
            ItemPath(from: item.number), in: job.source.drive, to: place, in: job.target.drive,
            by: try await self.current(), createsParents: true, isPart: true, isMove: job.isMove)
        do {
            return try await self.drives.copy(copy, on: self.loop).item.number
        } catch DriveRefusal.changed {
            let present = try await self.drives.drive(job.target.drive, for: self.current())
                .find(place).item
            guard let file = present.file, let wanted = item.file, file.hasBytes(of: wanted)
            else { throw DriveRefusal.nameTaken }
            return present.number
        }
    }
}
