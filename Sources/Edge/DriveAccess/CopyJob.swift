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
/// Items are first offered to a `CopyBatch`, 128 at a time. What that leaves is copied one by one.
///
/// For example, ada moves 120 photos to a team, whose drive is full after 57. Those are in the
/// team's drive and in her trash, and the job's error names the 58th. If its edge had crashed
/// instead, another would go on with `DriveJob.remaining`, and know by their `JobMark` the copies
/// that the first has made since it last wrote the record.
struct CopyJob: Sendable {
    /// The number of files that are copied concurrently, if each goes alone.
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
        /// The other files of its batch whose deletion has failed without a refusal.
        var othersInDoubt = 0
        /// The item at which it has failed, if that is below its source.
        var failedName: ItemName?
        var skipped = SkippedFiles()
    }

    /// Why a part has failed.
    private struct Failure: Error {
        let error: any Error
        /// The sentences for the user.
        let text: String

        /// Whether the other parts would fail too.
        var isFatal: Bool {
            if let denial = self.error as? Denial {
                if case .quarantined = denial.rule { return false }
                return true
            }
            guard let refusal = self.error as? DriveRefusal else { return true }
            return [.quotaExceeded, .trashFull, .tooManyFiles, .changeQuotaExceeded]
                .contains(refusal)
        }
    }

    /// How a selected item has ended.
    private typealias PartEnd = (number: ItemNumber, failure: Failure?)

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
        for numbers in job.remaining.batches(of: CatalogLimits.filesPerCommand)
        where reported?.isFatal != true {
            let files = await self.auditedFiles(forBatchAmong: numbers, of: job)
            let ends = await self.run(together: files, of: job)
            note(ends)
            let (audited, ended) = (Set(files.map(\.number)), Set(ends.map(\.number)))
            for group in numbers.filter({ !ended.contains($0) }).batches(of: Self.maxConcurrency)
            where reported?.isFatal != true {
                note(await self.run(each: group, of: job, audited: audited))
            }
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

    /// Returns the selected files that a batch may take, and audits that they leave their drive.
    private func auditedFiles(forBatchAmong numbers: [ItemNumber], of job: DriveJob) async -> [Item]
    {
        let drive: DriveHandle
        // The error comes again when the first item is looked up alone.
        do { drive = try await self.drive(job.source.drive) } catch { return [] }
        let queries = numbers.map {
            ItemQuery(ItemPath(from: $0), in: drive.name, for: drive.subject)
        }
        let answers = await self.drives.query(all: queries, deadline: self.drives.stepDeadline)
        var files: [Item] = []
        for case .success(let found) in answers
        where found.located.isPresent && !found.item.isFolder {
            if self.batch(of: job).takes(found.item) { files.append(found.item) }
        }
        if job.isMove, files.count > 1 { files = await drive.removable(among: files) }
        guard files.count > 1 else { return [] }
        if drive.name != job.target.drive {
            self.drives.reads.noteCopy(of: files, in: drive.name, by: drive.subject, on: self.loop)
        }
        return files
    }

    /// Takes files through the steps of `run` together. Those that a batch doesn't copy get no end.
    private func run(together files: [Item], of job: DriveJob) async -> [PartEnd] {
        let copies = await self.batch(of: job).copy(
            files.map { ($0, ItemPath(from: job.target.number, [$0.name])) })
        let copied = zip(files, copies).filter { $0.1 != nil }
        let originals = copied.map { $0.0 }
        guard !originals.isEmpty else { return [] }
        var (errors, isReported) = ([(any Error)?](repeating: nil, count: copied.count), false)
        do {
            try await self.report(originals)
            isReported = true
            if job.isMove {
                errors = await self.drives.deleteMoved(
                    files: originals, in: job.source.drive, by: try await self.current())
            }
        } catch { errors = originals.map { _ in error } }
        let inDoubt = errors.count { $0 != nil && !($0 is DriveRefusal || $0 is Denial) }
        return await zip(copied, errors).concurrentMap(limit: Self.maxConcurrency) {
            [isReported] (copied, error) -> PartEnd in
            let (file, copy) = copied
            guard let error else { return (file.number, nil) }
            // A denied deletion wasn't applied, so a canceled move leaves no batch in the target.
            let isCopied = isReported && !(error is Denial)
            let progress = Progress(created: copy, isCopied: isCopied, othersInDoubt: inDoubt - 1)
            let part = Self.part(for: file, of: job)
            let failure = await self.fail(part, with: error, after: progress)
            return (file.number, failure)
        }
    }

    /// Runs selected items concurrently, each by itself.
    ///
    /// - Parameter audited: The items whose copy is in the audit log already.
    private func run(
        each numbers: [ItemNumber], of job: DriveJob, audited: Set<ItemNumber>
    ) async -> [PartEnd] {
        var ends: [PartEnd] = []
        var (files, folders) = ([DriveJob](), [DriveJob]())
        let found = await numbers.concurrentResults {
            try await self.source($0, of: job, isAudited: audited.contains($0))
        }
        for (number, result) in zip(numbers, found) {
            switch result {
            case .success(nil): ends.append((number, nil))
            case .success(let item?):
                let part = Self.part(for: item, of: job)
                if item.isFolder { folders.append(part) } else { files.append(part) }
            case .failure(let error):
                ends.append((number, Failure(error: error, text: DriveJobs.reason(error))))
            }
        }
        // A folder copies its own files concurrently.
        for (parts, limit) in [(files, Self.maxConcurrency), (folders, 1)] {
            let results = await parts.concurrentMap(limit: limit) { await self.run($0) }
            for (part, result) in zip(parts, results) {
                var failure: Failure?
                if case .failure(let reason) = result { failure = reason }
                ends.append((part.source.number, failure))
            }
        }
        return ends
    }

    /// Returns a selected item, or `nil` if the previous edge has moved it.
    private func source(
        _ number: ItemNumber, of job: DriveJob, isAudited: Bool
    ) async throws -> Item? {
        let drive = try await self.drive(job.source.drive)
        let source = try await drive.find(ItemPath(from: number)).located
        if !source.isPresent, job.isMove, self.record.isResumed { return nil }
        if job.isMove { try await drive.checkRemoval(of: source.item) }
        if drive.name != job.target.drive, !isAudited {
            self.drives.reads.noteCopy(
                of: [source.item], in: drive.name, by: drive.subject, on: self.loop)
        }
        return source.item
    }

    private static func part(for item: Item, of job: DriveJob) -> DriveJob {
        var part = DriveJob(
            job.id, of: job.user, started: job.started,
            source: DriveItem(item.number, in: job.source.drive), sourceChange: item.change,
            target: job.target, name: item.name, isMove: job.isMove, totalItems: 0, totalBytes: 0)
        (part.isMarked, part.selectedCount) = (job.isMarked, job.selectedCount)
        return part
    }

    // MARK: One source

    private func run(_ job: DriveJob) async -> Result<ItemNumber, Failure> {
        var progress = Progress()
        do {
            let copy = try await self.copy(job, &progress)
            if let verdict = progress.skipped.first?.verdict {
                let text = await self.finish(job, without: progress.skipped)
                return .failure(Failure(error: Denial.partial(.quarantined(verdict)), text: text))
            }
            progress.isCopied = true
            guard job.isMove else { return .success(copy) }
            try await self.drives.deleteMoved(
                job.source, unchangedSince: job.sourceChange, by: try await self.current(),
                isMoved: job.isMarked)
            return .success(copy)
        } catch { return .failure(await self.fail(job, with: error, after: progress)) }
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
        // Only marks can stand in for a credential that has ended.
        let copy = FailedCopy(
            job: job, created: created, isResumed: self.record.isResumed,
            drives: job.isMarked ? self.drives.asSystem : self.drives, user: self.live)
        // The record doesn't say what a selected item was like when the previous edge copied it.
        if self.record.isResumed, job.selectedCount > 0 { return copy.remainder }
        do {
            // If another edge has taken over the job, it needs the partial copy.
            guard try await self.record.write() else { return copy.remainder }
            return try await copy.remove()
        } catch { return copy.remainder }
    }

    private func copy(_ job: DriveJob, _ progress: inout Progress) async throws -> ItemNumber {
        let (place, isResumed) = (
            ItemPath(from: job.target.number, [job.name]), self.record.isResumed
        )
        // A job that release 0.2.0 has stored may have deleted its source, but not yet revoked its
        // links.
        if isResumed, job.isMove, !job.isMarked {
            try await self.drives.revokeLinks(belowMoved: job.source, by: try await self.current())
        }
        let source = try await self.drive(job.source.drive).find(ItemPath(from: job.source.number))
        // A repeated request may have finished the move, so its folders must not be created again.
        guard source.located.isPresent else { throw DriveRefusal.noSuchItem }
        guard source.item.isFolder else {
            let copy = try await self.copy(job, source.item, to: place)
            progress.created = copy
            try await self.moveVersions(of: source.item, to: copy, job)
            try await self.report([source.item])
            return copy
        }
        // An existing folder can be ours only if this job was resumed from another edge. The client
        // may also have repeated its request after the crash, and be working in a new one.
        if isResumed, job.isMarked {
            do {
                let present = try await self.drive(job.target.drive).find(place).item
                guard present.job?.id == job.id else { throw DriveRefusal.nameTaken }
            } catch DriveRefusal.noSuchItem {
                // The previous edge didn't get that far.
            }
        }
        let folder = try await self.createFolder(
            job, like: source.item, at: place, mayExist: isResumed)
        if !isResumed { progress.created = folder }
        try await self.report([source.item])
        try await self.copyContents(into: folder, job, &progress)
        return folder
    }

    /// Walks the source, and lets the entries of small folders share a batch.
    private func copyContents(
        into folder: ItemNumber, _ job: DriveJob, _ progress: inout Progress
    ) async throws {
        var walk = DriveWalk(
            job.source.number, named: "", in: job.source.drive, for: self.live, self.drives)
        var waiting: [DriveWalk.Entry] = []
        while true {
            let entries = try await walk.next(deadline: self.drives.stepDeadline)
            // An item that has moved may replace an earlier one's copy, which must be there first.
            if entries.first?.hasMoved ?? true {
                try await self.copy(exchange(&waiting, with: []), into: folder, job, &progress)
            }
            if entries.isEmpty { return }
            // The content is looked up again, and manifests can be large.
            waiting += entries.map {
                DriveWalk.Entry(path: $0.path, item: $0.item, object: nil, hasMoved: $0.hasMoved)
            }
            if waiting.count >= CatalogLimits.filesPerCommand || !walk.isListing {
                try await self.copy(exchange(&waiting, with: []), into: folder, job, &progress)
            }
        }
    }

    private func report(_ copied: [Item]) async throws {
        try await self.record.report { job in
            // A resumed selection may count some items twice.
            let limit = job.selectedCount > 0 ? (job.totalItems, job.totalBytes) : (.max, .max)
            let bytes = copied.reduce(0) { $0 + ($1.file?.head.size ?? 0) }
            job.items = min(job.items + UInt64(copied.count), limit.0)
            job.bytes = min(job.bytes + bytes, limit.1)
        }
    }

    private func copy(
        _ entries: [DriveWalk.Entry], into folder: ItemNumber, _ job: DriveJob,
        _ progress: inout Progress
    ) async throws {
        // Folders come first, so that an owner-only one has its flag before it has files.
        let kinds = [entries.filter(\.item.isFolder), entries.filter { !$0.item.isFolder }]
        for group in kinds.flatMap({ $0.batches(of: CatalogLimits.filesPerCommand) }) {
            let copies = await self.batch(of: job)
                .copy(group.map { ($0.item, $0.place(below: folder)) })
            try await self.report(zip(group, copies).filter { $0.1 != nil }.map { $0.0.item })
            let rest = zip(group, copies).filter { $0.1 == nil }.map { $0.0 }
            try await self.copy(each: rest, into: folder, job, &progress)
        }
    }

    /// Copies entries concurrently, each by itself, until one fails.
    private func copy(
        each entries: [DriveWalk.Entry], into folder: ItemNumber, _ job: DriveJob,
        _ progress: inout Progress
    ) async throws {
        var results: [(place: Int, result: Result<Void, any Error>)] = []
        var failure: (place: Int, error: any Error)?
        func take(_ ended: (Int, Result<Void, any Error>)) {
            results.append(ended)
            guard case .failure(let error) = ended.1 else { return }
            if case .quarantined? = error as? Denial { return }
            failure = failure ?? (ended.0, error)
        }
        await withTaskGroup(of: (Int, Result<Void, any Error>).self) { group in
            for (place, entry) in entries.enumerated() where failure == nil {
                if place >= Self.maxConcurrency, let result = await group.next() { take(result) }
                group.addTask {
                    let result = await self.copy(entry, into: folder, job)
                    return (place, result)
                }
            }
            while let result = await group.next() { take(result) }
        }
        var copied: [Item] = []
        for (place, result) in results {
            switch result {
            case .success: copied.append(entries[place].item)
            case .failure(let error):
                guard case .quarantined(let verdict)? = error as? Denial else { continue }
                try progress.skipped.add(entries[place], verdict)
            }
        }
        try await self.report(copied)
        guard let failure else { return }
        progress.failedName = entries[failure.place].item.name
        throw failure.error
    }

    /// Copies an entry of a folder.
    private func copy(
        _ entry: DriveWalk.Entry, into folder: ItemNumber, _ job: DriveJob
    ) async -> Result<Void, any Error> {
        let place = entry.place(below: folder)
        do {
            guard !entry.item.isFolder else {
                _ = try await self.createFolder(job, like: entry.item, at: place)
                return .success(())
            }
            let copy = try await self.copy(job, entry.item, to: place, hasMoved: entry.hasMoved)
            return .success(try await self.moveVersions(of: entry.item, to: copy, job))
        } catch { return .failure(error) }
    }

    /// Copies a file's old versions, if the job is a move.
    private func moveVersions(of file: Item, to copy: ItemNumber, _ job: DriveJob) async throws {
        guard job.isMove else { return }
        try await self.drives.copyVersions(
            of: DriveItem(file.number, in: job.source.drive),
            to: DriveItem(copy, in: job.target.drive), by: self.live, on: self.loop)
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
    ///
    /// - Parameter hasMoved: Whether the file has got its path during the job. It then replaces
    ///   what the job has copied there, or saving a document by renaming would fail the job.
    private func copy(
        _ job: DriveJob, _ item: Item, to place: ItemPath, hasMoved: Bool = false
    ) async throws -> ItemNumber {
        var copy = DriveAccess.Copy(
            ItemPath(from: item.number), in: job.source.drive, to: place, in: job.target.drive,
            by: try await self.current(), createsParents: true, isPart: true, isMove: job.isMove)
        do {
            return try await self.drives.copy(copy, on: self.loop).item.number
        } catch DriveRefusal.changed {
            let present = try await self.drive(job.target.drive).find(place).item
            guard let file = present.file, let wanted = item.file,
                !job.isMarked || present.job?.id == job.id
            else { throw DriveRefusal.nameTaken }
            if file.hasBytes(of: wanted) { return present.number }
            guard hasMoved else { throw DriveRefusal.nameTaken }
            copy.precondition = .revision(present.revision)
            return try await self.drives.copy(copy, on: self.loop).item.number
        }
    }
}
