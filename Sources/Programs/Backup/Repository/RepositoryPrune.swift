import Catalog
import FileClient
import OrderedStorage
import Primitives

/// Deletes old backups, and the blobs that no remaining backup needs.
///
/// **The problem.** A backup repository stores *blobs*: chunks, and *pages* of metadata rows.
/// Backups share them, and many blobs are stored together in one immutable file, a *pack*. So
/// deleting a backup frees almost nothing by itself. The prune *marks* every blob that a kept
/// backup needs, in a local table (`IndexStore.work`), and then *sweeps* the packs. Whatever it
/// fails to mark is deleted permanently. It can crash at any point, and the repository may already
/// be damaged.
///
/// **Invariants.**
///
/// - Nothing is swept unless marking has finished for all kept backups.
/// - The absence of a mark is not enough. The marks are also counted for each pack, in memory, and
///   the sweep stops at a pack in which it finds fewer.
/// - Backups are deleted before their packs, so a crash leaves no backup that has lost its blobs.
/// - A pack is deleted only after its needed blobs are durable in another.
/// - Of a blob in several packs, copies are dropped only in favor of a pack that was read and found
///   intact, its *keeper*. Without one, all copies stay.
/// - No backup runs meanwhile, as it could reuse an unmarked blob. The caller's backup hold keeps
///   new ones out, and `BackupHistory` warns later ones of a deletion that outlasts the hold.
///
/// **Example.** Monday's backup needs the blobs a, b and c, and Tuesday's needs c and d. All are 4
/// MiB. Pack P has a, Q has b and c, and R has d. Only Tuesday's is kept, so c and d are marked,
/// and Monday's is deleted. P is deleted outright. Q is half garbage, so c is written to a new pack
/// S, and then Q is deleted. R stays. After a crash between those two steps, c is in both Q and S,
/// and the next prune picks one as its keeper.
package struct RepositoryPrune {
    package struct Summary: Equatable, Sendable {
        package var deletedBackups: [String] = []
        package var freedBytes: UInt64 = 0
        /// Kept backups that have lost data since they were made. Older ones may lack it too.
        package var damagedBackups: [String] = []
    }

    /// A pack is rewritten once a quarter of it is garbage.
    private static let garbageDivisor = 4
    private static let marksPerWrite = 4_096

    private var blobs: BlobIndex
    private let history: BackupHistory
    private var progress: ProgressReporter
    private var summary = Summary()
    /// Whether each pack that shares a blob with another is free of damage.
    private var soundness: [String: Bool] = [:]

    /// The number of marked blobs that each pack must keep, by the hash of its path.
    private var markCounts: [UInt64: Int] = [:]

    private var repository: Repository { self.blobs.repository }

    init(_ blobs: BlobIndex, _ history: BackupHistory, _ progress: ProgressReporter) {
        (self.blobs, self.history, self.progress) = (blobs, history, progress)
    }

    /// Deletes the backups that `retention` doesn't keep.
    ///
    /// - Parameter freesSpace: Whether to delete blobs too, which takes reading every backup. It
    ///   may be `false` only just after a backup, because the newest isn't checked then.
    /// - Throws: `.damaged`, before any backup is deleted, if marking can't read a kept backup's
    ///   metadata or finds that the newest has lost data.
    mutating func run(
        keeping retention: BackupRetention, freesSpace: Bool
    ) async throws -> Summary {
        let (history, names) = (self.history, self.history.names)
        let kept = retention.kept(of: names).union(try await self.lastBeforeLosses(in: names))
        var isWhole = true
        if freesSpace {
            try await history.refresh(&self.blobs)
            // An interrupted run has left marks. With them, `markChunks` would skip pages whose
            // chunks were never marked.
            try await self.blobs.store.clearWork()
            // This is first, so that old backups aren't deleted in favor of unreadable ones. It
            // begins with the newest, because a shared page's missing chunks are counted only once.
            for name in names.reversed() where kept.contains(name) {
                let backup = try await self.repository.backup(named: name)
                let missing = try await self.mark(backup)
                // `missingCount` is what the backup lacked when it was made. More is new damage.
                if missing > backup.missingCount { try await history.recordDamage() }
                guard name != names.last || missing <= backup.missingCount else {
                    throw BackupError.damaged(
                        "the newest backup has lost some data; create another one first")
                }
                if missing > backup.missingCount { self.summary.damagedBackups.append(name) }
                isWhole = isWhole && missing == 0
            }
        }
        for name in names where !kept.contains(name) {
            try await history.deleteBackup(name)
            self.summary.deletedBackups.append(name)
        }
        guard freesSpace else { return self.summary }
        // A pack with an unreadable header may have what a backup lacks, so it goes only if no kept
        // backup lacks anything.
        for pack in self.blobs.survey.unreadable where isWhole {
            try await history.deletePack(RepositoryFormat.copies(of: pack))
        }
        try await self.repository.remove(self.blobs.survey.leftovers, under: history.hold)
        try await self.sweep()
        try await self.blobs.store.clearWork()
        return self.summary
    }

    /// While the newest backup lacks files, returns the last backup before each loss. It may have
    /// the only readable version of such a file.
    ///
    /// If five backups, oldest first, lack 0, 0, 2, 2 and 5 chunks, these are the second and the
    /// fourth.
    private func lastBeforeLosses(in names: [String]) async throws -> [String] {
        var (kept, later): ([String], UInt64?) = ([], nil)
        for name in names.reversed() where later != 0 {
            let missing = try await self.repository.backup(named: name).missingCount
            if let later, missing < later { kept.append(name) }
            later = missing
        }
        return kept
    }

    // MARK: Marking

    /// Marks the blobs of a backup as needed. Returns how many are missing, in the pages that no
    /// backup marked before has too.
    private mutating func mark(_ backup: BackupRecord) async throws -> Int {
        var missing = 0
        do {
            for group in backup.groups {
                missing += try await self.mark(group.pageLists)
                for family in CatalogFamilies.all {
                    let pages = try await self.blobs.pages(of: group, in: family)
                    missing += try await self.mark(pages.flatMap(\.layers))
                    guard family == CatalogFamilies.rows else { continue }
                    for page in pages.covering(BackupRows.chunks) {
                        self.progress.report("reading backup \(backup.name)")
                        missing += try await self.markChunks(in: page, of: group)
                    }
                }
            }
        } catch BackupError.damaged(let what) {
            throw BackupError.damaged("backup \(backup.name): \(what)")
        }
        return missing
    }

    /// Marks the chunks that a page's rows reference, and returns how many of the group's own are
    /// missing. Backups share most pages, so each is read only once.
    private mutating func markChunks(
        in page: BackupPage, of group: BackupRecord.Group
    ) async throws -> Int {
        // The extra byte keeps this note apart from the mark of a blob with the same ID.
        let key = page.digest.indexKey + [0]
        guard try await self.blobs.store.use({ try $0.get(IndexStore.work, key) == nil }) else {
            return 0
        }
        try await self.blobs.store.write { $0.put(IndexStore.work, key, []) }
        var chunks = try await self.blobs.rows(of: page).referencedChunks()
        let owned = chunks.partition { group.owns($0.key.slot) }
        let ids = chunks.map { BlobID($0.key.name, checksum: $0.checksum) }
        // The chunks before `owned` are in slots that this group didn't own, so their absence is no
        // loss. But another backup may have the same page and own those slots, and the page won't
        // be read again.
        _ = try await self.mark(Array(ids[..<owned]))
        return try await self.mark(Array(ids[owned...]))
    }

    /// Marks blobs, each with the pack that is to keep it if several have it. Counts the missing.
    private mutating func mark(_ ids: [BlobID]) async throws -> Int {
        var missing = 0
        for batch in ids.batches(of: Self.marksPerWrite) {
            let locations = try await self.blobs.locations(of: batch)
            missing += locations.count { $0.isEmpty }
            var keepers: [BlobID: String] = [:]
            for (id, places) in zip(batch, locations) where places.count > 1 {
                for place in places where keepers[id] == nil {
                    if try await self.isSound(place.pack) { keepers[id] = place.pack }
                }
            }
            try await self.count(batch, at: locations, keptIn: keepers)
            try await self.blobs.store.write {
                for id in batch {
                    $0.put(IndexStore.work, id.indexKey, Array(keepers[id, default: ""].utf8))
                }
            }
        }
        return missing
    }

    /// Adds the blobs that have no mark yet to `markCounts`.
    private mutating func count(
        _ ids: [BlobID], at locations: [[BlobIndex.Location]], keptIn keepers: [BlobID: String]
    ) async throws {
        var unmarked = try await self.blobs.store.use { store in
            Set(try ids.filter { try store.get(IndexStore.work, $0.indexKey) == nil })
        }
        for (id, places) in zip(ids, locations) where unmarked.remove(id) != nil {
            for pack in keepers[id].map({ [$0] }) ?? places.map(\.pack) {
                self.markCounts[StableHash.of(pack.utf8), default: 0] += 1
            }
        }
    }

    /// Returns whether a pack is intact, and so may be a keeper.
    ///
    /// An intact blob isn't enough: only this process's cache may still have the pack's header.
    private mutating func isSound(_ pack: String) async throws -> Bool {
        if let known = self.soundness[pack] { return known }
        // An irregular pack has the wrong size, lacks its second copy, was overwritten, or is being
        // deleted. Even if it reads well now, it must not become a blob's only pack.
        guard !self.blobs.survey.irregular.contains(pack) else { return false }
        var isSound = false
        do {
            isSound = try await self.blobs.inspect(pack).corrupt.isEmpty
        } catch { try await self.repository.tolerate(error) }
        self.soundness[pack] = isSound
        return isSound
    }

    // MARK: Sweeping

    private struct PackUse: Sendable {
        let pack: String
        let needed: [PackEntry]
        let garbageBytes: Int
    }

    private func use(of pack: String) async throws -> PackUse {
        let entries = try await self.blobs.header(of: pack).entries
        let needed = try await self.blobs.store.use { store in
            try entries.filter { entry in
                let keeper = try store.get(IndexStore.work, entry.id.indexKey)
                // No mark means garbage. An empty mark keeps the blob in every pack that has it,
                // and a pack's name keeps it only there.
                return keeper == [] || keeper == Array(pack.utf8)
            }
        }
        guard needed.count >= self.markCounts[StableHash.of(pack.utf8)] ?? 0 else {
            throw self.blobs.store.reject("it has lost marks of blobs that backups need")
        }
        return PackUse(
            pack: pack, needed: needed, garbageBytes: entries.sealedBytes - needed.sealedBytes)
    }

    private mutating func sweep() async throws {
        let blobs = self.blobs
        // Unused packs are first, which needs no space, and makes some for rewriting the others.
        try await blobs.forEachPack { pack in
            self.progress.report("checking \(pack)")
            let use = try await self.use(of: pack)
            if use.needed.isEmpty { try await self.rewrite([use]) }
        }
        let freeBytes = try await self.repository.storage.freeBytes() ?? .max
        // A batch exists twice until its old packs are deleted, so it must fit the free space.
        let maxBytes = min(PackWriter.packBytes, Int(freeBytes / 4))
        var (batch, batchBytes): ([PackUse], Int) = ([], 0)
        try await blobs.forEachPack { pack in
            self.progress.report("checking \(pack)")
            let use = try await self.use(of: pack)
            let bytes = use.needed.sealedBytes
            guard use.garbageBytes * Self.garbageDivisor >= use.garbageBytes + bytes else { return }
            if batchBytes + bytes > maxBytes {
                try await self.rewrite(batch)
                (batch, batchBytes) = ([], 0)
            }
            batch.append(use)
            batchBytes += bytes
        }
        try await self.rewrite(batch)
    }

    /// Moves the needed blobs of some packs into a new one. Damaged packs are left to the scrub.
    private mutating func rewrite(_ uses: [PackUse]) async throws {
        var writer = PackWriter(self.repository)
        var emptied = uses.filter(\.needed.isEmpty)
        for use in uses where !use.needed.isEmpty {
            self.progress.report("rewriting \(use.pack)")
            let needed = Set(use.needed.map(\.id))
            var intact: [PackWriter.Blob] = []
            do { intact = try await self.blobs.inspect(use.pack).intact } catch {
                try await self.repository.tolerate(error)
            }
            // A pack stays unless all that is needed of it can be copied.
            guard needed.isSubset(of: intact.map(\.id)) else { continue }
            for blob in intact where needed.contains(blob.id) { try await writer.add(blob) }
            emptied.append(use)
        }
        // Until this returns, the copied blobs may be only in memory.
        try await writer.flush()
        self.history.destination.packCount += writer.packCount
        for use in emptied {
            try await self.blobs.delete(use.pack, in: self.history)
            self.summary.freedBytes += UInt64(use.garbageBytes)
        }
    }
}
