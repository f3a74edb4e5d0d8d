import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Placement
import Primitives
import Telemetry
import Wire

/// Work in the background that a node does for a data group, in steps, for as long as it leads the
/// group in one term.
///
/// A duty keeps nothing that the next leader needs. A deposed leader goes on until it learns of the
/// new one, so two nodes may do the same duty for a while. That is harmless, because each proposal
/// is checked again when it is applied.
protocol LeaderDuty: Sendable {
    /// The duty's name in the log of the process.
    static var name: String { get }

    init(_ lead: Leadership)

    /// How long to wait before the next step, as a rule.
    mutating func defaultPause() -> Duration

    /// Does one step. Returns how long to wait before the next one; nil: the usual pause. The
    /// runner checks the leadership before each step, so a step that finds it ended returns nil.
    mutating func step() async throws(StoreError) -> Duration?

    /// Called once, when the leadership has ended or the node stops.
    func end() async
}

extension LeaderDuty {
    func end() async {}
}

extension LeaderDuty {
    /// Returns when the leadership has ended, or the node stops.
    fileprivate static func perform(_ lead: Leadership) async {
        var duty = Self(lead)
        var pause: Duration?
        while await lead.lasts(after: pause ?? duty.defaultPause()) {
            do throws(StoreError) { pause = try await duty.step() } catch {
                lead.logger.warning(
                    "a duty of the group's leader can't read the group's state",
                    ["duty": Self.name, "group": "\(lead.group)", "reason": "\(error)"])
                pause = nil
            }
        }
        await duty.end()
    }
}

/// A node's leadership of one group in one term: what a duty sees of its node.
struct Leadership: Sendable {
    let group: GroupID
    let term: Term
    private let meta: MetaNode

    /// Everything that the leader of a data group does in the background, one line for each duty.
    private static let duties: [any LeaderDuty.Type] = [
        Sweeper.self, Placer.self, Auditor.self, VersionExpiry.self, RowExpiry.self,
        ShareDelivery.self, JobRevival.self, SlotMover.self, BucketAccounting.self,
    ]

    init(_ meta: MetaNode, _ group: GroupID, _ term: Term) {
        self.meta = meta
        self.group = group
        self.term = term
    }

    func takeUpDuties() {
        for duty in Self.duties { self.meta.loop.spawn { await duty.perform(self) } }
    }

    var environment: any Environment { self.meta.environment }
    var settings: MetaSettings { self.meta.settings }
    var reports: DutyReports { self.meta.dutyReports }
    var logger: Logger { self.meta.logger }
    /// Reaches other groups.
    var cluster: ClusterClient { self.meta.cluster }

    var now: Instant { self.environment.now }
    /// The time that a leader may stamp entries with. Nil while this node doesn't know how far its
    /// clock is from the others'.
    var time: Timestamp? { self.meta.clock.verdict.boundedTime }
    /// The latest layout that this process knows. Nil before there is one.
    var layout: Layout? { self.meta.layout() }
    /// Nil once the group has no state here any more.
    var state: GroupState? { self.meta.states[self.group] }
    /// How long chunks without a reference wait for their deletion at present.
    var deletionGrace: Duration {
        self.meta.news.deletionGrace(by: self.settings.sweep, at: self.now)
    }
    /// The group table as this node knows it.
    var groupTable: GroupTable? { get async { await self.meta.knownGroupTable() } }

    // MARK: Whether it lasts

    /// Whether the node leads the group now, in any term.
    var isLedHere: Bool { get async { await self.meta.leads(self.group) } }

    var lasts: Bool { get async { await self.meta.leads(self.group, in: self.term) } }

    /// Waits, and returns whether the node still leads the group in this term.
    func lasts(after pause: Duration) async -> Bool {
        do { try await self.meta.loop.sleep(for: pause) } catch { return false }
        return await self.lasts
    }

    // MARK: Reading and deciding

    /// Reads the group's state as it is now. Nil once the group has no state here any more.
    func read<Value: Sendable>(
        _ body: @escaping @Sendable (CatalogView) throws(StoreError) -> Value
    ) async throws(StoreError) -> Value? {
        guard let state = self.state else { return nil }
        return try await self.blocking { () throws(StoreError) in
            try body(CatalogView(state.store.snapshot()))
        }
    }

    /// Runs work that reads the disk in the pool.
    func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws(StoreError) -> Value
    ) async throws(StoreError) -> Value {
        try await self.environment.blocking(.metadata, throwing: work)
    }

    /// Proposes commands together, and returns their results. Nil when they were refused, or when
    /// their outcome is unknown.
    func propose(_ commands: [AnyCommand]) async -> [CommandResult]? {
        let request = ProposeRequest(
            group: self.group, commands: commands.map { CatalogCommand(operation: $0).encoded })
        guard case .applied(_, let results) = await self.meta.propose(request),
            results.count == commands.count
        else { return nil }
        return results
    }
}
