import Catalog
import ClusterClient
import FileClient
import IORuntime
import Primitives

/// This process's `BackupHold` in every group, which it renews in the background.
///
/// Safety doesn't depend on the clock. If the hold lapses, a chunk may be deleted, and the backup
/// fails to copy it. If another process has taken it meanwhile, `confirm` fails.
struct ActiveHold: Sendable {
    private static let renewalPeriod = BackupHold.lifetime / 6
    static let callTimeout = Duration.seconds(20)

    let holder: UInt64
    private let cluster: ClusterClient
    private let environment: any Environment

    /// Runs `body` under the hold.
    ///
    /// - Throws: `BackupError.busy` if another process holds it, or `.cluster` if a group doesn't
    ///   respond.
    static func holding<Value>(
        in cluster: ClusterClient, _ environment: any Environment,
        _ body: (ActiveHold) async throws(BackupError) -> Value
    ) async throws(BackupError) -> Value {
        try await BackupError.mapping { () async throws(ClusterError) in
            try await cluster.refreshTables(by: environment.now + Self.callTimeout)
        }
        let holder = environment.randomNumber()
        let hold = ActiveHold(holder: holder, cluster: cluster, environment: environment)
        guard try await hold.set(.acquire, in: .system) else { throw .busy }
        let renewal = cluster.loop.spawn { await hold.keepRenewing() }
        let result: Result<Value, BackupError>
        do throws(BackupError) { result = .success(try await body(hold)) } catch {
            result = .failure(error)
        }
        renewal.cancel()
        await renewal.finished()
        // What can't be released expires.
        _ = await hold.setInDataGroups(.release)
        _ = await [GroupID.system].concurrentResults { group throws(BackupError) in
            try await hold.set(.release, in: group)
        }
        return try result.get()
    }

    /// Checks that no other process has taken the hold since this one acquired it, and renews it.
    ///
    /// - Throws: `BackupError.holdLost` if one has.
    func confirm() async throws(BackupError) {
        guard try await self.set(.renew, in: .system) else { throw .holdLost }
    }

    /// Suspends the deletion of chunks in every group, until the hold ends.
    ///
    /// - Returns: The data groups. One that is added later gets the hold with its slots.
    func suspendDeletion() async throws(BackupError) -> [GroupID] {
        try await self.confirm()
        return try await self.setInDataGroups(.acquire).map { result throws(BackupError) in
            try result.get()
        }
    }

    private func keepRenewing() async {
        while true {
            do { try await self.cluster.loop.sleep(for: Self.renewalPeriod) } catch { return }
            do throws(BackupError) { try await self.confirm() } catch {
                if error == .holdLost { return }
            }
            _ = await self.setInDataGroups(.renew)
        }
    }

    private func setInDataGroups(
        _ action: SetBackupHold.Action
    ) async -> [Result<GroupID, BackupError>] {
        // The operator's client doesn't refresh by itself. The known groups can't wait for long.
        do throws(ClusterError) {
            try await self.cluster.refreshTables(by: self.environment.now + Self.renewalPeriod)
        } catch {}
        return await self.cluster.dataGroups.concurrentResults { group throws(BackupError) in
            guard try await self.set(action, in: group) else { throw .busy }
            return group
        }
    }

    /// Returns `false` if the hold belongs to another process.
    private func set(
        _ action: SetBackupHold.Action, in group: GroupID
    ) async throws(BackupError) -> Bool {
        try await BackupError.mapping { () async throws(ClusterError) in
            try await self.cluster.propose(
                SetBackupHold(action, holder: self.holder), in: group,
                deadline: self.environment.now + Self.callTimeout) == .success(.backupHoldSet)
        }
    }
}
