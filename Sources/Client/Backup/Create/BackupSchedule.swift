import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import Telemetry

/// Where and how often a meta node creates backups.
package struct BackupSchedule: Sendable {
    /// How often the destination is checked, at most.
    private static let checkPeriod = Duration.seconds(60)
    /// The pause after a failure, at most.
    private static let failurePause = Duration.seconds(15 * 60)

    /// A directory or an `s3://` URL, or `nil` if the node creates no backups.
    package var destination: String?
    package var interval = Duration.seconds(24 * 60 * 60)
    /// How many backups a prune keeps.
    package var keep = 30
    /// The parsed `destination`.
    package var location: RepositoryLocation?

    package init() {}

    /// Creates a backup and prunes whenever the destination has none from the last interval, until
    /// the task is cancelled.
    ///
    /// The destination decides, not the cluster's record. So nodes that share one take turns, and a
    /// backup to another place doesn't postpone this one.
    ///
    /// - Parameter didCheck: Receives whether each round has failed.
    package func run(
        cluster: ClusterClient, id: ClusterID, masterKeys: @Sendable () -> MasterKeyRing,
        environment: any Environment, logger: Logger,
        didCheck: (_ hasFailed: Bool) -> Void = { _ in }
    ) async {
        guard let location = self.location else { return }
        let period = min(self.interval / 4, Self.checkPeriod)
        var pause = period
        while true {
            do { try await cluster.loop.sleep(for: pause) } catch { return }
            pause = period
            do throws(BackupError) {
                var run = BackupRun(
                    cluster: cluster, id: id, storage: try await location.storage(environment),
                    masterKeys: masterKeys(), environment: environment)
                run.report = { logger.debug("backup in progress", ["progress": $0]) }
                try await self.performIfDue(run, logger)
                didCheck(false)
            } catch {
                guard error != .busy, !Task.isCancelled else { continue }
                logger.error("scheduled backup failed", ["reason": "\(error)"])
                didCheck(true)
                pause = min(self.interval, Self.failurePause)
            }
        }
    }

    private func performIfDue(_ run: BackupRun, _ logger: Logger) async throws(BackupError) {
        guard try await self.isDue(run) else { return }
        try await ActiveHold.holding(in: run.cluster, run.environment) {
            hold async throws(BackupError) in
            // Another node may have finished one just now.
            guard try await self.isDue(run) else { return }
            let created = try await run.create(under: hold, interval: self.interval)
            logger.info(
                "backup created",
                [
                    "name": created.backup.name, "bytes": created.backup.sizeBytes,
                    "written": created.writtenBytes,
                ])
            let pruned = try await run.prune(keeping: self.keep, under: hold)
            guard pruned != RepositoryPrune.Summary() else { return }
            logger.info(
                "backups pruned",
                ["deleted": pruned.deletedBackups.count, "freed": pruned.freedBytes])
        }
    }

    private func isDue(_ run: BackupRun) async throws(BackupError) -> Bool {
        let names = try await run.storage.list("\(run.id)/\(RepositoryFormat.backups)")
        if names.isEmpty, run.storage is DirectoryStorage, run.cluster.backupStatus?.interval != nil
        {
            throw .storage(
                "\(run.storage.location) has none of the earlier backups. Mount its disk, or start "
                    + "a new history there with `holdfast backup create`")
        }
        guard names.contains(where: BackupRecord.isName) else { return true }
        do throws(BackupError) {
            let repository = try await Repository.open(
                run.storage, of: run.id, masterKeys: run.masterKeys, environment: run.environment)
            let age = run.cluster.clock.time - (try await repository.backup().time)
            // A backup that a wrong clock has dated in the future must not postpone the next one.
            return age >= self.interval || age < Self.checkPeriod * -1
        } catch {
            guard error.isDamage else { throw error }
            return true
        }
    }
}
