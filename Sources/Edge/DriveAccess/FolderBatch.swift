import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Copies some of a job's folders with all that is in them. A single folder is a batch of one.
///
/// One command creates them all. They are then walked in turn, and their contents share each
/// `CopyBatch`.
///
/// Invariant: a folder succeeds only if its walk has ended, and each of its entries was copied.
///
/// For example, ada copies a, b and c, which have 50 files each, so the first batch has files of
/// all three. If one of b's was purged meanwhile, only b fails. If the target is full after 70
/// files, b and c fail, and a is complete.
struct FolderBatch {
    /// How far a folder has come.
    private struct Progress {
        /// Its copy.
        var top: ItemNumber?
        var failure: (error: any Error, name: ItemName?)?
        var skipped = SkippedFiles()
    }

    /// An item below the folder with this index, and the path of its copy.
    private typealias Waiting = (index: Int, entry: DriveWalk.Entry, place: ItemPath)

    /// The most that the folders of a batch have together, unless there is only one. A move deletes
    /// no original before the batch ends, and any edit until then keeps its folder in place.
    private static let maxTotals: (items: UInt64, bytes: UInt64) = (1_024, 256 << 20)

    private let folders: [CopyBatch.Entry]
    private let files: CopyBatch
    private let record: JobRecord
    private var progress: [Progress]
    private var waiting: [Waiting] = []
    /// The first error after which nothing more is tried. See `CopyJob.isFatal`.
    private var fatal: (any Error)?

    private var drives: DriveAccess { self.files.drives }
    private var job: DriveJob { self.files.job }

    init(_ folders: [CopyBatch.Entry], _ files: CopyBatch, _ record: JobRecord) {
        (self.folders, self.files, self.record) = (folders, files, record)
        self.progress = folders.map { _ in Progress() }
    }

    /// Divides at most `CatalogLimits.filesPerCommand` folders into batches.
    ///
    /// A batch has only siblings. If one folder contained another, moving the inner one would
    /// change the outer one, which could then not be deleted.
    static func split(_ folders: [Item]) -> [[Item]] {
        var (batches, items, bytes) = ([[Item]](), UInt64(0), UInt64(0))
        for folder in folders {
            (items, bytes) = (items &+ folder.treeCount, bytes &+ folder.bytes)
            if batches.last?.last?.folder != folder.folder || items > Self.maxTotals.items
                || bytes > Self.maxTotals.bytes
            {
                batches.append([])
                (items, bytes) = (folder.treeCount, folder.bytes)
            }
            batches[batches.count - 1].append(folder)
        }
        return batches
    }

    /// Copies the folders, and returns what has become of each.
    mutating func copy() async -> [CopyBatch.End] {
        await self.createTops()
        for index in self.folders.indices {
            guard let top = self.progress[index].top else { continue }
            do { try await self.walk(index, into: top) } catch { self.fail(index, with: error) }
        }
        await self.copyWaiting()
        return self.progress.map(self.end)
    }

    private func end(after progress: Progress) -> CopyBatch.End {
        // A resumed job may have found the folder there.
        let created = self.record.isResumed ? nil : progress.top
        if let failure = progress.failure {
            return CopyBatch.End(
                created: created, result: .failure(failure.error), failedName: failure.name)
        }
        if let verdict = progress.skipped.first?.verdict {
            let denial = Denial.partial(.quarantined(verdict))
            return CopyBatch.End(
                created: created, result: .failure(denial), skipped: progress.skipped)
        }
        guard let top = progress.top else { brokenInvariant("a folder is created, or has failed") }
        return CopyBatch.End(created: created, result: .success(top))
    }

    /// Records a folder's first error.
    private mutating func fail(_ index: Int, with error: any Error, at name: ItemName? = nil) {
        if self.progress[index].failure == nil { self.progress[index].failure = (error, name) }
        if self.fatal == nil, CopyJob.isFatal(error) { self.fatal = error }
    }

    /// Counts copied items. If another edge has taken over the job, all folders are left to it.
    private mutating func report(_ copied: [Item]) async {
        do { try await self.record.report(copied: copied) } catch {
            for index in self.folders.indices { self.fail(index, with: error) }
        }
    }

    // MARK: Folders

    private mutating func createTops() async {
        var mayExist = self.record.isResumed
        let tops = await self.folders.tryingTwice { (folders: [CopyBatch.Entry]) in
            // A first try that got no response may have created them.
            defer { mayExist = true }
            let checked =
                try await mayExist && self.job.isMarked
                ? self.checkPlaces(of: folders) : folders.map { .success($0) }
            return await checked.continuing { folders in
                try await self.create(folders.map { ($0.item, $0.place) }, mayExist: mayExist)
            }
        }
        var created: [Item] = []
        for (index, result) in tops.enumerated() {
            switch result {
            case .success(let top):
                self.progress[index].top = top
                created.append(self.folders[index].item)
            // It isn't fatal for the others, which exist and may still be completed.
            case .failure(let error): self.progress[index].failure = (error, nil)
            }
        }
        await self.report(created)
    }

