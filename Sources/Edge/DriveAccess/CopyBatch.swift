import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Copies a batch of a job's files, with commands and queries that all of them share.
///
/// A name that is taken may be the job's own work: another edge has copied the file before it
/// crashed, a first try has stored it but got no response, or this edge has copied a file that had
/// the path earlier. Anything else is a conflict.
///
/// For example, ada moves a.txt, b.txt and c.txt to a team, and the job is resumed. The team has an
/// a.txt with the job's mark and the same bytes, which counts as the copy. Its c.txt is equal too,
/// but has no mark, so that file fails. b.txt is stored, and then a.txt and b.txt get their old
/// versions.
struct CopyBatch: Sendable {
    struct Entry: Sendable {
        let item: Item
        let place: ItemPath
        /// Whether the file has got its path during the job. It then replaces what the job has
        /// copied there, or saving a document by renaming would fail the job.
        var hasMoved = false
        fileprivate(set) var precondition = ItemPrecondition.absent
    }

    /// What has become of a file, or of a folder in a `FolderBatch`.
    struct End: Sendable {
        /// The copy, if there is one, even if it lacks old versions.
        let created: ItemNumber?
        /// The copy if it is complete, so that a move may delete the original.
        let result: Result<ItemNumber, any Error>
        /// The item below a folder at which its copy has failed.
        var failedName: ItemName?
        /// The files that a folder's copy lacks, if that is its only fault.
        var skipped = SkippedFiles()
    }

    let job: DriveJob
    /// Bound to the job's credential.
    let drives: DriveAccess
    let user: LiveSubject
    let loop: any EventLoop

    private var sharesChunks: Bool { self.job.source.drive == self.job.target.drive }

    private var transfer: ContentTransfer {
        ContentTransfer(
            source: self.job.source.drive, target: self.job.target.drive, isMove: self.job.isMove,
            createsParents: true, drives: self.drives, user: self.user, loop: self.loop)
    }

    /// Divides files into batches for `copy`.
    func split<Element>(_ files: [Element], item: (Element) -> Item) -> [[Element]] {
        ContentTransfer.batches(of: files) { self.sharesChunks ? 0 : item($0).bytes }
    }

    /// Copies a batch of files, which must have different paths.
    func copy(_ entries: [Entry]) async -> [End] {
        var copies = await entries.tryingTwice(self.store)
        let taken = copies.indices.filter { copies[$0].failure as? DriveRefusal == .changed }
        let resolved = await self.resolveConflicts(of: taken.map { entries[$0] })
        for (index, copy) in zip(taken, resolved) { copies[index] = copy }
        var results = copies
        if self.job.isMove {
            let pairs = zip(entries, copies).map { entry, copy in
                copy.map { number -> ContentTransfer.Pair in (entry.item.number, number) }
            }
            results = await pairs.continuing { await $0.tryingTwice(self.transfer.copyVersions) }
        }
        return zip(copies, results).map { copy, result in
            guard case .success(let number) = copy else { return End(created: nil, result: result) }
            return End(created: number, result: result)
        }
    }

    private func store(_ entries: [Entry]) async -> [Result<ItemNumber, any Error>] {
        let copies: [Result<LocatedItem, any Error>]
        if self.sharesChunks {
            copies = await entries.map { .success($0) }.continuing(self.shareChunks)
        } else {
            copies = await self.transfer.run(
                entries.map {
                    ContentTransfer.File(
                        number: $0.item.number, sizeBytes: $0.item.bytes, place: $0.place,
                        precondition: $0.precondition)
                })
        }
        return copies.map { $0.map(\.item.number) }
    }

    private func shareChunks(of entries: [Entry]) async throws -> [Result<LocatedItem, any Error>] {
        let subject = try await self.user.current(deadline: self.drives.stepDeadline)
        let changes = entries.map { entry -> ChangeItems.Change in
            .copy(
                CopyFile(
                    ItemPath(from: entry.item.number), to: entry.place, in: self.job.target.drive,
                    by: subject, missingFolders: .created, precondition: entry.precondition))
        }
        return await self.drives.change(all: changes, deadline: self.drives.stepDeadline)
    }

    /// Returns the copies of files whose names are taken.
    private func resolveConflicts(of entries: [Entry]) async -> [Result<ItemNumber, any Error>] {
        let found = await entries.tryingTwice { (entries: [Entry]) in
            let subject = try await self.user.current(deadline: self.drives.stepDeadline)
            let queries = entries.map {
                ItemQuery($0.place, in: self.job.target.drive, for: subject)
            }
            return await self.drives.query(all: queries, deadline: self.drives.stepDeadline)
        }
        var results = found.map { $0.map(\.item.number) }
        var replacements: [(index: Int, entry: Entry)] = []
        for case (let index, .success(let present)) in found.enumerated() {
            var entry = entries[index]
            guard let file = present.item.file, let wanted = entry.item.file,
                !self.job.isMarked || present.item.job?.id == self.job.id
            else {
                results[index] = .failure(DriveRefusal.nameTaken)
                continue
            }
            if file.hasBytes(of: wanted) { continue }
            results[index] = .failure(DriveRefusal.nameTaken)
            entry.precondition = .revision(present.item.revision)
            if entry.hasMoved { replacements.append((index, entry)) }
        }
        let replaced = await self.store(replacements.map(\.entry))
        for (replacement, copy) in zip(replacements, replaced) { results[replacement.index] = copy }
        return results
    }
}
