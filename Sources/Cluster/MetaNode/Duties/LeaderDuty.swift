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
package protocol LeaderDuty: Sendable {
    /// The duty's name in log lines.
    static var name: String { get }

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
    package func end() async {}

    /// Runs the duty until the leadership ends or the node stops.
    fileprivate mutating func perform(_ lead: LeaderContext) async {
        var pause: Duration?
        while await lead.isLeading(after: pause ?? self.defaultPause()) {
            guard lead.cluster.isKnownToServe else { continue }
            do throws(StoreError) { pause = try await self.step() } catch {
                lead.logger.warning(
                    "background task cannot read the group's state",
                    ["duty": Self.name, "group": "\(lead.group)", "reason": "\(error)"])
                pause = nil
            }
        }
        await self.end()
    }
}

/// A duty's view of its node, bound to the leadership of one group in one term.
package struct LeaderContext: Sendable {
    package let group: GroupID
    let term: Term
    package let meta: MetaNode

    init(_ meta: MetaNode, _ group: GroupID, _ term: Term) {
        self.meta = meta
        self.group = group
        self.term = term
    }

    /// Starts the duties of the group's leader. Add a new one here, or to the `MetaPlugin` if it
    /// calls servers outside the cluster.
    func startDuties() {
        if self.group == .system {
            // Group 0 has no expiring rows, but must log its clock too.
            self.start(RowExpiry(self))
            self.start(GroupGrowth(self))
            self.start(BackupWatch(self))
        } else {
            self.startDelivering(AuditDelivery(self))
            self.start(Sweeper(self))
            self.start(Placer(self))
            self.start(ReferenceRecount(self))
            self.start(RowExpiry(self))
            self.start(GroupVersionSync(self))
            self.start(DriveMigrations(self))
            self.start(DriveRulesSync(self))
            self.start(UsageSampling(self))
            self.start(JobRecovery(self))
            self.start(SlotMover(self))
            self.start(BucketAccounting(self))
            self.start(DeletionBacklog(self))
            self.start(WorkDispatch(self))
            self.start(HoldingsScan(self))
            self.startDelivering(ShareDelivery(self))
            self.startDelivering(NotificationDelivery(self))
            self.start(GroupSizing(self))
            self.start(EventQuota(self))
            self.start(ClaimReview(self))
            self.start(PackageProbe(self))
            self.start(IndexBuilder(self))
            self.startDelivering(IndexDelivery(self))
        }
        self.start(RowComparison(self))
        self.meta.services.plugin.startDuties(self)
    }

    /// Creates a duty in a task of its own, so that it doesn't delay the turn, and runs it there.
    package func start<Duty: LeaderDuty>(_ make: @autoclosure @escaping @Sendable () -> Duty) {
        self.spawn {
            var duty = make()
            await duty.perform(self)
        }
    }

    /// Starts the duty that delivers a queue's messages.
    package func startDelivering<Queue: DeliveryQueue>(
        _ make: @autoclosure @escaping @Sendable () -> Queue
    ) {
        self.start(DeliveryLoop(make(), self))
    }

    package var environment: any Environment { self.meta.environment }
    var settings: MetaSettings { self.meta.settings }
    package var reports: DutyReports { self.meta.dutyReports }
    var activity: PeerActivity { self.meta.activity }
    package var logger: Logger { self.meta.logger }
    /// The client for calls to other groups.
    package var cluster: ClusterClient { self.meta.cluster }

    /// The edges that aren't known to be down.
    var liveEdges: [NodeID] {
        self.cluster.nodes.filter { $0.roles.contains(.edge) }.map(\.descriptor.id)
            .filter { self.cluster.isLive($0) }
    }

    package var now: Instant { self.environment.now }
    /// Cluster time, or `nil` while the clock offset is unknown.
    package var time: Timestamp? { self.meta.clock.verdict.boundedTime }
    /// The clocks by which to judge ages, or `nil` while they are unknown.
    package var reading: ClockReading? {
        get async { await self.meta.clockReading(of: self.group) }
    }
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

    /// Returns the time until the group's next turn in a period. Turns are at fixed times, so that
    /// elections don't postpone them, and each group has its own offset.
    func timeUntilTurn(in period: Duration) -> Duration {
        let period = UInt64(period.wholeNanoseconds / 1_000_000)
        let now = UInt64(clamping: self.environment.wallClock.milliseconds)
        let offset = StableHash.mix(UInt64(self.group.rawValue))
        return .milliseconds(period - (now &+ offset) % period)
    }

    // MARK: Calling out

    package var masterKeys: MasterKeyRing { self.meta.secrets.masterKeys }

    package func spawn(_ work: @escaping @Sendable () async -> Void) { self.meta.loop.spawn(work) }

    // MARK: Leadership

    var leadsInAnyTerm: Bool { get async { await self.meta.leads(self.group) } }

    package var isLeading: Bool { get async { await self.meta.leads(self.group, in: self.term) } }

    /// Sleeps, then returns whether the node still leads the group in this term.
    package func isLeading(after pause: Duration) async -> Bool {
        do { try await self.meta.loop.sleep(for: pause) } catch { return false }
        return await self.isLeading
    }

    // MARK: Reading and proposing

    /// Reads a snapshot of the group's state. Returns `nil` if the replica was removed.
    package func read<Value: Sendable>(
        _ body: @escaping @Sendable (CatalogView) throws(StoreError) -> Value
    ) async throws(StoreError) -> Value? {
        guard let state = self.state else { return nil }
        return try await self.blocking { () throws(StoreError) in
            try body(CatalogView(state.store.snapshot()))
        }
    }

    /// Runs reads of the group's state in the blocking pool.
    func blocking<Value: Sendable>(
        _ lane: BlockingLane = .metadata,
        _ work: @escaping @Sendable () throws(StoreError) -> Value
    ) async throws(StoreError) -> Value {
        try await self.environment.blocking(lane, throwing: work)
    }

    /// Proposes commands in one entry and returns their results, or `nil` if they were postponed or
    /// refused, or their outcome is unknown.
    ///
    /// - Parameter isUrgent: Whether clients wait for the commands, which are then never postponed.
    package func propose(_ commands: [AnyCommand], isUrgent: Bool = false) async -> [CommandResult]?
    {
        if !isUrgent, await self.meta.mustPostponeOwnCommands(in: self.group) { return nil }
        let request = ProposeRequest(
            group: self.group, commands.map { CatalogCommand(operation: $0) })
        guard let results = await self.meta.propose(request)?.results,
            results.count == commands.count
        else { return nil }
        return results
    }

    /// Proposes an urgent command, and returns its outcome. Throws if it has none that is known.
    package func submit<C: Command>(_ command: C) async throws -> C.Outcome {
        guard let result = await self.propose([AnyCommand(command)], isUrgent: true)?.first
        else { throw ClusterError.unavailable("the command's outcome is unknown") }
        return try result.outcome(of: C.self)
    }
}
