import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Primitives

/// A leader's `SyncNoteTable` for each device and drive. One table can fill only half of their
/// memory, and the user who has the most loses the one that they used longest ago.
package struct SyncNoteTables {
    private struct Key: Hashable, Sendable {
        let drive: BucketName
        let device: UInt64
    }

    let term: Term
    private var requestCount: UInt64 = 0
    private var tables: FairCache<Key, SyncNoteTable>

    package init(term: Term, capacityBytes: Int = 40 << 20) {
        self.term = term
        self.tables = FairCache(capacityBytes: capacityBytes)
    }

    /// See `SyncNoteTable.answer`.
    package mutating func answer(
        _ request: SyncNotesRequest, of tenant: Tenant, in epoch: Epoch, at now: Instant
    ) -> SyncNotesPage {
        let key = Key(drive: request.drive, device: request.device)
        // A new table's numbers begin above those of all earlier terms and dropped tables. A run
        // that began in one of those therefore counts as lost.
        var table =
            self.tables.remove(key)
            ?? SyncNoteTable(after: self.term.rawValue << 40 + self.requestCount)
        self.requestCount += 1
        let page = table.answer(request, in: epoch)
        self.tables.insert(table, for: key, sizeBytes: table.sizeBytes, of: tenant.name, at: now)
        return page
    }
}

