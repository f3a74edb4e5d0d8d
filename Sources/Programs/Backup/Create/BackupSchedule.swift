import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import Telemetry

/// Where and how often a meta node creates backups.
package struct BackupSchedule: Sendable {
    /// How often the destination is checked, at most.
    private static let checkPeriod = Duration.seconds(30)
    /// The pause after a failure, at most.
    private static let failurePause = Duration.seconds(15 * 60)
    /// The least pause after a stall, in which deletions and other backups get their turn.
    private static let stallPause = Duration.seconds(120)
    /// How often a prune frees space. It is under a day, so that each daily backup has one.
    private static let sweepPeriod = Duration.seconds(20 * 3_600)

    /// A directory or an `s3://` URL, or `nil` if the node creates no backups.
    package var destination: String?
    package var interval = Duration.seconds(24 * 60 * 60)
    package var retention = BackupRetention(newest: 8, hourly: 24, daily: 30, weekly: 8, monthly: 6)
    /// The time in which the backups verify the whole repository.
    package var verifyPeriod = Duration.seconds(30 * 86_400)
    /// The parsed `destination`.
    package var location: RepositoryLocation?

    /// What a node reports about its schedule.
    package struct State: Sendable {
        /// What the running backup or prune is doing, or `nil` between them.
        package var progress: String?
        /// Whether the last round has failed.
        package var hasFailed = false
        /// Why the last round was given up, if that was for lack of progress.
        package var stall: String?

        package init() {}
    }

    package init() {}

    /// Creates a backup and prunes whenever the destination has none from the last interval, until
    /// the task is cancelled.
    ///
    /// Only this cluster's backups in this destination count. So nodes that share one take turns,
    /// and neither a clone's backup nor one to another place postpones this one.
    ///
    /// - Parameters:
    ///   - failureMarker: A file that exists during a backup and while `State.hasFailed`, so that
    ///     a restart hides neither a crash nor a failure. After a failed prune no backup is due,
    ///     so a round without work clears it only after the pause that follows a failure.
    ///   - didChange: Receives each new state.
    package func run(
        cluster: ClusterClient, id: ClusterID, masterKeys: @Sendable () -> MasterKeyRing,
        environment: any Environment, indexPlace: IndexPlace? = nil, failureMarker: String? = nil,
        logger: Logger, didChange: @escaping @Sendable (State) -> Void = { _ in }
    ) async {
        guard let location = self.location else { return }
        let period = min(self.interval / 4, Self.checkPeriod)
        var (pause, nextSweep) = (period, environment.now)
        func save(hasFailed: Bool) async {
            guard let failureMarker else { return }
            do { try await Self.mark(hasFailed, at: failureMarker, environment) } catch {
                logger.warning("cannot save the backup's state", ["reason": "\(error)"])
            }
        }
        var state = State()
        if let failureMarker {
            let exists = try? await environment.withFiles { try $0.exists(failureMarker) }
            state.hasFailed = exists == true
            didChange(state)
        }
        let reportEnd = environment.now + min(self.interval, Self.failurePause)
        while true {
            await save(hasFailed: state.hasFailed)
            do { try await cluster.loop.sleep(for: pause) } catch { return }
            pause = period
            guard !cluster.isWaitingForUpgrade else { continue }
            defer { didChange(state) }
            do {
                var run = BackupRun(
                    cluster: cluster, id: id, storage: try await location.storage(environment),
                    masterKeys: masterKeys(), environment: environment)
                run.report = { [hasFailed = state.hasFailed] line in
                    logger.debug("backup in progress", ["progress": line])
                    var running = State()
                    running.progress = line
                    running.hasFailed = hasFailed
                    didChange(running)
                }
                run.indexPlace = indexPlace
                run.verifiedShare = self.interval / self.verifyPeriod
                if try await self.isDue(run, cluster.backupStatus) {
                    await save(hasFailed: true)
                    try await run.holding { hold, store in
                        try await self.perform(run, under: hold, store, &nextSweep, logger)
                    }
                    state = State()
                }
                if environment.now >= reportEnd { state = State() }
            } catch {
                state.stall = nil
                guard error as? BackupError != .busy, !Task.isCancelled else { continue }
                logger.error("scheduled backup failed", ["reason": "\(error)"])
                state.hasFailed = true
                pause = min(self.interval, Self.failurePause)
                if case BackupError.stalled = error {
                    pause = max(pause, Self.stallPause)
                    state.stall = "\(error)"
                }
            }
        }
    }

    private static func mark(
        _ hasFailed: Bool, at path: String, _ environment: any Environment
    ) async throws {
        try await environment.withFiles { (files) throws -> Void in
            guard try files.exists(path) != hasFailed else { return }
            if hasFailed { return try files.replace(path, with: []) }
            try files.remove(path)
        }
    }

    private func perform(
        _ run: BackupRun, under hold: ActiveHold, _ store: IndexStore, _ nextSweep: inout Instant,
        _ logger: Logger
    ) async throws {
        // Another node may have finished one just now.
        guard try await self.isDue(run, try await run.status()) else { return }
        run.report("starting")
        func prune(freesSpace: Bool, for upcoming: Timestamp? = nil) async throws {
            var retention = self.retention
            retention.upcoming = upcoming
            let pruned = try await run.prune(
                keeping: retention, freesSpace: freesSpace, under: hold, store)
            for name in pruned.damagedBackups {
                logger.warning("backup found damage", ["damage": "\(name) has lost some data"])
            }
            guard pruned != RepositoryPrune.Summary() else { return }
            logger.info(
                "backups pruned",
                ["deleted": pruned.deletedBackups.count, "freed": pruned.freedBytes])
        }
        func create() async throws -> BackupRun.Created {
            do {
                return try await run.create(under: hold, store, interval: self.interval)
            } catch BackupError.full {
                // Pruning may free enough space for a second attempt.
            }
            do { try await prune(freesSpace: true, for: run.cluster.clock.time) } catch {
                logger.warning("cannot prune the full destination", ["reason": "\(error)"])
            }
            return try await run.create(under: hold, store, interval: self.interval)
        }
        let created = try await create()
        logger.info(
            "backup created",
            [
                "name": created.backup.name, "bytes": created.backup.sizeBytes,
                "written": created.writtenBytes, "missing": created.backup.missingCount,
            ])
        for line in created.damage { logger.warning("backup found damage", ["damage": line]) }
        guard created.foreign == nil else { return }
        let now = run.environment.now
        try await prune(freesSpace: now >= nextSweep)
        if now >= nextSweep { nextSweep = now + Self.sweepPeriod }
    }

    private func isDue(_ run: BackupRun, _ status: BackupStatus?) async throws -> Bool {
        let names = try await run.storage.originals(in: "\(run.id)/\(RepositoryFormat.backups)")
        guard let newest = status?.heads.compactMap(\.newest).first(where: { names.contains($0) }),
            let time = BackupRecord.time(of: newest)
        else { return true }
        let age = run.cluster.clock.time - time
        // A backup that a wrong clock has dated in the future must not postpone the next one.
        return age >= self.interval || age < Self.checkPeriod * -2
    }
}
