import Catalog
import ClusterClient
import Cryptography
import FileClient
import IORuntime
import OrderedStorage
import Primitives

/// Creates and prunes the backups of a running cluster. The client must be a meta node's or the
/// operator's, and the caller must run on its loop.
///
/// The cluster keeps changing during a backup. So the backup hold keeps a deleted file's chunks
/// until they are copied, and a *view* pins each group's rows at one log index. Rows and chunks go
/// into *packs*, files that all backups in the repository share. The *scrub* first verifies some of
/// the existing packs, so that the new backup doesn't inherit their damage. The backup's own file
/// is written last, so an interrupted run leaves no backup. See `ops/design/backup.md`.
package struct BackupRun: Sendable {
    /// How often the views are opened before they cover each slot once, and the pause in between.
    private static let viewAttempts = 40
    private static let viewPause = Duration.milliseconds(500)
    /// How often the rows are read, if nodes fail meanwhile.
    private static let rowAttempts = 3
    /// The pause before another attempt, in which a damaged leader can hand its group over.
    private static let rowPause = Duration.seconds(3)
    /// How long a versioned bucket keeps what a prune has deleted, so that `--as-of` can read it.
    private static let versionLifetime = Duration.seconds(30 * 86_400)

    let cluster: ClusterClient
    let id: ClusterID
    let storage: WatchedStorage
    let masterKeys: MasterKeyRing
    let environment: any Environment
    /// Receives a line of progress every few seconds.
    package var report: @Sendable (String) -> Void = { _ in }
    package var indexPlace: IndexPlace?
    /// The share of the repository that a backup verifies and repairs first, from 0 to 1.
    package var verifiedShare = 1.0 / 30
    /// Whether the operator confirms that the repository's backups are this cluster's to prune,
    /// that its lock may be weaker than before, and that an empty destination gets a new history.
    package var adoptsForeign = false
    /// The directories that may have a node's data, if they are on this machine.
    package var dataDirectories: [String] = []
    /// Whether a new destination may be on the file system of one of those.
    package var allowsDataDisk = false
    /// Replaces the cluster's recovery key.
    package var newRecoveryKey: RecoveryRecipient?
    /// Whether the operator has shown that they have the key. Until then the former one still opens
    /// the earlier backups, since it may be the only one that they have saved.
    package var isRecoveryKeyTyped = false
    /// Called if the destination has a later backup of this cluster than the cluster knows.
    package var didGoBackInTime: @Sendable () async throws -> Void = {}

    package init(
        cluster: ClusterClient, id: ClusterID, storage: any RepositoryStorage,
        masterKeys: MasterKeyRing, environment: any Environment
    ) {
        self.cluster = cluster
        self.id = id
        self.storage = WatchedStorage(storage, for: cluster)
        self.masterKeys = masterKeys
        self.environment = environment
    }

    /// A new backup, and how much it has added to the repository.
    package struct Created: Sendable {
        package let backup: BackupRecord
        package let writtenBytes: UInt64
        /// The damage that it has found in the repository, and doesn't depend on.
        package let damage: [String]
        /// A backup that this cluster didn't make, because of which nothing is pruned.
        package let foreign: String?
    }

    /// Creates a backup. After a failure, the next one reuses the packs that were written.
    ///
    /// It leaves out the chunks that no store supplies: see `BackupRecord.missingCount`.
    ///
    /// - Parameter interval: That of the schedule which will create the next one, if any.
    /// - Throws: `BackupError` if there is no new backup, or the cluster hasn't recorded it.
    @discardableResult
    package func create(interval: Duration? = nil) async throws -> Created {
        try await self.holding { hold, store in
            try await self.create(under: hold, store, interval: interval)
        }
    }

    /// Deletes the backups that `retention` doesn't keep, and what only they needed.
    ///
    /// - Throws: Without deleting anything, `BackupError.foreignBackup`, or `.damaged` if the rows
    ///   of a remaining backup can't be read.
    @discardableResult
    package func prune(keeping retention: BackupRetention) async throws -> RepositoryPrune.Summary {
        try await self.holding { hold, store in
            try await self.prune(keeping: retention, freesSpace: true, under: hold, store)
        }
    }

    /// Reads a backup with this run's index, so that only the headers of new packs are read.
    ///
    /// - Throws: `BackupError` if the repository can't be opened or indexed, or the error of
    ///   `body`.
    package func reading(
        _ backup: BackupRecord, _ body: (BackupReader) async throws -> Void
    ) async throws {
        let repository = try await self.open(self.storage)
        try await self.withIndex { store in
            var blobs = BlobIndex(repository: repository, store: store)
            try await blobs.refresh()
            try await body(BackupReader(backup: backup, blobs: blobs))
        }
    }

    /// Throws `BackupError.stalled` if the destination doesn't respond.
    package func probe() async throws {
        do { _ = try await self.storage.entries(in: "\(self.id)") } catch {
            if case BackupError.stalled = error { throw error }
        }
    }

    /// The destination, and the repository in it, unless they are in a bucket.
    package var directories: (location: String, repository: String)? {
        let location = self.storage.location
        return self.storage.base is DirectoryStorage ? (location, "\(location)/\(self.id)") : nil
    }

    /// The destination as group 0 records it.
    var place: String { String(repairing: Array(self.storage.place.utf8.suffix(255))) }

    private var progress: ProgressReporter {
        ProgressReporter(self.environment, steps: self.storage.steps, to: self.report)
    }

    func status() async throws -> BackupStatus? {
        try await BackupStatus.read(
            from: self.cluster, by: self.environment.now + ActiveHold.callTimeout)
    }

    func open(
        _ storage: any RepositoryStorage, with secret: RepositorySecret? = nil
    ) async throws -> Repository {
        try await Repository.open(
            storage, of: self.id, with: secret ?? .masterKeys(self.masterKeys),
            environment: self.environment)
    }

    /// Runs `body` under the hold, with the index open.
    func holding<Value>(
        _ body: (ActiveHold, IndexStore) async throws -> Value
    ) async throws -> Value {
        try await ActiveHold.holding(in: self.cluster, self.environment, steps: self.storage.steps)
        { (hold) async throws -> Value in
            try await self.withIndex { store in try await body(hold, store) }
        }
    }

    private func withIndex<Value>(
        _ body: (IndexStore) async throws -> Value
    ) async throws -> Value {
        let store = try await IndexStore.open(self.indexPlace, self.environment)
        let result: Result<Value, any Error>
        do { result = .success(try await body(store)) } catch { result = .failure(error) }
        await self.environment.blocking(.cache) { store.close() }
        return try result.get()
    }

    func prune(
        keeping retention: BackupRetention, freesSpace: Bool, under hold: ActiveHold,
        _ store: IndexStore
    ) async throws -> RepositoryPrune.Summary {
        let repository = try await self.open(try await self.storage.forWriting())
        let history = BackupHistory(of: repository, in: try await self.status(), self, under: hold)
        try history.requireLock()
        if let id = try await repository.laterMasterKey() { throw BackupError.laterMasterKey(id) }
        try await history.list()
        if let name = history.head.foreign { throw BackupError.foreignBackup(name: name) }
        try await history.requireAllBackups()
        var prune = RepositoryPrune(
            BlobIndex(repository: repository, store: store), history, self.progress)
        let summary = try await prune.run(keeping: retention, freesSpace: freesSpace)
        try await history.record()
        guard freesSpace else { return summary }
        let packs = repository.root + RepositoryFormat.packs
        do {
            try await repository.storage.expireRemoved(
                in: (0...UInt8.max).map { "\(packs)/\(Hex.encode([$0]))" },
                before: self.environment.wallClock + (.zero - Self.versionLifetime))
        } catch BackupError.storage(let reason) {
            // A key that may not delete versions protects them on purpose.
            self.report("the bucket keeps old versions: \(reason)")
        }
        return summary
    }

    func create(
        under hold: ActiveHold, _ store: IndexStore, interval: Duration?
    ) async throws -> Created {
        var progress = self.progress
        let (time, storage) = (self.cluster.clock.time, try await self.storage.forWriting())
        let (lockedUntil, state) = (storage.lockedUntil, try await self.clusterState())
        let (isNew, isOnDataDisk) = try await self.checkDestination(
            state.status, isUnattended: self.isUnattended(interval))
        try await self.requireOutsideCluster()
        // Views check the master keys, which a new repository needs first. Otherwise they wait for
        // the scrub, because they pin disk space.
        var views = isNew ? try await self.openViews(under: hold) : []
        let repository = try await Repository.openOrCreate(
            storage, of: self.id, masterKeys: self.masterKeys, environment: self.environment)
        let history = BackupHistory(of: repository, in: state.status, self, under: hold)
        history.remember(try await self.aliases())
        // A node knows only its own disks, so only the operator's command can take that back.
        if state.hasRecoveryKeys, isOnDataDisk || !self.isUnattended(interval) {
            history.destination.isOnDataDisk = isOnDataDisk
        }
        if !self.adoptsForeign { try history.requireLock() }
        let (scrub, previous) = try await self.prepare(
            repository, history, store, state, isNew: isNew)

        var packs = PackWriter(repository)
        var rows = RowCopy(from: self.cluster, to: scrub.blobs, after: previous)
        for attempt in 1...Self.rowAttempts {
            if attempt > 1 || !isNew { views = try await self.openViews(under: hold) }
            do {
                try await rows.copy(views, into: &packs, &progress)
                break
            } catch {
                guard case BackupError.cluster = error, attempt < Self.rowAttempts else {
                    throw error
                }
                try await self.cluster.loop.pause(for: Self.rowPause)
            }
        }
        try await self.requireSpace(for: rows.missingBytes + 2 * UInt64(packs.blobBytes))
        try await packs.flush()
        var chunks = ChunkCopy(from: self.cluster, to: repository)
        let missingCount = try await chunks.copy(
            rows.missingBytes, listedIn: store, into: &packs, &progress)

        // Where the hold has lapsed, the missing chunks may be those of files deleted since.
        for view in views where missingCount > 0 { try await hold.confirm(in: view.group) }
        try await self.confirm(packs, and: scrub.blobs, history)
        let backup = BackupRecord(
            time: time, sequence: BackupRecord.sequence(of: history.newest) + 1,
            masterKeys: try await self.keysInUse(by: views, in: repository, history, state),
            groups: rows.groups,
            sizeBytes: rows.sizeBytes, missingCount: missingCount, scrubPosition: scrub.position,
            lockedUntil: lockedUntil)
        let damage = scrub.damage + [history.loss].compactMap { $0 }
        if self.verifiedShare >= 1, interval == nil { history.head.damaged = nil }
        if !damage.isEmpty { history.head.damaged = time }
        if self.adoptsForeign { history.head.foreign = nil }
        try await history.add(backup, interval: interval)
        return Created(
            backup: backup, writtenBytes: packs.writtenBytes, damage: damage,
            foreign: history.head.foreign)
    }

    private func isUnattended(_ interval: Duration?) -> Bool {
        interval != nil && self.cluster.node != CommandProposer.operatorNode
    }

    /// Checks that the destination still has the packs on which a new backup relies.
    private func confirm(
        _ packs: PackWriter, and blobs: BlobIndex, _ history: BackupHistory
    ) async throws {
        try await history.hold.confirm()
        try await blobs.repository.requirePresent()
        let before = history.names
        try await history.list()
        let changed = BackupError.changed(location: self.storage.location)
        history.destination.packCount += packs.packCount
        guard try await blobs.countPacks() >= history.destination.packCount else { throw changed }
        // The count can mislead if the list of backups has changed: a clone of this cluster may
        // have pruned packs that this backup needs, and added as many. So then check each pack.
        guard history.names != before else { return }
        if try await blobs.hasLostPacks(or: packs.firstPack) { throw changed }
    }

    /// Indexes, verifies and locks what the repository has. Also returns its newest backup.
    private func prepare(
        _ repository: Repository, _ history: BackupHistory, _ store: IndexStore,
        _ state: ClusterState, isNew: Bool
    ) async throws -> (RepositoryScrub, BackupRecord?) {
        var previous: BackupRecord?
        let later = try await repository.laterMasterKey()
        var corrupt =
            later == nil ? try await repository.removeForgedBackups(under: history.hold) : []
        let foreign = history.head.foreign
        try await history.list()
        // Once it is known, each further foreign backup may be a running clone's.
        if foreign == nil, history.head.foreign != nil { try await self.didGoBackInTime() }
        if history.head.foreign != foreign, history.head.foreign != nil {
            // The operator may have replaced the recovery key in the time that was lost.
            if try await Repository.hasRecoveryKey(
                otherThan: history.status.recoveryKey, in: repository.storage, at: repository.root)
            {
                history.status.recoveryKey = nil
            }
            try await history.record()
        }
        if let later { throw BackupError.laterMasterKey(later) }
        do { previous = try await repository.backup() } catch let error as BackupError {
            if error != .noBackup(name: nil) { try await repository.tolerate(error) }
        }
        var scrub = RepositoryScrub(
            blobs: BlobIndex(repository: repository, store: store), history: history,
            progress: self.progress,
            position: previous?.scrubPosition ?? "")
        let lost = try await history.refresh(&scrub.blobs)
        if let until = repository.storage.lockedUntil,
            until != previous?.lockedUntil || repository.storage.lock ?? .unlocked != history.lock
        {
            let weak = try await repository.extendLocks(of: scrub.blobs, &scrub.progress)
            scrub.weaklyLocked = weak
        }
        // If the disk was unmounted or swapped meanwhile, `storeKeys` would take the key files for
        // lost, and write them into the bare mount point or over another repository's.
        if !isNew { try await repository.requirePresent() }
        corrupt += try await self.storeKeys(in: repository, history, state)
        scrub.damage += lost + corrupt.map { "\($0) is corrupt" }
        try await scrub.run(share: self.verifiedShare)
        return (scrub, previous)
    }

    /// Refuses to copy chunks that don't fit, or would leave a prune no space to rewrite a pack.
    private func requireSpace(for sizeBytes: UInt64) async throws {
        let needed = sizeBytes + sizeBytes / 100 + min(sizeBytes / 4, UInt64(PackWriter.packBytes))
        guard let free = try await self.storage.freeBytes(), free < needed else { return }
        throw BackupError.full(
            "the backup needs \(TransferText.size(needed)), but \(self.storage.location) has only "
                + "\(TransferText.size(free)) free")
    }

    /// Returns a view of every group, in order, which together own each slot exactly once.
    private func openViews(under hold: ActiveHold) async throws -> [GroupView] {
        let open = { @Sendable (group: GroupID) async throws -> GroupView in
            try await BackupError.mapping {
                try await GroupView.open(
                    group, holder: hold.holder, in: self.cluster,
                    deadline: self.environment.now + ActiveHold.callTimeout)
            }
        }
        for _ in 0..<Self.viewAttempts {
            let groups = try await hold.suspendDeletion()
            var views = [try await open(.system)]
            for view in await groups.concurrentResults(open) {
                views.append(try view.get())
            }
            // The views are from slightly different moments. A slot that moves in between can be in
            // two of them or in none, and the backup would then repeat or lack its buckets.
            let owned = views.flatMap(\.slots).reduce(SlotTally()) { $0 + SlotTally($1) }
            guard owned == self.cluster.groupTable?.tally else {
                try await self.cluster.loop.pause(for: Self.viewPause)
                continue
            }
            for keys in views.map(\.masterKeys) {
                for id in keys.secrets.map(\.key) + [keys.wrapping].compactMap({ $0 }) {
                    guard self.masterKeys[id] != nil else { throw BackupError.masterKeyMissing(id) }
                }
            }
            return views
        }
        throw BackupError.cluster(.unavailable("a slot move doesn't finish; see 'holdfast slots'"))
    }
}
