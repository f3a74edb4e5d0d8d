import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

// Keeps the backups open to the recovery key, and records when that was tried.
extension BackupRun {
    private static let holdAttempts = 15

    /// What group 0 says about backups and their keys, at one moment.
    package struct ClusterState: Sendable {
        package let status: BackupStatus?
        /// Whether the cluster's version has recovery keys, and repositories with several keys.
        package let hasRecoveryKeys: Bool
        let retired: [MasterKeyID]
        /// The master key that wraps new secrets.
        var active: MasterKeyID?
    }

    package func clusterState() async throws -> ClusterState {
        let tables = try await ClusterTables.read(
            from: self.cluster, by: self.environment.now + ActiveHold.callTimeout)
        let version = (tables?.versions ?? self.cluster.versions)?.current ?? .first
        return ClusterState(
            status: tables?.backup, hasRecoveryKeys: version >= .release04,
            retired: tables?.masterKeys?.retired ?? [], active: tables?.masterKeys?.wrapping)
    }

    /// Brings a repository's key files up to date, and returns those that were corrupt.
    func storeKeys(
        in repository: Repository, _ history: BackupHistory, _ state: ClusterState
    ) async throws -> [String] {
        // The cluster learns of a key first. Otherwise the next backup would remove its file.
        if state.hasRecoveryKeys, let key = self.newRecoveryKey, history.status.adopt(key) {
            history.destination.hasRecoveryKey = false
            try await history.record()
        }
        if let id = state.active, self.masterKeys[id] == nil {
            throw BackupError.masterKeyMissing(id)
        }
        // A clone may still need the keys that this cluster has retired.
        let isShared = history.head.foreign != nil && !self.adoptsForeign
        let corrupt = try await repository.storeKeys(
            for: self.masterKeys,
            active: state.hasRecoveryKeys ? state.active ?? self.masterKeys.ids[0] : nil,
            history.status.recoveryKey,
            dropped: isShared ? [] : state.retired.filter { self.masterKeys[$0] == nil },
            keepsRecoveryFiles: !self.isRecoveryKeyTyped
                && history.status.recoveryKey?.isConfirmed != true,
            under: history.hold)
        history.destination.hasRecoveryKey = history.status.recoveryKey != nil
        return corrupt
    }

    /// Returns the master keys that go into a backup of these views: none that isn't in use yet,
    /// since the key that it is about to replace would reveal it.
    func keysInUse(
        by views: [GroupView], in repository: Repository, _ history: BackupHistory,
        _ state: ClusterState
    ) async throws -> MasterKeyRing {
        var used: [MasterKeyID] = views.compactMap(\.masterKeys.wrapping)
        for view in views { used += view.masterKeys.secrets.map(\.key) }
        let ids = self.masterKeys.ids
        guard let last = ids.lastIndex(where: { $0 == state.active || used.contains($0) }) else {
            return self.masterKeys
        }
        // A rotation has begun during this backup.
        if ids[last] != state.active {
            var state = state
            state.active = ids[last]
            _ = try await self.storeKeys(in: repository, history, state)
        }
        return MasterKeyRing(Array(self.masterKeys.keys[...last])) ?? self.masterKeys
    }

    /// Reads and decrypts all of a backup, as a restore on another machine would.
    ///
    /// - Parameter key: The recovery key, or `nil` to use the master keys.
    /// - Throws: `BackupError.damaged` with the first problem.
    package func tryRestore(of backup: BackupRecord, with key: RecoveryKey?) async throws {
        var repository = try await self.open(self.storage, with: key.map { .recoveryKey($0) })
        repository.indexPlace = self.indexPlace
        let result = try await BackupVerification(
            of: try await repository.reader(of: backup.name), report: self.report)
        if let problem = result.problems.first { throw BackupError.damaged(problem) }
        try await Self.recordTrial(of: repository, in: self.cluster, isWhole: true)
    }

    /// Records that a backup has been opened, which confirms a recovery key that did so.
    ///
    /// - Parameter isWhole: Whether all of it was read, and found intact.
    /// - Throws: `BackupError.busy` while a backup or prune is running.
    package static func recordTrial(
        of repository: Repository, in cluster: ClusterClient, isWhole: Bool
    ) async throws {
        try await Self.changeStatus(in: cluster) { status in
            guard let index = status.heads.firstIndex(where: { $0.repository == repository.id })
            else { return }
            if isWhole { status.heads[index].destination?.verified = cluster.clock.time }
            if status.recoveryKey?.publicKey == repository.recoveryKey?.recipient.publicKey {
                status.recoveryKey?.isConfirmed = true
            }
        }
    }

    /// Makes the key that has restored a cluster open that cluster's backups too.
    package static func keep(_ key: RecoveryKey, in cluster: ClusterClient) async throws {
        try await Self.changeStatus(in: cluster) { status in
            guard status.recoveryKey == nil else { return }
            status.recoveryKey = key.recipient
            status.recoveryKey?.isConfirmed = true
        }
    }

    /// Changes the record under the hold, so that it overwrites nothing of a backup's. Does nothing
    /// before the cluster's version has recovery keys.
    private static func changeStatus(
        in cluster: ClusterClient, _ change: (inout BackupStatus) -> Void
    ) async throws {
        // A schedule may have taken the hold only to see that no backup is due.
        for _ in 1..<Self.holdAttempts {
            do { return try await Self.changeStatusOnce(in: cluster, change) } catch BackupError
                .busy
            {
                try await cluster.loop.pause(for: .seconds(1))
            }
        }
        try await Self.changeStatusOnce(in: cluster, change)
    }

    private static func changeStatusOnce(
        in cluster: ClusterClient, _ change: (inout BackupStatus) -> Void
    ) async throws {
        let environment = cluster.environment
        try await ActiveHold.holding(in: cluster, environment, steps: StepCounter()) { hold in
            let deadline = environment.now + ActiveHold.callTimeout
            let tables = try await ClusterTables.read(from: cluster, by: deadline)
            guard (tables?.versions ?? cluster.versions)?.current ?? .first >= .release04 else {
                return
            }
            var status = tables?.backup ?? .empty
            change(&status)
            try await status.commit(in: cluster, under: hold)
        }
    }
}

extension BackupStatus {
    /// Makes a key the recovery key. Returns `false` if it is already.
    fileprivate mutating func adopt(_ key: RecoveryRecipient) -> Bool {
        guard self.recoveryKey?.publicKey != key.publicKey else { return false }
        self.recoveryKey = key
        for index in self.heads.indices { self.heads[index].destination?.hasRecoveryKey = false }
        return true
    }
}
