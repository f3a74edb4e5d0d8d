import Catalog
import ClusterClient
import Consensus
import Cryptography
import IORuntime
import OrderedStorage
import Placement
import Primitives
import Telemetry
import Wire

/// A background task that runs in steps while a node leads a data group in one term.
///
/// A duty keeps no state that the next leader needs. A deposed leader continues until it learns of
/// its successor, so two nodes may briefly run the same duty. That is safe, because every proposal
/// is validated again when it is applied.
protocol LeaderDuty: Sendable {
    /// The duty's name in log lines.
    static var name: String { get }

    init(_ lead: LeaderContext)

    /// Returns the normal pause between steps.
    mutating func defaultPause() -> Duration

    /// Runs one step. A step that finds the leadership ended simply returns.
    ///
    /// - Returns: The pause before the next step, or `nil` for the default.
    /// - Throws: `StoreError` if the state cannot be read. The error is logged and the duty
    ///   continues.
    mutating func step() async throws(StoreError) -> Duration?

    /// Called once when the leadership ends or the node stops.
    func end() async
}

extension LeaderDuty {
    func end() async {}

    /// Runs the duty until the leadership ends or the node stops.
    fileprivate static func perform(_ lead: LeaderContext) async {
        var duty = Self(lead)
        var pause: Duration?
        while await lead.isLeading(after: pause ?? duty.defaultPause()) {
            do throws(StoreError) { pause = try await duty.step() } catch {
                lead.logger.warning(
                    "background task cannot read the group's state",
                    ["duty": Self.name, "group": "\(lead.group)", "reason": "\(error)"])
                pause = nil
            }
        }
        await duty.end()
    }
}

/// A duty's view of its node, bound to the leadership of one group in one term.
struct LeaderContext: Sendable {
    let group: GroupID
    let term: Term
    let meta: MetaNode

    /// The duties of a data group's leader. Add a new one here.
    private static let duties: [any LeaderDuty.Type] = [
        IdentityReview.self, DeliveryLoop<AuditDelivery>.self,
        Sweeper.self, Placer.self, ReferenceRecount.self, RowExpiry.self,
        DriveRulesSync.self, UsageSampling.self,
        JobRecovery.self, SlotMover.self, BucketAccounting.self,
        DeletionBacklog.self, WorkDispatch.self, HoldingsScan.self,
        DeliveryLoop<ShareDelivery>.self, DeliveryLoop<NotificationDelivery>.self,
        DeliveryLoop<WebhookDispatch>.self, DeliveryLoop<MailDelivery>.self,
        DeliveryLoop<EventDelivery>.self, HealthMail.self, GroupSizing.self,
        EventQuota.self, ClaimReview.self, PackageProbe.self,
        IndexBuilder.self, DeliveryLoop<IndexDelivery>.self,
    ]

    /// The duties that the world outside the cluster would notice.
    private static let outboundDuties: [any LeaderDuty.Type] = [
        DeliveryLoop<WebhookDispatch>.self, DeliveryLoop<MailDelivery>.self,
        DeliveryLoop<EventDelivery>.self, HealthMail.self, CertificateOrders.self,
    ]

    init(_ meta: MetaNode, _ group: GroupID, _ term: Term) {
        self.meta = meta
        self.group = group
        self.term = term
    }

    func startDuties() {
        // Group 0 has no expiring rows, but must log its clock too.
        let duties: [any LeaderDuty.Type] =
            self.group == .system
            ? [RowExpiry.self, CertificateOrders.self, GroupGrowth.self, BackupWatch.self]
            : Self.duties
        let paused = self.config.isPaused ? Self.outboundDuties : []
        for duty in duties where !paused.contains(where: { $0 == duty }) {
            self.meta.loop.spawn { await duty.perform(self) }
        }
    }

