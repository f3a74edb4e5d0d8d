import Backup
import Catalog
import ChunkStore
import ClusterClient
import Consensus
import Cryptography
import EdgeNode
import Gateway
import Health
import IORuntime
import MetaNode
import ObjectAccess
import PeerTransport
import Primitives
import Signing
import StoreNode
import Synchronization
import Telemetry

/// Reports on a node with the roles edge, meta or store, to its peers and on its admin port, and
/// logs changes of the cluster's health.
final class MemberStatus: AdminSource {
    private let startup: NodeStartup
    private let cluster: ClusterClient
    private let peers: PeerConnections
    private let meta: MetaNode?
    private let edge: EdgeNode?
    private let store: DiskSet?
    private let maintenance: StoreMaintenance?
    private let certificate: PublicCertificate?
    private let readiness: HealthEndpoints
    private let process: ProcessMetrics
    private let growth: GrowthWatch
    private let replacements: ReplacementWatch
    /// Whether `/startupz` passes, which it then does until the process ends.
    private let hasCaughtUp = Atomic(false)
    /// The last measurement of the store. Reports don't wait for a disk, which may hang.
    private let space = Mutex<NodeReport.Store?>(nil)
    private let isStopping = Atomic(false)
    private let lossesShownUntil = Mutex<Instant?>(nil)
    let backupState = Mutex(BackupSchedule.State())
    /// The stalled operations of the last round, if this node is a monitor.
    private let stalls = Mutex<[String]>([])
    /// The details of `setting_ignored`.
    private let ignoredSettings = Mutex<[String]>([])
    private let secrets: MemberSecrets?
    private let hasKeysWithData = Atomic(false)

    init(
        _ startup: NodeStartup, cluster: ClusterClient, peers: PeerConnections, meta: MetaNode?,
        store: DiskSet?, maintenance: StoreMaintenance?, certificate: PublicCertificate?,
        edge: EdgeNode?, secrets: MemberSecrets?
    ) {
        let readiness = edge?.health ?? HealthEndpoints(cluster)
        // An application that waits for this node may already have a new secret.
        if meta != nil, startup.options.initial.isGiven {
            readiness.startupStep.withLock { $0 = "starting" }
        }
        self.secrets = secrets
        self.edge = edge
        self.startup = startup
        self.cluster = cluster
        self.peers = peers
        self.meta = meta
        self.store = store
        self.maintenance = maintenance
        self.certificate = certificate
        self.readiness = readiness
        self.process = ProcessMetrics(startup)
        self.growth = GrowthWatch(startup)
        self.replacements = ReplacementWatch(startup: startup, cluster: cluster)
    }

    // MARK: - Monitoring

    /// Measures the store and checks the cluster periodically, until `stop`.
    func start() {
        let loop = self.startup.loop
        if let store = self.store {
            loop.spawn { repeat { await self.measure(store) } while await self.pause() }
        }
        if let edge = self.edge {
            loop.spawn { while await self.pause() { await edge.checkScanner() } }
        }
        if self.meta != nil {
            loop.spawn { await self.growth.follow(self.cluster) { await self.pause() } }
            self.watchLiveness()
            loop.spawn { await self.locateKeys() }
            if self.startup.options.initial.isGiven {
                loop.spawn { await self.reviewInitialValues() }
            }
        }
        if let meta = self.meta, self.startup.options.placement.replacesNodes {
            loop.spawn { await self.replacements.run(on: meta) { await self.pause() } }
        }
        loop.spawn {
            var log = HealthLog(self.startup.logger.component("health"), start: loop.now)
            // The check at startup covers the first connections.
            var lastHoldingsCheck = loop.now + ReportTable.period
            while await self.pause() {
                if !self.cluster.isStarted { lastHoldingsCheck = loop.now + ReportTable.period }
                // A store whose machine is rolled back to a snapshot with its memory loses chunks
                // without restarting. The only sign is that all its connections are new, so check
                // its holdings then.
                if let since = self.peers.connectedSince, since >= lastHoldingsCheck {
                    lastHoldingsCheck = loop.now
                    self.maintenance?.checkHoldingsSoon()
                }
                let (monitor, cluster) = (HealthMonitor(self.cluster), self.cluster)
                let isMonitor =
                    self.meta?.hasReplica(of: .system) == true
                    || cluster.systemVoters.contains(cluster.node)
                let status = isMonitor ? await monitor.check(asMonitor: true) : nil
                if !isMonitor { await monitor.follow() }
                let stalls = (status?.operations ?? []).compactMap(\.stall).prefix(64)
                self.stalls.withLock { $0 = stalls.map(NodeReport.text) }
                if !self.isStopping.load(ordering: .relaxed) {
                    log.note(monitor.problems ?? [], at: loop.now)
                }
            }
        }
    }

