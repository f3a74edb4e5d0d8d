import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Periodically has a `Witness` read all of a group's rows.
///
/// The digests in heartbeats cover what replicas write. This covers what they have stored, which a
/// follower may not read for years. A group is compared soon after a node first leads it, then at
/// fixed times, and soon again while a running voter hasn't passed the last comparison.
struct RowComparison: LeaderDuty {
    static let name = "comparison"
    /// A node rests this many times as long as it read, for each voter. It leads one comparison at
    /// a time, and answers at most one of each other voter, so all take under 2 % of a core.
    private static let restFactor = 64
    /// A large group takes hours, and a view keeps the space of what is deleted meanwhile.
    private static let viewLifetime = Duration.seconds(600)

    private let lead: LeaderContext
    private var due: Instant

    init(_ lead: LeaderContext) {
        self.lead = lead
        self.due = lead.now + lead.timeUntilTurn(in: lead.settings.sweep.comparisonPeriod)
    }

    func defaultPause() -> Duration {
        let delay = self.lead.settings.sweep.comparisonDelay
        return self.due > self.lead.now ? min(delay, self.due - self.lead.now) : .seconds(1)
    }

    mutating func step() async throws(StoreError) -> Duration? {
        let (lead, reports) = (self.lead, self.lead.reports.comparison)
        let status = await self.status(on: lead.meta)
        let isCovered = status.reachable.isSubset(of: reports.compared(in: lead.group))
        guard lead.now >= self.due || status.isDisputed || !isCovered else { return nil }
        guard reports.begin() else {
            self.due = lead.now
            return nil
        }
        let compared = await self.compare(restFactor: Self.restFactor * status.voterCount)
        reports.end(lead.group, compared: compared)
        self.due = lead.now + lead.timeUntilTurn(in: lead.settings.sweep.comparisonPeriod)
        return nil
    }

    /// The next leader finds a disagreement again, if it lasts.
    func end() async { await self.forgetDisagreement(on: self.lead.meta) }

    /// Returns the replicas that have the same rows, or none if the comparison hasn't passed.
    private func compare(restFactor: Int) async -> Set<NodeID> {
        let lead = self.lead
        var (rest, hasDissent) = (RowInterval.all, false)
        var supporters: [Set<NodeID>] = []
        do {
            while !rest.isEmpty {
                let witness = try await Witness.open(rest, of: lead.group, on: lead.meta)
                await witness.run(restFactor: restFactor, until: lead.now + Self.viewLifetime)
                _ = try witness.result?.get()
                (rest, hasDissent) = (witness.unread, hasDissent || witness.hasDissent)
                supporters.append(witness.supporters)
            }
        } catch {
            // A leader that steps down or stops has nothing to report.
            guard await lead.isLeading else { return [] }
            lead.logger.warning(
                "cannot check the rows", ["group": "\(lead.group)", "reason": "\(error)"])
            return []
        }
        guard !hasDissent else { return [] }
        await self.forgetDisagreement(on: lead.meta)
        let compared = supporters.reduce(supporters[0]) { $0.intersection($1) }
        let nodes = compared.sorted().map(\.description).joined(separator: ",")
        lead.logger.info("checked all rows", ["group": "\(lead.group)", "nodes": nodes])
        return compared
    }

    /// - Returns: In `reachable`, the replicas that a comparison could cover now.
    private func status(
        on meta: isolated MetaNode
    ) -> (voterCount: Int, reachable: Set<NodeID>, isDisputed: Bool) {
        guard let driver = meta.groups[self.lead.group] else { return (1, [], false) }
        let others = Witness.asksReplicas(of: driver.group, on: meta) ? driver.activeVoters : []
        return (
            max(1, driver.replica.members.voters.count), Set(others + [meta.node]),
            driver.rows.disagreement != nil
        )
    }

    private func forgetDisagreement(on meta: isolated MetaNode) {
        meta.groups[self.lead.group]?.rows.disagreement = nil
    }
}

/// The comparisons of all groups that a node leads.
package final class ComparisonReports: Sendable {
    package let passed: Counter
    package let disagreements: Counter
    private let isRunning = Atomic(false)
    /// The replicas that passed each group's last comparison by this process.
    private let passing = Mutex<[GroupID: Set<NodeID>]>([:])

    init(_ registry: MetricsRegistry) {
        self.passed = registry.counter(
            "holdfast_row_comparisons_total",
            help: "Comparisons of all of a group's rows that this node has led, and that passed.")
        self.disagreements = registry.counter(
            "holdfast_row_disagreements_total",
            help: "Times that a witness contradicted a replica's rows. Must be 0.")
    }

    func compared(in group: GroupID) -> Set<NodeID> { self.passing.withLock { $0[group] ?? [] } }

    /// Returns `false` if another comparison is running.
    func begin() -> Bool { !self.isRunning.exchange(true, ordering: .relaxed) }

    func end(_ group: GroupID, compared: Set<NodeID>) {
        if !compared.isEmpty { self.passed.add() }
        self.passing.withLock { $0[group] = compared }
        self.isRunning.store(false, ordering: .relaxed)
    }
}
