import Catalog
import ClusterClient
import FileClient
import IORuntime
import Primitives

/// This process's `BackupHold` in every group, which it renews while the work makes progress.
///
/// Safety doesn't depend on this process's clock: once the hold has lapsed, `confirm` fails.
///
/// In group 0, the hold is the lock that keeps other processes out. In a data group, it suspends
/// the deletion of chunks, and is acquired only by `suspendDeletion`.
struct ActiveHold: Sendable {
    private static let renewalPeriod = BackupHold.lifetime / 6
    /// Ten minutes, for a hung index disk. `WatchedStorage` gives up on a destination sooner.
    private static let maxIdleRenewals = 60
    static let callTimeout = Duration.seconds(20)

    let holder: UInt64
    private let cluster: ClusterClient
    private let environment: any Environment

    /// Runs `body` under the hold.
    ///
    /// - Throws: `BackupError.busy` if another process holds it, or `.cluster` if a group doesn't
    ///   respond.
    static func holding<Value>(
        in cluster: ClusterClient, _ environment: any Environment, steps: StepCounter,
        _ body: (ActiveHold) async throws -> Value
    ) async throws -> Value {
        try await BackupError.mapping {
            try await cluster.refreshTables(by: environment.now + Self.callTimeout)
        }
        let holder = environment.randomNumber()
        let hold = ActiveHold(holder: holder, cluster: cluster, environment: environment)
        guard try await hold.set(.acquire, in: .system) else { throw BackupError.busy }
        let renewal = cluster.loop.spawn { await hold.keepRenewing(steps) }
        let result: Result<Value, any Error>
        do { result = .success(try await body(hold)) } catch { result = .failure(error) }
        renewal.cancel()
        await renewal.finished()
        // What can't be released expires, so a failure must not replace the result of `body`. Group
        // 0 is last, or the next process could acquire it and find a data group still held.
        _ = await hold.setInDataGroups(.release)
        // This only discards the error, as above. The project doesn't allow `try?` on I/O.
        _ = await [GroupID.system].concurrentResults { group in
            try await hold.set(.release, in: group)
        }
        return try result.get()
    }

    /// Checks that this process has had the hold since it acquired it, and renews it.
    ///
    /// - Throws: `BackupError.holdLost` if it hasn't.
    func confirm(in group: GroupID = .system) async throws {
        guard try await self.set(.extend, in: group) else { throw BackupError.holdLost }
    }

    /// Suspends the deletion of chunks in every group, until the hold ends.
    ///
    /// - Returns: The data groups. One that is added later gets the hold with its slots.
    func suspendDeletion() async throws -> [GroupID] {
        try await self.confirm()
        return try await self.setInDataGroups(.acquire).map { result in try result.get() }
    }

    /// Renews the hold until it is lost, the task is cancelled, or `steps` stops advancing.
    ///
    /// A hung process that kept renewing would block other backups and the deletion of chunks
    /// indefinitely. Other errors are left to the next round, since a lifetime has six.
    private func keepRenewing(_ steps: StepCounter) async {
        let stall = StallDetector(steps, maxIdleChecks: Self.maxIdleRenewals)
        while !stall.check() {
            do { try await self.cluster.loop.sleep(for: Self.renewalPeriod) } catch { return }
            do { try await self.confirm() } catch {
                if case BackupError.holdLost = error { return }
            }
            _ = await self.setInDataGroups(.extend)
        }
    }

    private func setInDataGroups(
        _ action: SetBackupHold.Action
    ) async -> [Result<GroupID, any Error>] {
        // The operator's client doesn't refresh by itself. The known groups can't wait for long.
        do {
            try await self.cluster.refreshTables(by: self.environment.now + Self.renewalPeriod)
        } catch {}
        return await self.cluster.dataGroups.concurrentResults { group in
            guard try await self.set(action, in: group) else { throw BackupError.busy }
            return group
        }
    }

    /// Returns `false` if the hold belongs to another process.
    private func set(_ action: SetBackupHold.Action, in group: GroupID) async throws -> Bool {
        try await BackupError.mapping {
            try await self.cluster.propose(
                SetBackupHold(action, holder: self.holder), in: group,
                deadline: self.environment.now + Self.callTimeout) == .success(.backupHoldSet)
        }
    }
}