    /// Fails the folders whose name something has that isn't the job's. The client may have
    /// repeated its request after a crash, and be working in a new folder.
    private func checkPlaces(
        of folders: [CopyBatch.Entry]
    ) async throws -> [Result<CopyBatch.Entry, any Error>] {
        let subject = try await self.files.user.current(deadline: self.drives.stepDeadline)
        let queries = folders.map { ItemQuery($0.place, in: self.job.target.drive, for: subject) }
        let answers = await self.drives.query(all: queries, deadline: self.drives.stepDeadline)
        return zip(folders, answers).map { folder, answer in
            switch answer {
            case .success(let found):
                found.item.job?.id == self.job.id
                    ? .success(folder) : .failure(DriveRefusal.nameTaken)
            case .failure(DriveRefusal.noSuchItem): .success(folder)
            case .failure(let error): .failure(error)
            }
        }
    }

    private func create(
        _ folders: [(source: Item, place: ItemPath)], mayExist: Bool
    ) async throws -> [Result<ItemNumber, any Error>] {
        let subject = try await self.files.user.current(deadline: self.drives.stepDeadline)
        return await self.drives.createFolders(
            folders, in: self.job.target.drive, by: subject, createsParents: mayExist
        ).map { $0.map(\.item.number) }
    }

    // MARK: Contents

    /// Walks a folder, and copies its entries or leaves them waiting for those of the next.
    private mutating func walk(_ index: Int, into top: ItemNumber) async throws {
        var walk = DriveWalk(
            self.folders[index].item.number, named: "", in: self.job.source.drive,
            for: self.files.user, self.drives)
        while self.progress[index].failure == nil {
            if let fatal { throw fatal }
            let entries = try await walk.next(deadline: self.drives.stepDeadline)
            guard let hasMoved = entries.first?.hasMoved else { return }
            // An item that has moved may replace an earlier one's copy, which must be there first.
            if hasMoved { await self.copyWaiting() }
            // The content is looked up again, and manifests can be large.
            self.waiting += entries.map { entry -> Waiting in
                let bare = DriveWalk.Entry(
                    path: entry.path, item: entry.item, object: nil, hasMoved: entry.hasMoved)
                return (index, bare, entry.place(below: top))
            }
            let isEnd = index == self.folders.count - 1 && !walk.isListing
            if self.waiting.count >= CatalogLimits.filesPerCommand || hasMoved || isEnd {
                await self.copyWaiting()
            }
        }
    }

    private mutating func copyWaiting() async {
        let entries = exchange(&self.waiting, with: [])
        // Folders come first, so that an owner-only one has its flag before it has files.
        let folders = entries.filter(\.entry.item.isFolder)
        for batch in folders.batches(of: CatalogLimits.filesPerCommand) {
            let group = self.stillWanted(batch)
            let results = await group.tryingTwice { (group: [Waiting]) in
                try await self.create(group.map { ($0.entry.item, $0.place) }, mayExist: true)
            }
            await self.note(results, of: group)
        }
        let files = entries.filter { !$0.entry.item.isFolder }
        for batch in self.files.split(files, item: \.entry.item) {
            let group = self.stillWanted(batch)
            guard !group.isEmpty else { continue }
            let ends = await self.files.copy(
                group.map {
                    CopyBatch.Entry(
                        item: $0.entry.item, place: $0.place, hasMoved: $0.entry.hasMoved)
                })
            await self.note(ends.map(\.result), of: group)
        }
    }

    /// Returns the entries whose folders haven't failed. After a fatal error, it fails them all.
    private mutating func stillWanted(_ entries: [Waiting]) -> [Waiting] {
        if let fatal { for waiting in entries { self.fail(waiting.index, with: fatal) } }
        return entries.filter { self.progress[$0.index].failure == nil }
    }

    /// Counts what a batch has copied or skipped, and fails the folders of its other entries.
    private mutating func note(
        _ results: [Result<ItemNumber, any Error>], of entries: [Waiting]
    ) async {
        var copied: [Item] = []
        for (waiting, result) in zip(entries, results) {
            let (index, entry) = (waiting.index, waiting.entry)
            switch result {
            case .success: copied.append(entry.item)
            case .failure(Denial.quarantined(let verdict)):
                do { try self.progress[index].skipped.add(entry, verdict) } catch {
                    self.fail(index, with: error)
                }
            case .failure(let error): self.fail(index, with: error, at: entry.item.name)
            }
        }
        await self.report(copied)
    }
}