    var environment: any Environment { self.meta.environment }
    var settings: MetaSettings { self.meta.settings }
    var reports: DutyReports { self.meta.dutyReports }
    var activity: PeerActivity { self.meta.activity }
    var logger: Logger { self.meta.logger }
    /// The client for calls to other groups.
    var cluster: ClusterClient { self.meta.cluster }

    /// The edges that aren't known to be down.
    var liveEdges: [NodeID] {
        self.cluster.nodes.filter { $0.roles.contains(.edge) }.map(\.descriptor.id)
            .filter { self.cluster.isLive($0) }
    }

    var now: Instant { self.environment.now }
    /// Cluster time, or `nil` while the clock offset is unknown.
    var time: Timestamp? { self.meta.clock.verdict.boundedTime }
    /// The clocks by which to judge ages, or `nil` while they are unknown.
    var reading: ClockReading? { get async { await self.meta.clockReading(of: self.group) } }
    /// The latest known layout, if any.
    var layout: Layout? { self.cluster.layout }
    /// The group's state, or `nil` if the replica was removed.
    var state: GroupState? { self.meta.states[self.group] }
    /// The current grace period before unreferenced chunks are deleted.
    var deletionGrace: Duration {
        self.meta.activity.deletionGrace(by: self.settings.sweep, at: self.now)
    }
    var groupTable: GroupTable? { get async { await self.meta.knownGroupTable() } }

    func noteClock(error: Duration) async {
        await self.meta.noteClock(error: error, of: self.group)
    }

    // MARK: Calling out

    var config: MetaConfig { self.meta.config }
    var masterKeys: MasterKeyRing { self.meta.secrets.masterKeys }

    func unlock(_ section: ConfigSection, deadline: Instant) async throws -> UnlockedConfig {
        try await self.config.unlock(section, on: self.meta, deadline: deadline)
    }

    func spawn(_ work: @escaping @Sendable () async -> Void) { self.meta.loop.spawn(work) }

    // MARK: Leadership

    var leadsInAnyTerm: Bool { get async { await self.meta.leads(self.group) } }

    var isLeading: Bool { get async { await self.meta.leads(self.group, in: self.term) } }

    /// Sleeps, then returns whether the node still leads the group in this term.
    func isLeading(after pause: Duration) async -> Bool {
        do { try await self.meta.loop.sleep(for: pause) } catch { return false }
        return await self.isLeading
    }

    // MARK: Reading and proposing

    /// Reads a snapshot of the group's state. Returns `nil` if the replica was removed.
    func read<Value: Sendable>(
        _ body: @escaping @Sendable (CatalogView) throws(StoreError) -> Value
    ) async throws(StoreError) -> Value? {
        guard let state = self.state else { return nil }
        return try await self.blocking { () throws(StoreError) in
            try body(CatalogView(state.store.snapshot()))
        }
    }

    /// Runs disk reads in the blocking pool.
    func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws(StoreError) -> Value
    ) async throws(StoreError) -> Value {
        try await self.environment.blocking(.metadata, throwing: work)
    }

    /// Proposes commands in one entry and returns their results, or `nil` if they were postponed or
    /// refused, or their outcome is unknown.
    ///
    /// - Parameter isUrgent: Whether clients wait for the commands, which are then never postponed.
    func propose(_ commands: [AnyCommand], isUrgent: Bool = false) async -> [CommandResult]? {
        if !isUrgent, await self.meta.mustPostponeOwnCommands(in: self.group) { return nil }
        let request = ProposeRequest(
            group: self.group, commands: commands.map { CatalogCommand(operation: $0).encoded })
        guard let results = await self.meta.propose(request)?.results,
            results.count == commands.count
        else { return nil }
        return results
    }

    /// Proposes an urgent command, and returns its outcome. Throws if it has none that is known.
    func submit<C: Command>(_ command: C) async throws -> C.Outcome {
        guard let result = await self.propose([AnyCommand(command)], isUrgent: true)?.first
        else { throw ClusterError.unavailable("the command's outcome is unknown") }
        return try result.outcome(of: C.self)
    }
}