    private func watchLiveness() {
        let environment = self.startup.environment
        let (raft, own) = (self.startup.loop, environment.loopRoles.watchdog)
        // In the simulator, one loop has both roles.
        guard own !== raft else { return }
        own.spawn {
            await LivenessWatch(of: raft, in: environment, logger: self.startup.logger).run(
                on: own,
                report: { reason in self.readiness.notAliveReason.withLock { $0 = reason } },
                end: { await environment.terminate(status: $0, reason: $1) })
        }
    }

    private func reviewInitialValues() async {
        // A new cluster creates its first key and user just before it becomes ready.
        while await self.readiness.cannotServeReason() != nil {
            do { try await self.startup.loop.sleep(for: .milliseconds(100)) } catch { return }
            if self.isStopping.load(ordering: .relaxed) { return }
        }
        await InitialValueReview(startup: self.startup, cluster: self.cluster).run(
            pause: self.pause
        ) { found in
            self.readiness.startupStep.withLock { $0 = nil }
            if let found { self.ignoredSettings.withLock { $0 = found } }
        }
    }

    private func locateKeys() async {
        let options = self.startup.options
        do {
            let isShared = try await self.startup.environment.withFiles {
                try $0.status(options.identityDirectory)?.device
                    == $0.status(options.dataDirectory)?.device
            }
            self.hasKeysWithData.store(isShared, ordering: .relaxed)
        } catch { self.startup.logger.debug("cannot locate the keys", ["reason": "\(error)"]) }
    }

    func stop() { self.isStopping.store(true, ordering: .relaxed) }

    /// Waits for the next period, and returns whether to go on. The periods stay on schedule even
    /// if a check has to wait for a node.
    private func pause() async -> Bool {
        let (loop, period) = (self.startup.loop, ReportTable.period)
        let elapsed = (loop.now - self.process.started).wholeNanoseconds % period.wholeNanoseconds
        do { try await loop.sleep(for: period - .nanoseconds(elapsed)) } catch { return false }
        return !self.isStopping.load(ordering: .relaxed)
    }

    private func measure(_ store: DiskSet) async {
        var space = NodeReport.Store()
        space.disks = await store.reports()
        for disk in space.disks where disk.state == .online || disk.state == .draining {
            space.chunks += disk.chunks
            space.usedBytes += disk.usedBytes
            space.usableBytes += disk.usableBytes
            if disk.state == .online { space.capacityBytes += disk.capacityBytes }
        }
        let largest = space.disks.filter { $0.state == .online }.map(\.usableBytes).max()
        space.isFull = largest ?? .max < UInt64(self.startup.options.access.chunkBytes)
        space.badChunks = self.maintenance?.scrubStatus.badChunks ?? 0
        self.space.withLock { $0 = space }
        // Keep reporting the loss for a period after the groups have learned of it. Until the
        // leaders' reports count the pending copies, the cluster would otherwise seem healthy.
        if store.hasUnreportedLosses {
            let until = self.startup.loop.now + ReportTable.period * 2
            self.lossesShownUntil.withLock { $0 = until }
        }
    }

    // MARK: - Reports

    func report() async -> NodeReport { await self.report(includingKeys: true) }

