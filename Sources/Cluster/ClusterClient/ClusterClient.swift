// ClusterClient is how any node calls the metadata groups: it routes by slot, finds leaders, and
// retries until a deadline without applying a command twice. It also defines the messages that meta
// nodes serve (`MetaCallKind`), and estimates cluster time (`ClockView`).
//
// Start with `ClusterClient`, then `submit` and `query` in ClusterClient+Groups.swift.
// ClusterClient+Routing.swift has the retry loop, forwarding and the circuit breaker.

import Catalog
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Telemetry

/// A process's client for the cluster's groups and stores. It finds leaders, retries until a
/// deadline, and caches the layout, the group table and which nodes are reachable.
///
/// Each process has one.
///
/// Calls to a group throw a `ClusterError` if no leader responds before the deadline, the disk is
/// full, or the response is malformed. After `.outcomeUnknown`, the command may have been applied.
package final class ClusterClient: Sendable {
    package let environment: any Environment
    package let loop: any EventLoop
    package let peers: any Peers
    package let node: NodeID
    package let settings: ClusterClientSettings
    package let counters: ClusterClientCounters
    /// This process's clock, compared with those of the meta nodes.
    package let clock: ClockView
    /// Where clients are, if this is an edge with a GeoIP database.
    package let locator = ClientLocator()
    let state: Mutex<State>
    /// The state of `HealthMonitor`. It has its own lock, which requests never wait for.
    let health = Mutex(HealthMonitor.State())
    /// The calls that leave in the loop's next turn.
    let openCalls = Mutex<[SharedCall.Destination: SharedCall]>([:])
    let followerReads: FollowerReads

    struct State: Sendable {
        var routes: GroupRoutes
        var breaker = CircuitBreaker()
        var isStarted = false
        var windows: [GroupID: CommandWindow] = [:]
        var budgets: [GroupID: [CallClass: FairBudget]] = [:]
        var resends: [GroupID: ResendQueue] = [:]
        var layout: Layout?
        var groupTable: GroupTable?
        /// All slots in the group table. Slot moves do not change this.
        var allSlots = SlotTally()
        /// When a slot move last caused a refresh of the tables.
        var lastRefresh: Instant?
        var nodes: [NodeRecord] = []
        var index = NodeIndex([])
        var isRestoring = false
        var acmeRevision: UInt64 = 0
        var masterKeys: MasterKeys?
        var nodesVersion: UInt64 = 0
        var backup: BackupStatus?
        var versions: VersionTable?
        /// The latest report of each edge and cache node. Those of edges come with health checks.
        var cacheReports: [NodeID: (report: CacheReport, received: Instant)] = [:]
        var nodesChanged: (@Sendable ([NodeRecord]) -> Void)?
        /// The nodes whose process was found to be gone.
        var gone: Set<NodeID> = []
        var localReplicas: (any LocalReplicas)?
        /// The reads from the local replicas' disk that have timed out lately, or still hang.
        var overdueLocalReads = 0
        var jitter: SeededGenerator
    }

    package init(
        _ settings: ClusterClientSettings, node: NodeID, environment: any Environment,
        loop: any EventLoop, peers: any Peers, registry: MetricsRegistry = MetricsRegistry()
    ) {
        self.counters = ClusterClientCounters(registry)
        self.clock = ClockView(
            node: node, voters: settings.metaNodes, environment: environment, registry: registry)
        self.environment = environment
        self.loop = loop
        self.peers = peers
        self.node = node
        self.settings = settings
        self.followerReads = FollowerReads(on: loop)
        let seed = environment.randomNumber()
        self.state = Mutex(
            State(
                routes: GroupRoutes(metaNodes: settings.metaNodes.sorted(), local: node),
                jitter: SeededGenerator(seed: seed)))
    }

    // MARK: Cached cluster state

    /// The latest known layout, or `nil` before `start` has fetched one.
    package var layout: Layout? { self.state.withLock { $0.layout } }

    /// Whether `start` has finished.
    package var isStarted: Bool { self.state.withLock { $0.isStarted } }

    /// Returns a new chunk name. The chunk's whole plaintext must be in memory (`FrameSealing`).
    package func makeChunkName() -> ChunkName {
        ChunkName(
            time: self.environment.wallClock,
            random: self.environment.randomBytes(ChunkName.randomBytes))
    }

    /// Returns `false` if a node was removed, or its process is gone and has not reconnected. This
    /// is only a hint; a write that fails falls back to the next node.
    package func isLive(_ node: NodeID) -> Bool {
        self.state.withLock { !$0.gone.contains(node) && !$0.index.removed.contains(node) }
    }

    /// Returns whether a node is known to have been removed from the cluster.
    package func isRemoved(_ node: NodeID) -> Bool {
        self.state.withLock { $0.index.removed.contains(node) }
    }

    /// The stores for whose zones writes don't wait.
    package var storesInDownZones: Set<NodeID> { self.state.withLock { $0.index.inDownZones } }

    /// The desired voters of group 0, or the first contacts until those are known.
    package var systemVoters: [NodeID] {
        self.groupTable?.descriptor(of: .system)?.voters ?? self.settings.metaNodes
    }

    /// The node records as of the last refresh. Empty before the first.
    package var nodes: [NodeRecord] { self.state.withLock { $0.nodes } }

    /// The last backup as of the last refresh, or `nil` if there has been none.
    package var backupStatus: BackupStatus? {
        self.state.withLock { $0.backup?.hasBackup == true ? $0.backup : nil }
    }
    /// Whether the cluster has a recovery key, as one that was restored with it has.
    package var expectsBackups: Bool { self.state.withLock { $0.backup?.recoveryKey != nil } }

    /// Whether a restore was unfinished at the last refresh.
    package var isRestoring: Bool { self.state.withLock { $0.isRestoring } }

    /// `ACMEState.revision` as of the last refresh.
    package var acmeRevision: UInt64 { self.state.withLock { $0.acmeRevision } }

    /// Group 0's record of the master keys as of the last refresh.
    package var masterKeys: MasterKeys? { self.state.withLock { $0.masterKeys } }

    /// The version table as of the last refresh, or `nil` before the first.
    package var versions: VersionTable? { self.state.withLock { $0.versions } }

    /// Returns whether the cluster has reached a version, so that its formats may be used. Until it
    /// has, every call asks group 0, so that all nodes agree.
    package func hasReached(
        _ version: ClusterVersion, by deadline: Instant
    ) async throws(ClusterError) -> Bool {
        // Below that version, nothing is served or proposed.
        if version <= self.settings.oldestServedVersion { return true }
        if !self.isKnownToHave(version) { try await self.refreshTables(by: deadline) }
        return self.isKnownToHave(version)
    }

    /// Like `hasReached`, but without asking, so it may miss a recent confirmation. Use it to
    /// choose between two ways that both work.
    package func isKnownToHave(_ version: ClusterVersion) -> Bool {
        version <= self.knownVersion ?? .first
    }

    /// Returns whether every node runs a release that has a version. Nodes may then send each other
    /// its messages, but store nothing of it, since they may still return to the previous release.
    package func isSupportedByAllNodes(_ version: ClusterVersion) -> Bool {
        guard let versions = self.versions else { return false }
        return self.nodes.allSatisfy { !$0.isPeer || versions.newest(of: $0.id) >= version }
    }

    /// Whether the cluster is known to be at a version that this release doesn't serve.
    ///
    /// Such a cluster may still have nodes that can't read what this release writes. So the client
    /// doesn't start, and proposes only what an upgrade needs. The node's edge, duties, store
    /// maintenance and backups wait too. Raft runs, or the version could never be raised.
    package var isWaitingForUpgrade: Bool {
        self.knownVersion.map { $0 < self.settings.oldestServedVersion } ?? false
    }

    /// Whether the cluster is known to be at a version that this release serves. Until group 0 has
    /// answered a node that has saved no version, both this and `isWaitingForUpgrade` are `false`.
    package var isKnownToServe: Bool {
        self.knownVersion ?? .first >= self.settings.oldestServedVersion
    }

    /// Either source may be stale, but the version never falls.
    private var knownVersion: ClusterVersion? {
        let saved = self.settings.savedVersion
        return self.state.withLock { $0.versions?.current }.map { max($0, saved ?? $0) } ?? saved
    }

    /// What to do while `isWaitingForUpgrade`, for the operator.
    package static let upgradeAdvice =
        "the cluster's version is older than that of release 0.3.0. Run 0.3.0 on all nodes and "
        + "confirm that upgrade first, or install this release on all nodes and run "
        + "`holdfast upgrade confirm`"

    /// Throws `.unavailable` while `isWaitingForUpgrade`, unless the upgrade needs the command.
    func checkVersion(
        allows command: AnyCommand, in group: GroupID, by deadline: Instant
    ) async throws(ClusterError) {
        // Nodes that can't reach each other can't confirm, so they may advertise their addresses.
        let needed = [SetNodeAddress.rules, SetNodeVersion.rules, RaiseClusterVersion.rules]
        guard self.settings.oldestServedVersion > .first,
            !needed.contains(where: { $0.tag == command.rules.tag })
        else { return }
        // To find a data group, an operator's command has fetched the tables already.
        if self.versions == nil, group == .system, self.node == CommandProposer.operatorNode {
            try await self.refreshTables(by: deadline)
        }
        if self.isWaitingForUpgrade { throw .unavailable(Self.upgradeAdvice) }
    }

    /// Calls `act` whenever a node joins, leaves or changes state, or the cluster's version rises.
    /// Call this once, before `start`.
    package func onNodesChange(_ act: @escaping @Sendable ([NodeRecord]) -> Void) {
        self.state.withLock { $0.nodesChanged = act }
    }

    /// Updates `isLive` after a connection event.
    package func peerChanged(_ event: PeerEvent) {
        self.state.withLock { state in
            switch event {
            case .up(let node): state.gone.remove(node)
            case .gone(let node): state.gone.insert(node)
            case .lost: break
            }
        }
    }

    /// Returns a slot's owner according to the cached group table.
    package func group(owning slot: Slot) -> GroupID? {
        self.state.withLock { $0.groupTable?.group(owning: slot) }
    }

    /// All slots that have an owner.
    var allSlots: SlotTally { self.state.withLock { $0.allSlots } }

    /// The latest known group table, or `nil` before `start` has fetched one.
    package var groupTable: GroupTable? { self.state.withLock { $0.groupTable } }

    /// The data groups in ascending order.
    package var dataGroups: [GroupID] {
        self.state.withLock { state in
            (state.groupTable?.groups ?? []).map(\.id).filter { $0 != .system }
        }
    }

    // MARK: Starting

    /// Obtains the tables from group 0, retrying indefinitely, and then refreshes them in the
    /// background. It doesn't return while `isWaitingForUpgrade`.
    ///
    /// - Throws: `ClusterError.unavailable` if the task is cancelled.
    package func start() async throws(ClusterError) {
        while true {
            do throws(ClusterError) {
                try await self.refreshTables(by: self.callDeadline)
                try await self.reportVersion()
                if !self.isWaitingForUpgrade { break }
            } catch {
                await self.refreshFromAnyReplica()
            }
            // An operator may take days to confirm.
            let pause: Duration = .milliseconds(self.isWaitingForUpgrade ? 500 : 50)
            do { try await self.loop.sleep(for: pause) } catch {
                throw .unavailable("stopped while starting")
            }
        }
        self.state.withLock { $0.isStarted = true }
        self.loop.spawn {
            while true {
                do { try await self.loop.sleep(for: self.settings.refreshPeriod) } catch { return }
                do throws(ClusterError) {
                    try await self.refreshTables(.leaderLocal, by: self.callDeadline)
                    // A command of the node's previous process may have arrived late.
                    try await self.reportVersion()
                } catch {
                    self.counters.refreshesFailed.add()
                    await self.refreshFromAnyReplica()
                }
            }
        }
    }

    /// Refreshes from any replica of group 0. The leader may be a node that joined while this
    /// process was down or cut off, whose address only the others know.
    private func refreshFromAnyReplica() async {
        do throws(ClusterError) {
            try await self.refreshTables(
                .local, by: self.environment.now + self.settings.attemptTimeout)
        } catch {
            self.counters.refreshesFailed.add()
        }
    }

    /// Records this node's newest version in group 0, unless the cached table has it already.
    ///
    /// - Throws: `ClusterError.unavailable` if this node can't run at the cluster's version.
    private func reportVersion() async throws(ClusterError) {
        guard let supported = self.settings.supportedVersions, let table = self.versions else {
            return
        }
        let refusal = ClusterError.unavailable("this node doesn't support the cluster's version")
        guard supported.contains(table.current) else { throw refusal }
        guard table.newest(of: self.node) != supported.upperBound else { return }
        let outcome: SetNodeVersion.Outcome
        do throws(ClusterError) {
            outcome = try await self.submitIdempotent(
                SetNodeVersion(supported.upperBound, of: self.node),
                deadline: self.environment.now + self.settings.attemptTimeout)
        } catch {
            // A record that is too low only delays the upgrade. The next refresh tries again.
            guard table.newest(of: self.node) < supported.upperBound else { throw error }
            return
        }
        guard outcome == .nodeVersionSet else { throw refusal }
    }

    var callDeadline: Instant { self.environment.now + self.settings.callTimeout }

    /// Fetches the tables that are newer than the cached ones. A late answer never replaces a newer
    /// table.
    ///
    /// - Parameter freshness: `.leaderLocal` saves a round of heartbeats in group 0.
    /// - Throws: `ClusterError.unavailable` if group 0 does not answer or has no tables yet.
    package func refreshTables(
        _ freshness: Freshness = .linearizable, by deadline: Instant
    ) async throws(ClusterError) {
        let known = self.state.withLock { state in
            TableVersions(
                layout: state.layout?.version ?? .none,
                groupTable: state.groupTable?.version ?? 0, nodes: state.nodesVersion,
                versions: state.versions?.revision ?? 0)
        }
        while true {
            let answer = try await self.query(
                TablesQuery(known: known), in: .system, freshness: freshness, deadline: deadline)
            if let tables = answer.found { return self.learn(tables) }
            // A new cluster has a leader before it has tables. Nodes wait for them in `start`.
            guard self.node == CommandProposer.operatorNode, freshness == .linearizable else {
                throw .unavailable("group 0 has no tables yet")
            }
            try await self.pause(before: deadline)
        }
    }

    private func learn(_ tables: ClusterTables) {
        let notify = self.state.withLock { state -> (@Sendable ([NodeRecord]) -> Void)? in
            if let layout = tables.layout, layout.version > state.layout?.version ?? .none {
                state.layout = layout
            }
            if let table = tables.groupTable, table.version > state.groupTable?.version ?? 0 {
                // The budgets' sizes depend on the number of groups.
                if table.groups.count != state.groupTable?.groups.count { state.budgets = [:] }
                state.routes.groupsChanged(to: table.groups)
                state.groupTable = table
                state.allSlots = table.tally
            }
            if let backup = tables.backup, backup.revision >= state.backup?.revision ?? 0 {
                state.backup = backup
            }
            let versions = tables.versions ?? VersionTable()
            let isRaised = state.versions.map { versions.current > $0.current } ?? false
            if versions.revision >= state.versions?.revision ?? 0 { state.versions = versions }
            state.isRestoring = tables.isRestoring
            state.acmeRevision = tables.acmeRevision
            if let keys = tables.masterKeys, keys.generation >= state.masterKeys?.generation ?? 0 {
                state.masterKeys = keys
            }
            let nodesAreNewer = tables.nodes.map { $0.version > state.nodesVersion } ?? false
            if let nodes = tables.nodes, nodesAreNewer {
                (state.nodes, state.index) = (nodes.records, NodeIndex(nodes.records))
                state.nodesVersion = nodes.version
            }
            let known = Set(state.nodes.map(\.id))
            let voters = Set((state.groupTable?.groups ?? []).flatMap(\.voters))
            let standbys = state.nodes.filter { $0.roles.contains(.meta) && !$0.isRemoved }
            state.routes.metaNodesChanged(
                to: voters.filter(known.contains).sorted(), standbys: standbys.map(\.id))
            return nodesAreNewer || isRaised ? state.nodesChanged : nil
        }
        notify?(self.nodes)
    }

    /// Sleeps between attempts, with jitter so that callers do not retry in lockstep.
    func pause(before deadline: Instant, factor: Int = 1) async throws(ClusterError) {
        let span = self.state.withLock { state in
            Duration.milliseconds(Int64.random(in: 5...40, using: &state.jitter)) * factor
        }
        guard self.environment.now + span < deadline else {
            throw ClusterError.deadlinePassed
        }
        do { try await self.loop.sleep(for: span) } catch {
            throw .unavailable("the request was cancelled")
        }
    }
}

