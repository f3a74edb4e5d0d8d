import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// Compares a repository's backups with those that the cluster remembers making. They differ if a
/// clone uses the repository too, or if either has returned to an earlier state.
struct BackupHistory {
    private let run: BackupRun
    private(set) var status: BackupStatus?
    /// The repository's backups, oldest first.
    let names: [String]
    var head: BackupHead

    /// The caller has the hold, so no other process of this cluster changes either side.
    init(of repository: Repository, _ run: BackupRun) async throws(BackupError) {
        let (status, names) = (try await Self.status(run), try await repository.backupNames())
        var head =
            status?.heads.first { $0.repository == repository.id }
            ?? BackupHead(repository: repository.id)
        let (own, known) = ([head.newest, head.pending], BackupRecord.sequence(of: head.newest))
        head.foreign =
            names.last { BackupRecord.sequence(of: $0) >= known && !own.contains($0) }
            ?? head.foreign
        if let pending = head.pending, names.contains(pending) { head.newest = pending }
        (self.run, self.status, self.names, self.head) = (run, status, names, head)
    }

    static func status(_ run: BackupRun) async throws(BackupError) -> BackupStatus? {
        try await BackupError.mapping { () async throws(ClusterError) in
            try await run.cluster.query(
                TablesQuery(known: TableVersions()), in: .system, freshness: .linearizable,
                deadline: run.environment.now + ActiveHold.callTimeout
            ).found?.backup
        }
    }

    /// The newest backup that either side knows.
    var newest: String? { [self.names.last, self.head.newest].compactMap { $0 }.max() }

    /// Says so if the repository lacks the cluster's last backup or, if it is locked, any other.
    var loss: String? {
        if let name = self.head.newest, !self.names.contains(name) {
            return "the newest backup, \(name), is missing"
        }
        let count = Int(self.head.keptCount) - self.names.count
        return count > 0 ? "\(count) older backup(s) were deleted, but not by a prune" : nil
    }

    /// The bucket's default retention at the last backup.
    var lock: BucketLock {
        BucketLock(days: self.head.lockDays, isCompliance: self.head.isComplianceLock)
    }

    /// Throws `BackupError.lockWeakened` if the storage locks less than at the last backup.
    func requireLock(of repository: Repository) throws(BackupError) {
        let (old, new) = (self.lock, repository.storage.lock ?? .unlocked)
        guard new.days >= old.days, new.isCompliance || !old.isCompliance else {
            throw .lockWeakened(from: old)
        }
    }

    /// Records how many backups a prune will leave. It must not have deleted any yet.
    mutating func keep(_ count: Int) async throws(BackupError) {
        guard count < self.head.keptCount, var status else { return }
        self.head.keptCount = UInt32(count)
        status.heads = status.heads.map { $0.repository == self.head.repository ? self.head : $0 }
        try await self.submit(status)
    }

    /// Writes a backup's file, and records it in the cluster.
    mutating func add(
        _ backup: BackupRecord, to repository: Repository, interval: Duration?
    ) async throws(BackupError) {
        // After a crash between the file and its record, the backup must not count as foreign.
        self.head.pending = backup.name
        if let status { try await self.record(status) }
        try await repository.add(backup)
        (self.head.newest, self.head.pending) = (backup.name, nil)
        let lock = repository.storage.lock ?? .unlocked
        (self.head.lockDays, self.head.isComplianceLock) = (lock.days, lock.isCompliance)
        // Elsewhere, an operator may delete backups by hand to make space.
        self.head.keptCount = lock.days > 0 ? UInt32(clamping: self.names.count + 1) : 0
        try await self.record(
            BackupStatus(
                time: backup.time, interval: interval, masterKeys: self.run.masterKeys.ids,
                missingChunks: backup.missingCount))
    }

    private mutating func record(_ base: BackupStatus) async throws(BackupError) {
        let others = self.status?.heads.filter { $0.repository != self.head.repository } ?? []
        var status = base
        status.heads = [self.head] + others.prefix(BackupStatus.maxHeads - 1)
        try await self.submit(status)
    }

    private mutating func submit(_ base: BackupStatus) async throws(BackupError) {
        var status = base
        status.revision = (self.status?.revision ?? 0) &+ 1
        self.status = status
        _ = try await BackupError.mapping { [run, status] () async throws(ClusterError) in
            try await run.cluster.submitIdempotent(
                RecordBackup(status), deadline: run.environment.now + ActiveHold.callTimeout)
        }
    }
}