/// What a sync client has listed and transferred in a drive, as a leader has noted it in one term.
///
/// Nextcloud's desktop client deletes without a condition, so it could delete a file that another
/// user has just added. Edges therefore delete only what the device has seen. Its requests may go
/// to any edge, so they keep their notes here. `SyncEvidence` draws the conclusions, and
/// ops/design/webdav.md has the design.
///
/// A client works in *runs*. It lists its root, then each folder whose ETag has changed, and then
/// transfers and deletes. So a folder that a run has *not* listed counts as complete on the device,
/// up to the change at which the run began.
///
/// This is soft state, in at most 20 MiB. Invariants:
///
/// - A run is reported only while the table has every listing since its start. With a gap, a listed
///   folder would count as complete, and a client could delete files that it has never seen. Losing
///   anything else only makes an item count as unseen.
/// - Notes may arrive late or twice, so an older run never replaces a newer one, and an item's
///   revision only grows.
///
/// For example, ada's laptop begins a run at change 70. It doesn't list Docs, and uploads
/// Docs/a.txt as change 75. That changes the folder's ETag, so the next run does list Docs, which
/// then no longer counts as complete by the rule above. But the upload has left a note that Docs is
/// complete up to 70, and a.txt is known at 75. If ben adds Docs/b.txt as change 80, neither note
/// covers it.
package struct SyncNoteTable: Sendable {
    /// The slot's epoch is part of the key, so notes don't survive a move of the drive.
    private struct Key: Hashable, Sendable {
        let epoch: Epoch
        let item: ItemNumber
    }

    private struct Listing {
        /// The request that reported it.
        let sequence: UInt64
        let folder: ItemState
    }

    /// A folder's latest listing, and the latest run that has started at it.
    private struct Folder {
        var listing: Listing?
        var run: SyncRun?
    }

    /// The device's copy of an item. See `ItemNotes` for the members.
    private struct Copy: Sendable {
        var revision = VersionID(rawValue: 0)
        var complete = VersionID(rawValue: 0)
        /// The last run that transferred something below the folder without having listed it. The
        /// folder is complete up to that run's change. This is kept apart from `complete`, which
        /// only grows, because a listing in the same run takes it back.
        var unlistedIn: SyncRun?
        var refusal: UInt64?
        var probe: UInt64?
    }

    /// The number of folders in a generation. Two generations are kept. Dropping a whole one,
    /// instead of single folders, lets one number say what is lost: `lostThrough`.
    package static let generationCount = 16_384
    /// The estimated size of a copy, which counts against the cache's capacity.
    private static let copyBytes = 192
    private static let folderBytes = 256

    /// The number of the current request.
    private var sequence: UInt64
    private var recent: [Key: Folder] = [:]
    private var older: [Key: Folder] = [:]
    /// The last request that may have added to `older`.
    private var olderThrough: UInt64
    /// The last request whose listings may be missing.
    private var lostThrough: UInt64
    /// The folders that were probed since the last run began.
    private var probedCount = 0
    /// These may be evicted one by one, since a missing copy only counts as unseen.
    private var copies = SieveCache<Key, Copy>(capacityBytes: 12 << 20)

    fileprivate init(after sequence: UInt64) {
        (self.sequence, self.olderThrough, self.lostThrough) = (sequence, sequence, sequence)
    }

    /// An estimate, in which an empty table counts as two folders.
    fileprivate var sizeBytes: Int {
        (2 + self.recent.count + self.older.count) * Self.folderBytes + self.copies.sizeBytes
    }

    /// Adds a request's notes, and returns those that it asks for.
    ///
    /// - Parameter epoch: The epoch in which the group owns the drive's slot.
    mutating func answer(_ request: SyncNotesRequest, in epoch: Epoch) -> SyncNotesPage {
        self.sequence += 1
        let key = { Key(epoch: epoch, item: $0) }
        for note in request.notes {
            switch note {
            case .runStarted(let run, let folder): self.start(run, at: key(folder))
            case .listed(let folder, let ancestors):
                self.noteListing(of: folder, key(folder.number), in: self.run(ancestors.map(key)))
            case .transferred(let item, let ancestors):
                self.noteTransfer(of: item, at: ancestors.map(key))
            case .refused(let folders):
                let sequence = self.sequence
                for folder in folders { self.updateCopy(key(folder)) { $0.refusal = sequence } }
            case .probed(let folders): self.noteProbe(of: folders.map(key))
            }
        }
        let run = self.run(request.ancestors.map(key))
        return SyncNotesPage(
            position: SyncPosition(epoch: epoch, sequence: self.sequence), run: run,
            items: request.items.map { self.notes(on: key($0), in: run) })
    }

    // MARK: Adding

    private mutating func start(_ run: SyncRun, at key: Key) {
        let latest = self.folder(key)?.run?.start.sequence ?? 0
        // Positions of different epochs can't be compared, and a move loses the listings.
        guard run.start.epoch == key.epoch, run.start.sequence > latest else { return }
        self.updateFolder(key) { $0.run = run }
        self.probedCount = 0
    }

    /// Drops a probe if the next run would list more folders than the table keeps. That run would
    /// be lost, and so would all after it. The deletion is simply probed in a later run.
    private mutating func noteProbe(of folders: [Key]) {
        guard self.probedCount + folders.count <= Self.generationCount / 2 else { return }
        self.probedCount += folders.count
        let sequence = self.sequence
        for key in folders {
            self.updateCopy(key) { ($0.refusal, $0.probe) = (sequence, sequence) }
        }
    }

    private mutating func noteListing(of folder: ItemState, _ key: Key, in run: SyncRun?) {
        let listing = Listing(sequence: self.sequence, folder: folder)
        self.updateFolder(key) { $0.listing = listing }
        if self.copies.peek(key)?.probe != nil { self.updateCopy(key) { $0.probe = nil } }
        // A client lists before it transfers, so that transfer was a late note of an earlier run.
        if run != nil, self.copies.peek(key)?.unlistedIn == run {
            self.updateCopy(key) { $0.unlistedIn = nil }
        }
    }

    /// Notes what a transfer shows about the device's copies of an item and of the folders above
    /// it.
    ///
    /// - Parameter ancestors: The path from the top down, including the item.
    private mutating func noteTransfer(of item: ItemState, at ancestors: [Key]) {
        let run = self.run(ancestors)
        for key in ancestors {
            let (isItem, listing) = (key.item == item.number, self.listing(key, in: run))
            self.updateCopy(key) { copy in
                if isItem { copy.revision = max(copy.revision, item.revision) }
                if let listing {
                    // The device has something in this folder, so it has the folder as listed.
                    copy.revision = max(copy.revision, listing.folder.revision)
                } else if let run, item.isFolder || !isItem, copy.unlistedIn != run {
                    // The run has skipped this folder, so the device had all of it. What an earlier
                    // run has shown can't be taken back any more, and moves to `complete`.
                    copy.complete = max(copy.complete, copy.unlistedIn?.change ?? copy.complete)
                    copy.unlistedIn = run
                }
            }
        }
    }

    private mutating func updateFolder(_ key: Key, _ change: (inout Folder) -> Void) {
        var folder = self.folder(key) ?? Folder()
        change(&folder)
        if self.recent.count == Self.generationCount {
            // This drops `older`, and with it every run that may have had a listing there.
            (self.lostThrough, self.olderThrough) = (self.olderThrough, self.sequence)
            (self.older, self.recent) = (self.recent, [:])
        }
        self.recent[key] = folder
    }

    private mutating func updateCopy(_ key: Key, _ change: (inout Copy) -> Void) {
        var copy = self.copies.peek(key) ?? Copy()
        change(&copy)
        self.copies.insert(copy, for: key, sizeBytes: Self.copyBytes)
    }

    // MARK: Reading

    private func folder(_ key: Key) -> Folder? { self.recent[key] ?? self.older[key] }

    /// Returns the latest run that began at one of these folders, among those that have lost no
    /// listing.
    private func run(_ ancestors: [Key]) -> SyncRun? {
        ancestors.compactMap { self.folder($0)?.run }
            .filter { $0.start.sequence > self.lostThrough }
            .max { $0.start.sequence < $1.start.sequence }
    }

    /// Returns a folder's listing, unless it is from before the run.
    private func listing(_ key: Key, in run: SyncRun?) -> Listing? {
        guard let run, let listing = self.folder(key)?.listing else { return nil }
        return listing.sequence >= run.start.sequence ? listing : nil
    }

    private mutating func notes(on key: Key, in run: SyncRun?) -> ItemNotes {
        var notes = ItemNotes()
        notes.listed = self.listing(key, in: run)?.folder.change
        guard let copy = self.copies.value(for: key) else { return notes }
        notes.revision = copy.revision
        notes.complete = max(copy.complete, copy.unlistedIn?.change ?? copy.complete)
        (notes.refusal, notes.probe) = (copy.refusal, copy.probe)
        return notes
    }
}
