import Catalog
import ClusterClient
import Cryptography
import HTTPTransport
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Where and how often a meta node creates backups: as its own settings say, and as
/// `holdfast backup init` has stored it for the whole cluster.
package struct BackupSchedule: Sendable {
    /// How often the destination is checked, at most.
    private static let checkPeriod = Duration.seconds(30)
    /// The pause after a failure, at most.
    private static let failurePause = Duration.seconds(15 * 60)
    /// The least pause after a stall, in which deletions and other backups get their turn.
    private static let stallPause = Duration.seconds(120)
    /// How often a prune frees space. It is under a day, so that each daily backup has one.
    private static let sweepPeriod = Duration.seconds(20 * 3_600)

    /// A directory or an `s3://` URL, or `nil` if the node has none of its own.
    package var destination: String?
    package var interval = Duration.seconds(24 * 60 * 60)
    package var retention = BackupRetention(newest: 8, hourly: 24, daily: 30, weekly: 8, monthly: 6)
    /// The time in which the backups verify the whole repository.
    package var verifyPeriod = Duration.seconds(30 * 86_400)
    /// The parsed `destination`.
    package var location: RepositoryLocation?
    /// The forward proxies for the destination that the cluster has stored.
    package var proxies = ProxySettings()
    /// See `BackupRun.dataDirectories` and `allowsDataDisk`.
    package var dataDirectories: [String] = []
    package var allowsDataDisk = false
    /// The recovery key of a cluster that has none yet.
    package var recoveryKey: RecoveryKey?
    /// Whether `location` and `interval` are those of the cluster's configuration.
    private var isConfigured = false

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

    /// What the rounds of a schedule use.
    @Memberwise package struct Context: Sendable {
        package let cluster: ClusterClient
        package let id: ClusterID
        package let masterKeys: @Sendable () -> MasterKeyRing
        package let logger: Logger
        package var indexPlace: IndexPlace? = nil
        /// See `BackupRun.didGoBackInTime`.
        package var didGoBackInTime: @Sendable () async throws -> Void = {}
    }

    /// Creates a backup and prunes whenever a destination has none from the last interval, until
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
        _ context: Context, failureMarker: String? = nil,
        didChange: @escaping @Sendable (State) -> Void = { _ in }
    ) async {
        var configured = self
        (configured.isConfigured, configured.location) = (true, nil)
        let states = Mutex([State(), State()])
        _ = await ([configured] + (self.location == nil ? [] : [self])).concurrentResults {
            (schedule) async throws in
            let marker = failureMarker.map { schedule.isConfigured ? $0 + "-configured" : $0 }
            await schedule.follow(context, failureMarker: marker) { state in
                var (merged, other) = states.withLock {
                    $0[schedule.isConfigured ? 0 : 1] = state
                    return ($0[0], $0[1])
                }
                merged.progress = merged.progress ?? other.progress
                merged.stall = merged.stall ?? other.stall
                merged.hasFailed = merged.hasFailed || other.hasFailed
                didChange(merged)
            }
        }
    }

    private var period: Duration { min(self.interval / 4, Self.checkPeriod) }

    private func follow(
        _ context: Context, failureMarker: String?, didChange: @escaping @Sendable (State) -> Void
    ) async {
        let (cluster, environment) = (context.cluster, context.cluster.environment)
        var (schedule, pause, nextSweep) = (self, self.period, environment.now)
        var (state, isMarked) = (State(), false)
        if let failureMarker {
            isMarked = (try? await environment.withFiles { try $0.exists(failureMarker) }) == true
            state.hasFailed = isMarked
            didChange(state)
        }
        func save(hasFailed: Bool) async {
            guard let failureMarker, hasFailed != isMarked else { return }
            do {
                try await Self.mark(hasFailed, at: failureMarker, environment)
                isMarked = hasFailed
            } catch {
                context.logger.warning("cannot save the backup's state", ["reason": "\(error)"])
            }
        }
        let start = environment.now
        while true {
            await save(hasFailed: state.hasFailed)
            do { try await cluster.loop.sleep(for: pause) } catch { return }
            guard !cluster.isWaitingForUpgrade else { continue }
            defer { didChange(state) }
            do {
                try await schedule.reload(context)
                pause = schedule.period
                if let run = try await schedule.makeRun(context, state, didChange),
                    try await schedule.isDue(run, cluster.backupStatus)
                {
                    await save(hasFailed: true)
                    try await run.holding { hold, store in
                        try await schedule.perform(run, under: hold, store, &nextSweep, context)
                    }
                    try await schedule.confirmRecoveryKey(run, context.logger)
                    state = State()
                }
                if environment.now - start >= min(schedule.interval, Self.failurePause) {
                    state = State()
                }
            } catch {
                (state.stall, pause) = (nil, schedule.period)
                guard error as? BackupError != .busy, !Task.isCancelled else { continue }
                context.logger.error("scheduled backup failed", ["reason": "\(error)"])
                state.hasFailed = true
                pause = min(schedule.interval, Self.failurePause)
                if case BackupError.stalled = error {
                    pause = max(pause, Self.stallPause)
                    state.stall = "\(error)"
                }
            }
        }
    }

    /// Takes the destination and the interval from the cluster's configuration.
    ///
    /// It applies only once the cluster has had a backup. The configuration is restored with
    /// everything else, and a restore that is only a trial must not write to the real destination.
    private mutating func reload(_ context: Context) async throws {
        guard self.isConfigured, context.cluster.backupStatus != nil else { return }
        do {
            let found = try await RepositoryLocation.configured(
                in: context.cluster, context.masterKeys(), proxies: self.proxies)
            (self.location, self.interval) = (found?.location, found?.interval ?? self.interval)
        } catch BackupError.cluster {
            // The last known values stand. Other checks report a group that is down.
        }
    }

    private func makeRun(
        _ context: Context, _ state: State, _ didChange: @escaping @Sendable (State) -> Void
    ) async throws -> BackupRun? {
        guard let location = self.location else { return nil }
        let environment = context.cluster.environment
        var run = BackupRun(
            cluster: context.cluster, id: context.id,
            storage: try await location.storage(environment), masterKeys: context.masterKeys(),
            environment: environment)
        run.report = { [hasFailed = state.hasFailed] line in
            context.logger.debug("backup in progress", ["progress": line])
            var running = State()
            running.progress = line
            running.hasFailed = hasFailed
            didChange(running)
        }
        (run.indexPlace, run.didGoBackInTime) = (context.indexPlace, context.didGoBackInTime)
        (run.dataDirectories, run.allowsDataDisk) = (self.dataDirectories, self.allowsDataDisk)
        run.verifiedShare = self.interval / self.verifyPeriod
        return run
    }

    /// Opens the newest backup with the key of the node's settings, which the operator has put
    /// there. A failure stops no backup.
    private func confirmRecoveryKey(_ run: BackupRun, _ logger: Logger) async throws {
        guard let key = self.recoveryKey, let known = try await run.status()?.recoveryKey else {
            return
        }
        guard known.publicKey == key.recipient.publicKey else {
            return logger.warning(
                "HOLDFAST_BACKUP_RECOVERY_KEY isn't the cluster's recovery key",
                ["fix": "correct it, or run holdfast backup init --new-key"])
        }
        guard !known.isConfirmed else { return }
        let repository = try await run.open(run.storage, with: .recoveryKey(key))
        _ = try await repository.backup()
        try await BackupRun.recordTrial(of: repository, in: run.cluster, isWhole: false)
    }

    /// Opens the newest backup in each destination, for `holdfast config test backup`.
    package func test(_ context: Context) async throws -> [ConfigFinding] {
        var configured = self
        configured.location = try await RepositoryLocation.configured(
            in: context.cluster, context.masterKeys(), proxies: self.proxies)?.location
        var findings: [ConfigFinding] = []
        for schedule in [configured, self] {
            guard let run = try await schedule.makeRun(context, State(), { _ in }) else { continue }
            let place = "Node \(context.cluster.node), \(run.storage.location)"
            do {
                let backup = try await run.open(run.storage).backup()
                let probe = "\(run.id)/probe"
                // A locked bucket would keep each probe.
                if schedule.location?.isDirectory == true {
                    try await run.storage.write(probe, [])
                    try await run.storage.remove(probe)
                }
                findings.append(.ok("\(place): backup \(backup.name) opens"))
            } catch { findings.append(.problem("\(place): \(error)")) }
        }
        return findings.isEmpty ? [.problem("No backups are scheduled")] : findings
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
        _ context: Context
    ) async throws {
        // Another node may have finished one just now.
        let (status, logger) = (try await run.status(), context.logger)
        guard try await self.isDue(run, status) else { return }
        var run = run
        run.newRecoveryKey = try await self.keyToAdopt(run, status)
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

    /// Returns the key of the node's settings if the cluster has none, and can store one.
    ///
    /// Another key in the destination has replaced this one in a time that the cluster has lost,
    /// perhaps because it was stolen.
    private func keyToAdopt(_ run: BackupRun, _ status: BackupStatus?) async throws
        -> RecoveryRecipient?
    {
        guard let key = self.recoveryKey?.recipient, status?.recoveryKey == nil,
            run.cluster.versions?.current ?? .first >= .release04
        else { return nil }
        let isReplaced = try await Repository.hasRecoveryKey(
            otherThan: key, in: run.storage, at: "\(run.id)/")
        return isReplaced ? nil : key
    }

    private func isDue(_ run: BackupRun, _ status: BackupStatus?) async throws -> Bool {
        let names = try await run.storage.originals(in: "\(run.id)/\(RepositoryFormat.backups)")
            .filter(BackupRecord.isName)
        if self.isConfigured, names.isEmpty {
            // Only `backup init` starts a history. Another node may be the one with the disk.
            let others = run.cluster.nodes.count { !$0.isRemoved && $0.roles.contains(.meta) } - 1
            if others > 0, self.location?.isDirectory == true { return false }
            throw BackupError.historyMissing(location: run.storage.location)
        }
        guard let head = status?.heads.first(where: { $0.newest.map(names.contains) == true }),
            let time = head.newest.flatMap(BackupRecord.time(of:))
        else { return true }
        // Devices need to learn soon if the cluster has gone back in time.
        if head.foreign == nil, ![head.newest, head.pending].contains(names.last) { return true }
        if try await self.keyToAdopt(run, status) != nil { return true }
        let age = run.cluster.clock.time - time
        // A backup that a wrong clock has dated in the future must not postpone the next one.
        return age >= self.interval || age < Self.checkPeriod * -2
    }
}
