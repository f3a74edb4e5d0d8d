import Catalog
import ClusterClient
import Cryptography
import IORuntime
import OrderedStorage
import Primitives

/// Creates and prunes the backups of a running cluster. The client must be a meta node's or the
/// operator's, and the caller must run on its loop.
package struct BackupRun: Sendable {
    /// How often the views are opened before they cover each slot once, and the pause in between.
    private static let viewAttempts = 40
    private static let viewPause = Duration.milliseconds(500)
    /// How often the rows are read, if nodes fail meanwhile.
    private static let rowAttempts = 3

    let cluster: ClusterClient
    let id: ClusterID
    let storage: any RepositoryStorage
    let masterKeys: MasterKeyRing
    let environment: any Environment
    /// Receives a line of progress every few seconds.
    package var report: @Sendable (String) -> Void = { _ in }

    package init(
        cluster: ClusterClient, id: ClusterID, storage: any RepositoryStorage,
        masterKeys: MasterKeyRing, environment: any Environment
    ) {
        (self.cluster, self.id, self.storage) = (cluster, id, storage)
        (self.masterKeys, self.environment) = (masterKeys, environment)
    }

    /// A new backup, and how much it has added to the repository.
    package struct Created: Sendable {
        package let backup: BackupRecord
        package let writtenBytes: UInt64
    }

    /// Creates a backup. After a failure, the next one reuses the packs that were written.
    ///
    /// - Throws: `BackupError` if the backup is incomplete, or the cluster hasn't recorded it.
    @discardableResult
    package func create() async throws(BackupError) -> Created {
        try await ActiveHold.holding(in: self.cluster, self.environment) {
            hold async throws(BackupError) in try await self.create(under: hold, interval: nil)
        }
    }

    /// Deletes all but the newest `count` backups, and what only they needed.
    ///
    /// - Throws: `BackupError.damaged`, without deleting any pack, if the rows of a remaining
    ///   backup can't be read.
    @discardableResult
    package func prune(keeping count: Int) async throws(BackupError) -> RepositoryPrune.Summary {
        try await ActiveHold.holding(in: self.cluster, self.environment) {
            hold async throws(BackupError) in try await self.prune(keeping: count, under: hold)
        }
    }

    func prune(
        keeping count: Int, under hold: ActiveHold
    ) async throws(BackupError) -> RepositoryPrune.Summary {
        let repository = try await Repository.open(
            self.storage, of: self.id, masterKeys: self.masterKeys, environment: self.environment)
        var prune = RepositoryPrune(
            repository, under: hold, ProgressReporter(self.environment, to: self.report))
        return try await prune.run(keeping: count)
    }

    func create(under hold: ActiveHold, interval: Duration?) async throws(BackupError) -> Created {
        var progress = ProgressReporter(self.environment, to: self.report)
        let time = self.cluster.clock.time
        var views = try await self.openViews(under: hold)
        let repository = try await Repository.openOrCreate(
            self.storage, of: self.id, masterKeys: self.masterKeys, environment: self.environment)
        var packs = PackWriter(repository)
        var rows = try await RowCopy(from: self.cluster, to: repository)
        for attempt in 1...Self.rowAttempts {
            do throws(BackupError) {
                try await rows.copy(views, into: &packs, &progress)
                break
            } catch {
                guard case .cluster = error, attempt < Self.rowAttempts else { throw error }
                views = try await self.openViews(under: hold)
            }
        }
        var chunks = ChunkCopy(from: self.cluster, to: repository)
        try await chunks.copy(rows.missingChunks, into: &packs, &progress)

        let backup = BackupRecord(
            time: time,
            position: rows.previous.map { max(time, $0.position + .milliseconds(1)) } ?? time,
            masterKeys: self.masterKeys, groups: rows.groups,
            sizeBytes: rows.sizeBytes)
        // A prune by another holder may have deleted blobs that this backup relies on.
        try await hold.confirm()
        try await repository.add(backup)
        let status = BackupStatus(
            time: backup.time, interval: interval, masterKeys: self.masterKeys.ids)
        _ = try await BackupError.mapping { () async throws(ClusterError) in
            try await self.cluster.submitIdempotent(
                RecordBackup(status), deadline: self.environment.now + ActiveHold.callTimeout)
        }
        for id in views[0].masterKeys.retired where self.masterKeys[id] == nil {
            try await repository.remove("\(RepositoryFormat.keys)/\(id)")
        }
        return Created(backup: backup, writtenBytes: packs.writtenBytes)
    }

    /// Returns a view of every group, in order, which together own each slot exactly once.
    private func openViews(under hold: ActiveHold) async throws(BackupError) -> [GroupView] {
        try await hold.suspendDeletion()
        let open = { @Sendable (group: GroupID) async throws(BackupError) -> GroupView in
            try await BackupError.mapping { () async throws(ClusterError) in
                try await GroupView.open(
                    group, holder: hold.holder, in: self.cluster,
                    deadline: self.environment.now + ActiveHold.callTimeout)
            }
        }
        for _ in 0..<Self.viewAttempts {
            var views = [try await open(.system)]
            for view in await self.cluster.dataGroups.concurrentResults(open) {
                views.append(try view.get())
            }
            let owned = views.flatMap(\.slots).reduce(SlotTally()) { $0 + SlotTally($1) }
            guard owned == self.cluster.groupTable?.tally else {
                try await self.cluster.loop.pause(for: Self.viewPause)
                continue
            }
            for keys in views.map(\.masterKeys) {
                for id in keys.secrets.map(\.key) + [keys.wrapping].compactMap({ $0 }) {
                    guard self.masterKeys[id] != nil else { throw .masterKeyMissing(id) }
                }
            }
            return views
        }
        throw .cluster(.unavailable("a slot move doesn't finish; see 'holdfast slots'"))
    }
}
