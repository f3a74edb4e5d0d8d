// MetaNode is a node's meta role. It runs the Raft groups that hold all metadata, joining the pure
// `RaftReplica` and `Catalog` to the disk and the network.
//
// Start with `MetaNode.turn` and `GroupDriver`; requests arrive in MetaNode+Calls.swift, and
// `Evaluator` turns commands into entries. Log/ stores and recovers the Raft logs, Snapshots/
// transfers states, Duties/ has the leaders' background tasks (`LeaderDuty`), System/ plans voters
// and layouts, Health/ watches disks, clocks, links and divergence, Witness/ confirms that no row
// is missing, Secrets/ and Users/ handle master keys and sign-ins, Sync/ notes what sync clients
// have seen, and Relay/ connects editors.
// Whatever calls servers outside the cluster is in Integrations, which is a `MetaPlugin`.

import Catalog
import ClusterClient
import Consensus
import Health
import IORuntime
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import Synchronization
import Telemetry
import Wire

/// A node's meta role, which drives its replicas of all Raft groups together.
///
/// Events go into one inbox, and each *turn* drains it. A turn steps the replicas, then performs
/// the effects of all groups in the order that `Effects` specifies: heartbeats, messages, one
/// synced write, and applying committed entries. Writes that arise during a sync share the next
/// one. A turn never suspends.
///
/// Stateful components are separate types that run on this actor. Their methods take the node as an
/// `isolated` parameter where they need the groups.
package actor MetaNode {
    package nonisolated let loop: any EventLoop
    package nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }

    nonisolated let settings: MetaSettings
    nonisolated let services: MetaServices
    nonisolated let tables: RaftLogTables
    package nonisolated let counters: MetaCounters
    nonisolated let activity = PeerActivity()
    package nonisolated let dutyReports: DutyReports
    private nonisolated let inbox = Mutex(Inbox())

    /// The groups' states, readable from any thread.
    package nonisolated let states: GroupStates
    nonisolated let comparison: ReplicaComparison
    nonisolated let snapshotSender: SnapshotSender
    let snapshotInstaller: SnapshotInstaller
    let systemPlanner: SystemPlanner
    let disk: DiskWatch
    let clockWatch: ClockWatch
    var links: PeerLinkHealth

    var groups: [GroupID: GroupDriver]
    /// The sorted keys of `groups`.
    var groupOrder: [GroupID]
    var replicaChanges = ReplicaChanges()
    /// The time of the next membership and leadership check.
    var nextGroupCheck: Instant
    var logQueue = LogQueue()
    var outbox = Outbox()
    var ticks: TickClock
    /// The next scheduled wake-up.
    var wakeUp: (time: Instant, task: SpawnedTask)?
    var phase = Phase.running

    enum Phase {
        case running
        /// Entered by `drain`. The node votes, but hands over its leaderships.
        case draining
        /// Entered by `stop`, and never left.
        case stopped
    }

    var isStopped: Bool { self.phase == .stopped }

    package nonisolated var node: NodeID { self.settings.node }
    package nonisolated var environment: any Environment { self.services.environment }
    nonisolated var stores: any StoreFactory { self.services.stores }
    nonisolated var peers: any Peers { self.services.peers }
    package nonisolated var secrets: MetaSecrets { self.services.secrets }
    package nonisolated var cluster: ClusterClient { self.services.cluster }
    package nonisolated var clock: ClockView { self.cluster.clock }
    package nonisolated var logger: Logger { self.services.logger }

    nonisolated func groupTable() -> GroupTable? { self.services.groupTable() }

    // MARK: The inbox

    enum Work: Sendable {
        case tick
        case envelope(RaftEnvelope, from: NodeID, at: Instant)
        case propose([Evaluator.Proposal])
        case evaluated(GroupID, Evaluator.Outcome)
        case read(
            GroupID, requestID: UInt64, follower: NodeID?,
            UnsafeContinuation<Result<LogIndex, GroupRefusal>, Never>)
        case giveUp(GroupID, requestID: UInt64)
        case written([(group: GroupID, token: WriteToken, messages: [Outgoing])])
        case applied(GroupID, AppliedRun)
        case loaded(GroupID, LoadedEntries)
        case flushed(GroupID, truncate: LogAnchor?)
        case lost(NodeID)
        case gone(NodeID)
        case input(GroupID, RaftInput)
        case standForElection
    }

    private struct Inbox: Sendable {
        var work: [Work] = []
        var isTurnPlanned = false
        var nextRequestID: UInt64 = 1
    }

    /// Adds work to the inbox, and schedules a turn if none is scheduled.
    nonisolated func post(_ work: Work) {
        let mustPlan = self.inbox.withLock { inbox in
            inbox.work.append(work)
            defer { inbox.isTurnPlanned = true }
            return !inbox.isTurnPlanned
        }
        if mustPlan { self.loop.spawn { await self.turn() } }
    }

    /// Starts a task on this actor.
    nonisolated func spawn(_ work: @escaping @Sendable (isolated MetaNode) async -> Void) {
        self.loop.spawn { await work(self) }
    }

    nonisolated func makeRequestID() -> UInt64 {
        self.inbox.withLock { inbox in
            defer { inbox.nextRequestID += 1 }
            return inbox.nextRequestID
        }
    }

    // MARK: Starting

    /// Opens and verifies the meta role's stores. Call `start` afterwards.
    ///
    /// - Parameters:
    ///   - cluster: The client for calls to other groups.
    ///   - plugin: Adds the duties and calls that use servers outside the cluster.
    ///   - groupTable: Returns the latest known group table, if any.
    /// - Throws: `MetaError.damaged` if a replica cannot recover, or `.store` after an I/O error.
    package static func open(
        _ settings: MetaSettings, in environment: any Environment, loop: any EventLoop,
        stores: any StoreFactory, peers: any Peers, secrets: MetaSecrets,
        end: @escaping FatalExit, cluster: ClusterClient, plugin: any MetaPlugin,
        groupTable: @escaping @Sendable () -> GroupTable? = { nil },
        registry: MetricsRegistry, logger: Logger
    ) async throws(MetaError) -> MetaNode {
        let (opened, setAside) = try await environment.blocking(.metadata) {
            () throws(MetaError) -> (OpenedMeta, SetAsideReplicas) in
            do {
                let opened = try OpenedMeta(settings, stores: stores, environment.files)
                return (opened, try SetAsideReplicas(settings, stores, environment, logger))
            } catch { throw MetaError(error) }
        }
        let services = MetaServices(
            environment: environment, loop: loop, stores: stores, peers: peers, secrets: secrets,
            end: end, cluster: cluster, groupTable: groupTable, logger: logger,
            queries: QueryLanes(searchIndexBytes: settings.searchIndexBytes), plugin: plugin,
            setAside: setAside, relay: RelayCalls(registry), deadlines: WaitDeadlines(on: loop))
        let node = MetaNode(opened, settings, services, registry)
        opened.reportDamage(to: node.counters, logger)
        await node.countRecovering()
        return node
    }

    private init(
        _ opened: OpenedMeta, _ settings: MetaSettings, _ services: MetaServices,
        _ registry: MetricsRegistry
    ) {
        let now = services.environment.now
        self.loop = services.loop
        self.settings = settings
        self.services = services
        self.tables = opened.tables
        self.counters = MetaCounters(registry)
        self.dutyReports = DutyReports(registry)
        self.states = GroupStates(
            opened.groups.filter { !$0.metadata.isStateRejected }.map(\.state),
            rowCacheBytes: settings.log.rowCacheBytes)
        self.comparison = ReplicaComparison(self.counters, services.logger)
        self.snapshotSender = SnapshotSender(settings, services, self.counters.snapshots)
        self.snapshotInstaller = SnapshotInstaller(settings, services, self.counters.snapshots)
        self.systemPlanner = SystemPlanner(
            settings, services, self.activity, self.dutyReports.repair)
        self.disk = DiskWatch(opened, settings.node, services, self.counters)
        self.clockWatch = ClockWatch(services)
        self.links = PeerLinkHealth(now: now)
        self.groups = Dictionary(
            uniqueKeysWithValues: opened.groups.map {
                ($0.state.group, GroupDriver($0, settings, services.environment))
            })
        self.groupOrder = opened.groups.map(\.state.group).sorted()
        self.nextGroupCheck = now
        self.ticks = TickClock(
            period: settings.tickPeriod, heartbeatTicks: UInt64(settings.heartbeatTicks), now: now)
    }

    /// Starts all replicas as followers. In leaderless groups that prefer this node, it campaigns
    /// after `firstElectionDelay` instead of a full election timeout.
    package nonisolated func start() {
        self.post(.tick)
        self.loop.spawn {
            do { try await self.loop.sleep(for: self.settings.firstElectionDelay) } catch { return }
            self.post(.standForElection)
        }
        self.loop.spawn { await MasterKeyRotation(self).run() }
        self.spawn { meta in meta.snapshotInstaller.requestRejectedStates(on: meta) }
    }

    var isRunning: Bool { !self.isStopped }

    /// Stops sending, writing and applying, and fails all waiting callers.
    package func stop() {
        self.phase = .stopped
        for group in self.groupOrder { self.groups[group]?.giveUpAll() }
        self.logQueue.end()
        self.snapshotSender.views.closeAll()
        self.services.queries.snapshots.close()
    }

    /// Stops the role and ends the process.
    func stop(for exit: MetaExit) {
        self.stop()
        self.loop.spawn { await self.end(exit) }
    }

    nonisolated func end(_ exit: MetaExit) async -> Never {
        await self.services.end(exit.status, exit.reason)
    }

    // MARK: A turn

    private func turn() {
        let work = self.inbox.withLock { inbox in
            inbox.isTurnPlanned = false
            defer { inbox.work = [] }
            return inbox.work
        }
        guard !self.isStopped else {
            for item in work { Self.refuse(item) }
            return
        }
        let now = self.environment.now
        self.countTicks(at: now)
        for item in work { self.take(item) }
        for group in self.groupOrder {
            guard !self.isStopped, let driver = self.groups[group],
                driver.replica.mayHaveEffects || !driver.evaluator.isIdle
                    || driver.replica.commitTimer.deadline.map({ $0 <= now }) == true
            else { continue }
            driver.evaluator.advance(driver, on: self)
            if driver.replica.isCommitOverdue(at: now) { self.step(group, .commitOverdue) }
            self.perform(driver.replica.drain(), driver)
        }
        guard !self.isStopped else { return }
        self.sendAll()
        self.writeIfIdle()
        for group in self.groupOrder { self.applyIfIdle(group) }
        self.resumeHaltsOfQuietGroups()
        self.disk.measureIfDue(on: self)
        self.planWakeUp(at: now)
    }

    private func take(_ work: Work) {
        switch work {
        case .tick:
            // This only woke the node; the turn has already counted the ticks.
            break
        case .envelope(let envelope, let peer, let received):
            self.take(envelope, from: peer, at: received)
        case .propose(let proposals):
            for var proposal in proposals {
                guard let driver = self.groups[proposal.request.group] else {
                    proposal.refuse(.noSuchGroup)
                    continue
                }
                driver.evaluator.received(proposal)
            }
        case .evaluated(let group, let outcome): self.groups[group]?.evaluator.evaluated(outcome)
        case .read(let group, let requestID, let follower, let answer):
            guard let driver = self.groups[group] else {
                return answer.resume(returning: .failure(.noSuchGroup))
            }
            guard !driver.isHalted, !driver.isFenced else {
                return answer.resume(returning: .failure(.notLeader(hint: nil)))
            }
            driver.waiters.asked(
                ReadWaiter(requestID: requestID, isAppliedFirst: follower == nil, answer: answer))
            self.step(group, .readIndex(requestID: requestID, follower: follower))
        case .giveUp(let group, let requestID):
            self.groups[group]?.evaluator.giveUp(requestID)
            self.groups[group]?.waiters.giveUp(requestID)
        case .written(let done):
            self.logQueue.writeEnded(at: self.environment.now)
            for (group, token, messages) in done {
                self.queue(messages, in: group)
                self.step(group, .persisted(token))
            }
        case .applied(let group, let run):
            self.finishApplying(run, in: group)
        case .loaded(let group, let entries):
            self.groups[group]?.loadsInFlight -= 1
            self.step(group, .loaded(entries))
        case .flushed(let group, let truncate): self.finishFlush(group, truncate: truncate)
        case .lost(let node):
            for group in self.groupOrder { self.step(group, .unreachable(node)) }
        case .gone(let node):
            for group in self.groupOrder { self.step(group, .forgetLeader(node)) }
        case .input(let group, let input): self.step(group, input)
        case .standForElection:
            for group in self.groupOrder
            where self.preferredLeader(of: group) == self.node
                && self.groups[group]?.replica.leader == nil
            { self.step(group, .campaign) }
        }
    }

    private func take(_ envelope: RaftEnvelope, from peer: NodeID, at received: Instant) {
        if let echo = envelope.clock?.echo {
            self.activity.echoed(echo.sent, by: peer, at: received)
        }
        self.disk.reported(envelope.space, by: peer)
        self.activity.heard(peer, at: received)
        if let clock = envelope.clock { self.clockWatch.take(clock, from: peer, at: received) }
        if let report = envelope.link, let clock = envelope.clock {
            let roundTrip = clock.echo.map { received - $0.sent - $0.heldFor }
            self.links.heard(
                report, from: peer, sent: clock.sent, received: received, roundTrip: roundTrip)
        }
        self.comparison.take(envelope.digests, from: peer, on: self)
        if self.isStopped { return }
        for item in envelope.items {
            guard let driver = self.groups[item.group], !self.disk.mustIgnore(item.message)
            else { continue }
            if item.heldByAll > driver.heldByAll { driver.heldByAll = item.heldByAll }
            self.step(item.group, .message(item.message))
        }
    }

    /// Refuses work that arrives after `stop`.
    private static func refuse(_ work: Work) {
        switch work {
        case .propose(let proposals): Evaluator.refuse(proposals, .notLeader(hint: nil))
        case .read(_, _, _, let answer): answer.resume(returning: .failure(.notLeader(hint: nil)))
        case .tick, .envelope, .giveUp, .written, .applied, .loaded, .flushed, .lost, .gone,
            .evaluated, .input, .standForElection:
            break
        }
    }

    /// Passes an input to a replica. A halted group accepts only completions.
    func step(_ group: GroupID, _ input: RaftInput) {
        guard let driver = self.groups[group], !driver.isHalted || input.isCompletion else {
            return
        }
        driver.replica.step(input)
    }

    /// Performs effects in the order that `Effects` specifies. Queued messages and writes leave at
    /// the end of the turn, in the same order.
    private func perform(_ effects: Effects, _ driver: GroupDriver) {
        let group = driver.group
        driver.state.soleVoter.publish(driver, on: self.node)
        // Proof of a damaged log cancels the turn's other effects.
        for error in effects.errors {
            guard case .diverged(let position, let peer, _, _) = error else {
                return self.stop(for: .inconsistent(error, in: group))
            }
            self.comparison.logDiffers(driver, at: position.index, from: peer, on: self)
            if self.isStopped { return }
        }
        self.queue(heartbeats: effects.heartbeats, of: driver)
        self.queue(effects.messages, in: group)
        if let write = effects.write { self.logQueue.writes.append((group, write)) }
        for load in effects.loads { self.load(load, driver) }
        driver.toApply.append(contentsOf: effects.apply)
        for answer in effects.proposals { driver.waiters.take(answer) }
        for answer in effects.reads { driver.waiters.take(answer, applied: driver.applied) }
        for peer in effects.snapshotsNeeded {
            self.snapshotSender.offer(to: peer, driver, on: self)
        }
        if let offered = effects.snapshotOffered {
            self.snapshotInstaller.take(offered, driver, on: self)
        }
        if let change = effects.roleChange { self.roleChanged(change, driver) }
        driver.state.follower.publish(driver)
        self.noteRecovery(of: driver)
    }

    // MARK: Role changes

    private func roleChanged(_ change: RoleChange, _ driver: GroupDriver) {
        let group = driver.group
        self.logger.info(
            "role changed",
            [
                "group": "\(group)", "role": "\(change.role)", "term": "\(change.term)",
                "leader": change.leader.map { "\($0)" } ?? "none",
            ])
        if change.leader != nil {
            driver.membership.leaderlessSince = nil
            driver.membership.isHistoryConfirmed = false
            HistoryCheck.startIfDue(driver, on: self)
        }
        driver.membership.leadingSince = change.role == .leader ? self.environment.now : nil
        driver.syncNotes = change.role == .leader ? SyncNoteTables(term: change.term) : nil
        // A follower evaluates nothing, so most of the leader's rows would waste memory.
        guard change.role == .leader else { return driver.state.store.cache.removeAll() }
        self.counters.electionsWon.add()
        let isCurrent = !driver.replica.unappliedEntries.contains { $0.kind == .command }
        driver.logClock.becameLeader(isCurrent: isCurrent, at: self.environment.now)
        if let bootstrap = self.settings.bootstrap, self.settings.groups.contains(group) {
            let entry = BootstrapEntry(
                group: group, bootstrap: bootstrap, initialCommands: self.settings.initialCommands)
            self.loop.spawn { await entry.propose(through: self) }
        }
        LeaderContext(self, group, change.term).startDuties()
    }

    // MARK: Status

    func clockReading(of group: GroupID) -> ClockReading? {
        self.groups[group].flatMap { self.clockWatch.reading(of: $0) }
    }

    func noteClock(error: Duration, of group: GroupID) {
        self.groups[group]?.logClock.error = error
    }

    package func leads(_ group: GroupID) -> Bool {
        !self.isStopped && self.groups[group]?.replica.role == .leader
    }

    /// Returns whether this node leads the group in `term`.
    func leads(_ group: GroupID, in term: Term) -> Bool {
        self.leads(group) && self.groups[group]?.replica.term == term
    }

    /// Returns whether the local replica is fenced. Callable from any thread.
    nonisolated func isFenced(_ group: GroupID) -> Bool { self.comparison.isFenced(group) }

    /// The state of the metadata disk.
    package var diskReport: NodeReport.Disk {
        self.disk.report(writeDelay: self.logQueue.delay(at: self.environment.now))
    }

    /// The meta nodes whose links with this one lose packets, sorted.
    package var lossyPeers: [NodeID] { self.links.lossyPeers }

    /// Returns each replica's Raft status, sorted by group.
    package func groupStatuses() -> [(group: GroupID, status: RaftStatus)] {
        self.groupOrder.compactMap { group in
            self.groups[group].map { (group, $0.replica.status) }
        }
    }

    /// Returns each replica's report, sorted by group.
    package func replicaReports() -> [NodeReport.Replica] {
        self.groupOrder.compactMap { id in
            var report: NodeReport.Replica? = self.groups[id].map {
                .init(id, $0, self.dutyReports.repairs(of: id), self.cluster.layout)
            }
            if self.cluster.isSupportedByAllNodes(.release04) {
                report?.damage = self.groups[id]?.rows.problem
            }
            report?.outbox = self.dutyReports.outbox(of: id)
            report?.events = self.dutyReports.eventBacklogs.withLock { $0[id] }
            return report
        }
    }

    package nonisolated var setAside: SetAsideReplicas { self.services.setAside }
    package nonisolated var masterKeys: LocalMasterKeys { LocalMasterKeys(self) }
}
