import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Carries out a job that copies items, or moves them to another drive.
///
/// Each selected item is a *part*, which is copied, and for a move then deleted, like the source of
/// a job of its own. A part that fails is cleaned up, and those that are done stay done. The job
/// goes on after a failure that concerns only that part, such as a name that is taken.
///
/// Files go through each step in a `CopyBatch`, whether they are selected, in a folder, or alone.
/// Folders go in a `FolderBatch`.
///
/// For example, ada moves 120 photos to a team, whose drive is full after 57. Those are in the
/// team's drive and in her trash, and the job's error names the 58th. If its edge had crashed
/// instead, another would go on with `DriveJob.remaining`, and know by their `JobMark` the copies
/// that the first has made since it last wrote the record.
struct CopyJob: Sendable {
    /// The number of items that are deleted or cleaned up concurrently, if each goes alone.
    static let maxConcurrency = 8

    private let record: JobRecord
    /// Bound to the job's credential.
    private let drives: DriveAccess
    /// Isn't bound to it, so that a job that has ended can still clean up.
    private let live: LiveSubject
    private let loop: any EventLoop

    /// How far a part has come.
    private struct Progress {
        var created: ItemNumber?
        /// Whether the copy is complete, so that a move may have deleted the source.
        var isCopied = false
        /// The other parts of its batch whose deletion has failed without a refusal.
        var othersInDoubt = 0
        /// The item at which it has failed, if that is below its source.
        var failedName: ItemName?
        var isFolder = false
    }

    /// Why a part has failed.
    private struct Failure: Error {
        let error: any Error
        /// The sentences for the user.
        let text: String

        var isFatal: Bool { CopyJob.isFatal(self.error) }
    }

    /// How a selected item has ended.
    private typealias PartEnd = (number: ItemNumber, failure: Failure?)
    /// A source, as a job of its own and as it was just found.
    private typealias Part = (job: DriveJob, item: Item)

    /// Returns whether the other items would fail too.
    static func isFatal(_ error: any Error) -> Bool {
        if let denial = error as? Denial {
            if case .quarantined = denial.rule { return false }
            return true
        }
        guard let refusal = error as? DriveRefusal else { return true }
        return [.quotaExceeded, .trashFull, .tooManyFiles, .changeQuotaExceeded].contains(refusal)
    }

    init(_ record: JobRecord, _ drives: DriveAccess, for subject: Subject, on loop: any EventLoop) {
        var subject = subject
        subject.job = record.job.isMarked ? record.job.id : nil
        self.record = record
        self.drives = drives
        self.live = LiveSubject(subject, drives.asSystem)
        self.loop = loop
    }

    /// Returns the job's user with their current teams.
    func current() async throws -> Subject {
        try await self.live.current(deadline: self.drives.stepDeadline)
    }

    private func drive(_ name: BucketName) async throws -> DriveHandle {
        let subject = try await self.current()
        return self.drives.drive(name, for: subject)
    }

    private func batch(of job: DriveJob) -> CopyBatch {
        CopyBatch(job: job, drives: self.drives, user: self.live, loop: self.loop)
    }

    /// Runs the job, and records its end. Returns the copy, or the folder that has a selection's.
    func finish() async -> Result<ItemNumber, any Error> {
        let job = self.record.job
        if job.selectedCount == 0 { self.record.update { ($0.items, $0.bytes) = (0, 0) } }
        switch await job.selectedCount == 0 ? self.run(job) : self.run(selectionOf: job) {
        case .success(let result):
            await self.record.end(as: .finished(result: result))
            return .success(result)
        case .failure(let failure):
            let reason = failure.text.prefix(bytes: CatalogLimits.jobReasonBytes)
            await self.record.end(as: .failed(reason: reason))
            return .failure(failure.error)
        }
    }

    // MARK: Selections

