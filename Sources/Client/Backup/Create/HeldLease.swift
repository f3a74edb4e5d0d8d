import Catalog
import ClusterClient
import IORuntime
import Primitives

/// This process's `BackupLease` in every group, which it renews in the background.
///
/// Safety doesn't depend on the clock. If the lease lapses, a chunk may be deleted, and the backup
/// fails to copy it. If another process has held it meanwhile, `confirm` fails.
struct HeldLease: Sendable {
    private static let renewalPeriod = BackupLease.lifetime / 6
    static let callTimeout = Duration.seconds(20)

    let holder: UInt64
    private let cluster: ClusterClient
    private let environment: any Environment

    /// Runs `body` while holding the lease.
    ///
    /// - Throws: `BackupError.busy` if another process holds it, or `.cluster` if a group doesn't
    ///   respond.
    static func holding<Value>(
        in cluster: ClusterClient, _ environment: any Environment,
        _ body: (HeldLease) async throws(BackupError) -> Value
    ) async throws(BackupError) -> Value {
        try await BackupError.mapping { () async throws(ClusterError) in
            try await cluster.refreshTables(by: environment.now + Self.callTimeout)
        }
        let holder = environment.randomNumber()
        let lease = HeldLease(holder: holder, cluster: cluster, environment: environment)
        guard try await lease.set(.acquire, in: .system) else { throw .busy }
        let renewal = cluster.loop.spawn { await lease.keepRenewing() }
        let result: Result<Value, BackupError>
        do throws(BackupError) { result = .success(try await body(lease)) } catch {
            result = .failure(error)
        }
        renewal.cancel()
        await renewal.finished()
        // What can't be released expires.
        _ = await lease.setInDataGroups(.release)
        _ = await [GroupID.system].concurrentResults { group throws(BackupError) in
            try await lease.set(.release, in: group)
        }
        return try result.get()
    }

    /// Checks that no other process has held the lease since this one acquired it, and renews it.
    ///
    /// - Throws: `BackupError.leaseLost` if one has.
    func confirm() async throws(BackupError) {
        guard try await self.set(.renew, in: .system) else { throw .leaseLost }
    }

    /// Suspends the deletion of chunks in every group, until the lease ends.
    func suspendDeletion() async throws(BackupError) {
        try await self.confirm()
        for result in await self.setInDataGroups(.acquire) {
            guard try result.get() else { throw .busy }
        }
    }

    private func keepRenewing() async {
        while true {
            do { try await self.cluster.loop.sleep(for: Self.renewalPeriod) } catch { return }
            do throws(BackupError) { try await self.confirm() } catch {
                if error == .leaseLost { return }
            }
            _ = await self.setInDataGroups(.renew)
        }
    }

    private func setInDataGroups(
        _ action: SetBackupLease.Action
    ) async -> [Result<Bool, BackupError>] {
        await self.cluster.dataGroups.concurrentResults { group throws(BackupError) in
            try await self.set(action, in: group)
        }
    }

    /// Returns `false` if the lease is another holder's.
    private func set(
        _ action: SetBackupLease.Action, in group: GroupID
    ) async throws(BackupError) -> Bool {
        try await BackupError.mapping { () async throws(ClusterError) in
            try await self.cluster.propose(
                SetBackupLease(action, holder: self.holder), in: group,
                deadline: self.environment.now + Self.callTimeout) == .success(.backupLeaseSet)
        }
    }
}