    /// Returns the report for a peer. The master keys matter only during a rotation.
    func answer(_ request: PeerRequest, from caller: Caller) async -> PeerResponse {
        var report = await self.report(
            includingKeys: (self.meta?.masterKeys.ring.ids.count ?? 0) > 1)
        if caller.roles.isDisjoint(with: [.edge, .meta]) { report.tenants = [] }
        return HealthMonitor(self.cluster).answer(request, from: caller, with: report)
    }

    private func report(includingKeys: Bool) async -> NodeReport {
        var report = self.process.report(isReady: self.cluster.isStarted)
        report.activity = self.activity
        let lossy = await self.meta?.lossyPeers ?? []
        report.links = self.peers.reachability.map { node, isReachable in
            NodeReport.PeerLink(
                node: node.rawValue,
                state: !isReachable ? .down : lossy.contains(node) ? .lossy : .up)
        }
        report.clones = self.peers.clones.map {
            NodeReport.text(
                "node \($0.node) runs at \($0.accepted), and is refused at \($0.refused)")
        }
        report.acmeProblems = self.acmeProblems
        report.tenants = self.startup.meter.heaviest
        report.spaceWarningPercent = self.startup.options.disk.warningPercent
        report.isBackupFailing = self.backupState.withLock { $0.hasFailed }
        report.groups = await self.meta?.replicaReports() ?? []
        report.hasLostChunks =
            self.store?.hasUnreportedLosses == true
            || self.lossesShownUntil.withLock { $0 }.map { self.startup.loop.now < $0 } == true
        report.store = self.space.withLock { $0 }
        report.store?.isCheckingHoldings = self.maintenance?.isCheckingHoldings == true
        report.clockOffsetMilliseconds = self.cluster.clock.verdict.offset.map {
            $0.wholeNanoseconds / 1_000_000
        }
        guard let meta = self.meta else { return report }
        report.lacksMasterKey = meta.masterKeys.isIncomplete
        report.newestMasterKey = meta.masterKeys.ring.ids.last?.description
        report.signOnProblem = meta.dutyReports.signOnProblem.map(NodeReport.text)
        report.splitProblem = meta.dutyReports.splitProblem.withLock { $0 }.map(NodeReport.text)
        report.disk = await meta.diskReport
        report.growth = self.growth.latest
        // The keys' state is read from the disk, which may hang.
        if includingKeys, report.disk?.writeSeconds == 0 {
            report.masterKeys = NodeReport.MasterKeys(await meta.masterKeys.report())
            report.masterKeys?.openingBackup =
                self.cluster.backupStatus?.masterKeys.map(\.description) ?? []
        }
        return report
    }

    private var activity: NodeActivity {
        var activity = NodeActivity()
        if let meta = self.meta {
            activity = meta.dutyReports.activity.withLock { $0 }
            activity.snapshotBytes = meta.counters.snapshots.bytesReceived.value
            let setAside = meta.setAside.names
            activity.setAside = setAside.isEmpty ? nil : setAside
        }
        activity.stalls = self.stalls.withLock { $0 }
        let backup = self.backupState.withLock { $0 }
        activity.backupProgress = backup.progress.map(NodeReport.text)
        activity.backupStall = backup.stall.map(NodeReport.text)
        let geoIPProblem = self.cluster.locator.problem(at: self.startup.loop.now)
        activity.geoIPProblem = geoIPProblem.map(NodeReport.text)
        activity.scannerProblem = self.edge?.scannerProblem.map(NodeReport.text)
        if let proxies = self.edge?.unlistedProxies, !proxies.isEmpty,
            self.cluster.isSupportedByAllNodes(.release04)
        {
            activity.unlistedProxies = proxies.map(NodeReport.text)
        }
        let ignored = self.ignoredSettings.withLock { $0 }
        if !ignored.isEmpty { activity.ignoredSettings = ignored.map(NodeReport.text) }
        if self.cluster.versions?.current ?? .first >= .release04 || self.cluster.nodes.count == 1 {
            activity.copiedFrom = self.startup.copyPause.original.map(NodeReport.text)
            if self.secrets?.isExposed == true { activity.isSecretExposed = true }
            if self.hasKeysWithData.load(ordering: .relaxed) { activity.hasKeysWithData = true }
        }
        activity.indexing = self.store?.indexing ?? []
        self.maintenance?.describe(in: &activity)
        return activity
    }