    private func run(selectionOf job: DriveJob) async -> Result<ItemNumber, Failure> {
        var reported: Failure?
        func note(_ ends: [PartEnd]) {
            // Parts that have failed remain, so an edge that resumes the job learns of them too.
            let done = Set(ends.filter { $0.failure == nil }.map(\.number))
            self.record.update { $0.remaining.removeAll(where: done.contains) }
            let failures = ends.compactMap(\.failure)
            reported = failures.first(where: \.isFatal) ?? reported ?? failures.first
        }
        var waiting = job.remaining.batches(of: CatalogLimits.filesPerCommand)
        while reported?.isFatal != true, !waiting.isEmpty {
            let (items, ends) = await self.find(waiting.removeFirst(), of: job)
            note(ends)
            let groups =
                self.batch(of: job).split(items.filter { !$0.isFolder }) { $0 }
                + FolderBatch.split(items.filter(\.isFolder))
            guard let first = groups.first, reported?.isFatal != true else { continue }
            // The others are looked up again in their turn, which may be hours later.
            waiting.insert(contentsOf: groups.dropFirst().map { $0.map(\.number) }, at: 0)
            note(await self.run(selected: first, of: job))
        }
        guard let reported else {
            // An edge that has stopped may not have recorded its last items.
            self.record.update { ($0.items, $0.bytes) = ($0.totalItems, $0.totalBytes) }
            return .success(job.target.number)
        }
        let done = Int(job.selectedCount) - self.record.job.remaining.count
        let count =
            "\(job.isMove ? "Moved" : "Copied") \(done) of \(job.selectedCount) selected items"
        return .failure(Failure(error: reported.error, text: "\(count). \(reported.text)"))
    }

    /// Looks up selected items. Returns those that are still to be done, and the others' ends.
    private func find(_ numbers: [ItemNumber], of job: DriveJob) async -> ([Item], [PartEnd]) {
        let answers = await numbers.tryingTwice { (numbers: [ItemNumber]) in
            let subject = try await self.current()
            let queries = numbers.map {
                ItemQuery(ItemPath(from: $0), in: job.source.drive, for: subject)
            }
            return await self.drives.query(all: queries, deadline: self.drives.stepDeadline)
        }
        var (items, ends) = ([Item](), [PartEnd]())
        for (number, answer) in zip(numbers, answers) {
            switch answer {
            case .success(let found) where found.located.isPresent: items.append(found.item)
            // The previous edge has moved it.
            case .success where job.isMove && self.record.isResumed: ends.append((number, nil))
            case .success: ends.append(Self.end(of: number, with: DriveRefusal.noSuchItem))
            case .failure(let error): ends.append(Self.end(of: number, with: error))
            }
        }
        return (items, ends)
    }

    /// Copies or moves a batch of selected files, or of folders.
    private func run(selected items: [Item], of job: DriveJob) async -> [PartEnd] {
        let allowed = await items.tryingTwice { (items: [Item]) in
            let drive = try await self.drive(job.source.drive)
            let checked =
                job.isMove ? await drive.checkRemoval(all: items) : items.map { .success($0) }
            guard drive.name != job.target.drive else { return checked }
            return await checked.continuing { items in
                self.drives.reads.noteCopy(
                    of: items, in: drive.name, by: drive.subject, on: self.loop)
                return items.map { .success($0) }
            }
        }
        var (parts, ends) = ([Part](), [PartEnd]())
        for (item, result) in zip(items, allowed) {
            if let error = result.failure {
                ends.append(Self.end(of: item.number, with: error))
            } else {
                parts.append((Self.part(for: item, of: job), item))
            }
        }
        return ends + zip(parts, await self.run(parts)).map { ($0.item.number, $1.failure) }
    }

    /// Returns the end of an item of which nothing was copied.
    private static func end(of number: ItemNumber, with error: any Error) -> PartEnd {
        (number, Failure(error: error, text: DriveJobs.reason(error)))
    }

    private static func part(for item: Item, of job: DriveJob) -> DriveJob {
        var part = DriveJob(
            job.id, of: job.user, started: job.started,
            source: DriveItem(item.number, in: job.source.drive), sourceChange: item.change,
            target: job.target, name: item.name, isMove: job.isMove, totalItems: 0, totalBytes: 0)
        (part.isMarked, part.selectedCount) = (job.isMarked, job.selectedCount)
        return part
    }

    // MARK: Sources

    private func run(_ job: DriveJob) async -> Result<ItemNumber, Failure> {
        do {
            // A job that release 0.2.0 has stored may have deleted its source, but not yet revoked
            // its links.
            if self.record.isResumed, job.isMove, !job.isMarked {
                try await self.drives.revokeLinks(
                    belowMoved: job.source, by: try await self.current())
            }
            let source = try await self.drive(job.source.drive)
                .find(ItemPath(from: job.source.number)).located
            // A repeated request may have finished the move, so its folders must not be created
            // again.
            guard source.isPresent else { throw DriveRefusal.noSuchItem }
            return await self.run([(job, source.item)])[0]
        } catch { return .failure(await self.fail(job, with: error, after: Progress())) }
    }

