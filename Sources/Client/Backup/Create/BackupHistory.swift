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

    /// Says so if the repository lacks the cluster's last backup.
    var loss: String? {
        guard let name = self.head.newest, !self.names.contains(name) else { return nil }
        return "the newest backup, \(name), is missing"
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
        try await self.record(
            BackupStatus(
                time: backup.time, interval: interval, masterKeys: self.run.masterKeys.ids,
                missingChunks: backup.missingCount))
    }

    private mutating func record(_ base: BackupStatus) async throws(BackupError) {
        let others = self.status?.heads.filter { $0.repository != self.head.repository } ?? []
        var status = base
        status.revision = (self.status?.revision ?? 0) &+ 1
        status.heads = [self.head] + others.prefix(BackupStatus.maxHeads - 1)
        self.status = status
        _ = try await BackupError.mapping { [run, status] () async throws(ClusterError) in
            try await run.cluster.submitIdempotent(
                RecordBackup(status), deadline: run.environment.now + ActiveHold.callTimeout)
        }
    }
}