/// The configuration of a `ClusterClient`.
package struct ClusterClientSettings: Sendable {
    /// The meta nodes to contact until group 0 supplies the current list.
    package var metaNodes: [NodeID]
    /// The timeout of one attempt on one node.
    package var attemptTimeout: Duration = .seconds(1)
    /// The timeout of the client's own calls, including retries.
    package var callTimeout: Duration = .seconds(10)
    /// How long to try a data group, or `nil` to try until the call's deadline.
    package var dataGroupTimeout: Duration?
    /// The maximum number of commands that share a call to a leader.
    package var commandsPerCall = SharedProposals.maxCount
    /// How often the tables are refreshed.
    package var refreshPeriod: Duration = .seconds(5)
    /// The cluster versions that this node supports, or `nil` if the process isn't a node.
    package var supportedVersions: ClosedRange<ClusterVersion>?
    /// Below this version, the client `isWaitingForUpgrade`.
    package var oldestServedVersion = ClusterVersion.first
    /// The version that the node's previous process saw, which counts until group 0 answers.
    package var savedVersion: ClusterVersion?

    package init(metaNodes: [NodeID]) { self.metaNodes = metaNodes }
}

/// The client's metrics.
package struct ClusterClientCounters: Sendable {
    package let commands: Counter
    package let commandCalls: Counter
    package let queries: Counter
    package let readIndexes: Counter
    package let retries: Counter
    package let forwarded: Counter
    package let cutOff: Counter
    package let staleSlots: Counter
    package let outcomesUnknown: Counter
    package let refreshesFailed: Counter

    package init(_ registry: MetricsRegistry) {
        self.commands = registry.counter(
            "holdfast_cluster_commands_total", help: "Commands submitted.")
        self.commandCalls = registry.counter(
            "holdfast_cluster_command_calls_total",
            help: "Calls that carried the first attempts of commands.")
        self.queries = registry.counter(
            "holdfast_cluster_queries_total", help: "Queries sent.")
        self.readIndexes = registry.counter(
            "holdfast_cluster_read_indexes_total", help: "Read index requests sent to leaders.")
        self.retries = registry.counter(
            "holdfast_cluster_retries_total", help: "Calls to a group that were retries.")
        self.forwarded = registry.counter(
            "holdfast_cluster_forwarded_calls_total",
            help: "Calls sent through another voter because the leader was unreachable.")
        self.cutOff = registry.counter(
            "holdfast_cluster_cut_off_calls_total",
            help: "Calls that failed early because no leader was reached for 4 s.")
        self.staleSlots = registry.counter(
            "holdfast_cluster_stale_slots_total",
            help: "Requests sent to a group that does not own the slot.")
        self.outcomesUnknown = registry.counter(
            "holdfast_cluster_outcomes_unknown_total",
            help: "Commands that ended with an unknown outcome.")
        self.refreshesFailed = registry.counter(
            "holdfast_cluster_refreshes_failed_total",
            help: "Failed refreshes of the cluster tables.")
    }
}