    /// Copies a batch of files or of folders, and then deletes the originals of a move.
    private func run(_ parts: [Part]) async -> [Result<ItemNumber, Failure>] {
        guard let first = parts.first else { return [] }
        let ends = await self.copy(parts, with: self.batch(of: first.job))
        let copied = await zip(parts, ends).map { part, end in end.result.map { _ in part } }
            .continuing { parts in
                // A folder's items were counted as they were copied.
                if !first.item.isFolder { try await self.record.report(copied: parts.map(\.item)) }
                return parts.map { .success($0) }
            }
        let done = await copied.continuing { parts -> [Result<Void, any Error>] in
            guard first.job.isMove else { return parts.map { _ in .success(()) } }
            return await self.drives.deleteMoved(
                all: parts.map { ($0.item, $0.job.sourceChange) }, in: first.job.source.drive,
                by: try await self.current(), isMoved: first.job.isMarked)
        }
        // A denied deletion wasn't applied, so a canceled move leaves no batch in the target.
        let inDoubt = zip(copied, done).map { copied, done -> Bool in
            guard copied.failure == nil, let error = done.failure else { return false }
            return !(error is DriveRefusal || error is Denial)
        }
        let others = inDoubt.count { $0 } - 1
        return await parts.indices.concurrentMap(limit: Self.maxConcurrency) { index in
            do {
                try done[index].get()
                return .success(try ends[index].result.get())
            } catch {
                let (job, end) = (parts[index].job, ends[index])
                if end.skipped.first != nil {
                    let text = await self.finish(job, without: end.skipped)
                    return .failure(Failure(error: error, text: text))
                }
                let progress = Progress(
                    created: end.created, isCopied: inDoubt[index], othersInDoubt: others,
                    failedName: end.failedName, isFolder: first.item.isFolder)
                return .failure(await self.fail(job, with: error, after: progress))
            }
        }
    }

    private func copy(_ parts: [Part], with batch: CopyBatch) async -> [CopyBatch.End] {
        let entries = parts.map { job, item in
            CopyBatch.Entry(item: item, place: ItemPath(from: job.target.number, [job.name]))
        }
        guard parts.first?.item.isFolder == true else { return await batch.copy(entries) }
        var folders = FolderBatch(entries, batch, self.record)
        return await folders.copy()
    }

    /// Cleans up after an error, and words it.
    private func fail(
        _ job: DriveJob, with error: any Error, after progress: Progress
    ) async -> Failure {
        let (whole, name) = (self.record.job, progress.failedName ?? job.name)
        var text = DriveJobs.reason(error) + ". It stopped at “\(name)”"
        if job.selectedCount == 0 {
            text += ", after \(whole.items) of \(whole.totalItems) items"
        }
        // After a cluster error, deleting the source may still have succeeded.
        if progress.isCopied, !(error is DriveRefusal) {
            text += ". That was copied, but the original may not have been removed"
            let others = progress.othersInDoubt
            if others > 0 { text += ". The same is true of \(others) more" }
        } else if progress.created != nil || self.record.isResumed {
            let rest = await self.rollBack(job, created: progress.created)
            text += ". \(rest)"
        } else if progress.isFolder, !(error is DriveRefusal),
            await self.failedCopy(job, created: nil).isEmptyFolder()
        {
            // The folder was created, but the response was lost, or its properties weren't set.
            text += ". \(await self.rollBack(job, created: nil))"
        }
        return Failure(error: error, text: text)
    }

    /// Ends a job that has copied all but some files, and returns what to say to the user. The copy
    /// stays whatever happens, since some originals may be gone.
    private func finish(_ job: DriveJob, without skipped: SkippedFiles) async -> String {
        var done = job.isMove ? "The other files were moved" : "The other files were copied"
        do {
            if job.isMove { try await skipped.deleteOthers(of: job, self.drives, by: self.live) }
        } catch { done = "The other files were copied, but not all originals were removed" }
        return "\(done). \(skipped.summary)"
    }

    /// Removes a partial copy. Returns a sentence for the user about what is left.
    private func rollBack(_ job: DriveJob, created: ItemNumber?) async -> String {
        let copy = self.failedCopy(job, created: created)
        // The record doesn't say what a selected item was like when the previous edge copied it.
        if self.record.isResumed, job.selectedCount > 0, await !copy.isEmptyFolder() {
            return copy.remainder
        }
        do {
            // If another edge has taken over the job, it needs the partial copy.
            guard try await self.record.write() else { return copy.remainder }
            return try await copy.remove()
        } catch { return copy.remainder }
    }

    private func failedCopy(_ job: DriveJob, created: ItemNumber?) -> FailedCopy {
        // Only marks can stand in for a credential that has ended.
        FailedCopy(
            job: job, created: created, isResumed: self.record.isResumed,
            drives: job.isMarked ? self.drives.asSystem : self.drives, user: self.live)
    }
}