    private var acmeProblems: [String]? {
        guard let certificate else { return nil }
        let caches = self.cluster.caches.compactMap { cache in
            cache.report.acmeProblem.map {
                NodeReport.printable("cache node \(cache.record.id) reports: \($0)")
            }
        }
        let problems = [certificate.problem].compactMap { $0 } + caches
        return problems.isEmpty ? nil : Array(problems.prefix(16))
    }

    func clusterStatus() async -> ClusterStatus {
        var status = await HealthMonitor(self.cluster).check()
        if !self.startup.configuration.roles.contains(.edge) { status.caches = [] }
        await MissingPackages(self.cluster).add(to: &status)
        if let slow = NameWatch(startup: self.startup).slowLookups,
            let index = status.problems.firstIndex(where: {
                $0.check == .nodeDown || $0.check == .linkBroken
            })
        {
            let problem = status.problems[index]
            status.problems[index] = HealthProblem(problem.check, problem.details + [slow])
        }
        return status
    }

    func route(of client: IPAddress) -> CacheRoute? {
        guard self.startup.configuration.roles.contains(.edge) else { return nil }
        let isSecure = self.startup.options.edge.publicURL?.isSecure == true
        return CacheRoute(for: client, isSecure: isSecure, in: self.cluster)
    }

    var notAliveReason: String? { self.readiness.notAliveReason.withLock { $0 } }

    /// Only the admin port asks for a writable disk. An edge serves without one, and a load
    /// balancer that dropped it might have no other.
    func notReadyReason() async -> String? {
        if let reason = await self.readiness.notReadyReason() { return reason }
        guard self.store?.hasWritableDisk == false else { return nil }
        return "cannot store: no chunk disk takes writes; see holdfast disk list"
    }

    func startingReason() async -> String? {
        if self.hasCaughtUp.load(ordering: .relaxed) { return nil }
        if let reason = await self.readiness.notReadyReason() { return reason }
        let status = await HealthMonitor(self.cluster).check()
        let groups = self.cluster.groupTable?.groups ?? []
        let assigned = groups.filter { $0.voters.contains(self.cluster.node) }.map(\.id.rawValue)
        let reason = status.startingReason(
            assigned: assigned, successors: self.replacements.successors(in: status))
        if let reason { return reason }
        // When one node grows into a cluster, a rolling update would stop the only copies.
        if self.startup.identity.isNewcomer,
            !status.hasCountedCopies || status.repairs.chunksWithOneCopy > 0
        {
            return "waiting until every chunk has a second copy; see holdfast status"
        }
        self.hasCaughtUp.store(true, ordering: .relaxed)
        return nil
    }

    func metrics() async -> String {
        let gauges = StatusGauges()
        gauges.add(await self.report(includingKeys: false))
        let health = HealthMonitor(self.cluster)
        gauges.add(health.latest, problems: health.problems ?? [])
        if let time = self.cluster.backupStatus?.lastGoodTime {
            gauges.set(
                "holdfast_backup_last_success_timestamp_seconds",
                to: UInt64(clamping: time.milliseconds / 1_000),
                "When the last complete backup began.")
        }
        return self.process.exposition + gauges.exposition
    }
}

extension NodeReport.MasterKeys {
    fileprivate init(_ keys: MasterKeyReport) {
        self.init()
        self.held = keys.held.map(\.description)
        self.active = keys.system.wrapping?.description
        self.former = keys.system.former.map(\.description)
        self.retired = keys.system.retired(among: keys.held).map(\.description)
        self.secretsWaiting = keys.secretsWaiting
    }
}
