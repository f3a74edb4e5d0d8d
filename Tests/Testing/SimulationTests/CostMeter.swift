import Catalog
import IORuntime
import MetaNode
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

/// Counts a node's queries, commands and rows, by their type and by whom they are done for.
final class CostMeter: Sendable {
    struct Amount: CustomStringConvertible {
        var count = 0
        var rows = 0

        var description: String { "\(self.count) with \(self.rows) rows" }
    }

    /// The amounts by kind, such as `ItemQuery` or `RecordShare in the background`.
    typealias Cost = [String: Amount]

    private struct State {
        var cost: Cost = [:]
        var periodic: Set<String> = []
        var eventCount = 0
    }

    /// The start of the names of the users who send none of the measured requests.
    static let bystander = "bystander"
    /// The end of the kinds of work that are done for no tenant.
    static let background = " in the background"
    /// Longer than an edge caches sessions, buckets and mounts, so that no request profits from the
    /// one before it. Also longer than two pauses of an outbox.
    private static let quietTime: Duration = .milliseconds(1_100)
    /// Longer than the periods of the duties that call or propose anything in an idle cluster.
    private static let idleTime: Duration = .seconds(65)
    private static let commandNames = Dictionary(
        uniqueKeysWithValues: CommandTable.commands.map { ($0.rules.tag, "\($0)") })

    private let state = Mutex(State())
    private let simulator: Simulator

    init(_ meta: MetaNode, in simulator: Simulator) {
        self.simulator = simulator
        meta.costs.observe { [weak self] in self?.record($0, for: $1, rows: $2) }
    }

    private func record(_ work: CostProbe.Work, for tenant: Tenant, rows: Int) {
        var kind: String
        var count = 1
        switch work {
        case .query(let query):
            // Which queries share a batch depends on how their slots are spread over the groups.
            let parts = (query.query as? BatchQuery)?.parts.map(\.query) ?? [query]
            kind = "\(type(of: (parts.first ?? query).query))"
            count = parts.count
        case .command(let tag): kind = Self.commandNames[tag] ?? "command \(tag)"
        }
        if tenant == .system { kind += Self.background }
        if tenant.name.hasPrefix(Self.bystander) { kind += " for bystanders" }
        self.state.withLock { [kind, count] state in
            guard !state.periodic.contains(kind) else { return }
            state.cost[kind, default: Amount()].count += count
            state.cost[kind, default: Amount()].rows += rows
            state.eventCount += 1
        }
    }

    /// Watches the idle cluster, and from then on ignores the kinds of work that it did.
    func ignorePeriodicWork() async throws {
        // Deliveries and new indexes must not be taken for periodic work.
        try await self.simulator.loop.sleep(for: .seconds(30))
        self.reset()
        try await self.simulator.loop.sleep(for: Self.idleTime)
        // If idle listeners queried, the queries of woken ones would be ignored too.
        let idle = self.state.withLock { $0.cost.keys.sorted() }
        expectEqual(idle.filter { $0.hasSuffix("for bystanders") }, [], "while idle")
        // An idle cluster has no rows to expire yet.
        let expiry = ["ExpireRows in the background"]
        self.state.withLock { $0 = State(periodic: Set(idle + expiry)) }
    }

    func reset() { self.state.withLock { $0.cost = [:] } }

    /// The cost since `reset`.
    var cost: Cost { self.state.withLock { $0.cost } }

    /// Waits until the cluster is quiet, and returns the cost since `reset`, or `nil` if it is
    /// still busy after a minute.
    func settledCost() async -> Cost? {
        var last = (count: -1, time: self.simulator.now)
        let isQuiet = await self.simulator.poll(every: .milliseconds(100), within: .seconds(60)) {
            let count = self.state.withLock { $0.eventCount }
            if count != last.count { last = (count, self.simulator.now) }
            return self.simulator.now - last.time >= Self.quietTime
        }
        return isQuiet ? self.cost : nil
    }
}
