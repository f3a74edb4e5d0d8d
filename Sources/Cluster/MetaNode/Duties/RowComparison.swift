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
/// fixed times, and soon again while its last comparison hasn't passed.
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
        let (voterCount, isDisputed) = await self.facts(on: lead.meta)
        guard lead.now >= self.due || isDisputed || !reports.hasPassed(lead.group) else {
            return nil
        }
        guard reports.begin() else {
            self.due = lead.now
            return nil
        }
        let hasPassed = await self.compare(restFactor: Self.restFactor * voterCount)
        reports.end(lead.group, hasPassed: hasPassed)
        self.due = lead.now + lead.timeUntilTurn(in: lead.settings.sweep.comparisonPeriod)
        return nil
    }

    /// The next leader finds a disagreement again, if it lasts.
    func end() async { await self.forgetDisagreement(on: self.lead.meta) }

    private func compare(restFactor: Int) async -> Bool {
        let lead = self.lead
        var (rest, hasDissent) = (RowInterval.all, false)
        do {
            while !rest.isEmpty {
                let witness = try await Witness.open(rest, of: lead.group, on: lead.meta)
                await witness.run(restFactor: restFactor, until: lead.now + Self.viewLifetime)
                _ = try witness.result?.get()
                (rest, hasDissent) = (witness.unread, hasDissent || witness.hasDissent)
            }
        } catch {
            lead.logger.warning(
                "cannot check the rows", ["group": "\(lead.group)", "reason": "\(error)"])
            return false
        }
        guard !hasDissent else { return false }
        await self.forgetDisagreement(on: lead.meta)
        lead.logger.info("checked all rows", ["group": "\(lead.group)"])
        return true
    }

    private func facts(on meta: isolated MetaNode) -> (voterCount: Int, isDisputed: Bool) {
        guard let driver = meta.groups[self.lead.group] else { return (1, false) }
        return (max(1, driver.replica.members.voters.count), driver.rows.disagreement != nil)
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
    /// The groups whose last comparison by this process has passed.
    private let groups = Mutex<Set<GroupID>>([])

    init(_ registry: MetricsRegistry) {
        self.passed = registry.counter(
            "holdfast_row_comparisons_total",
            help: "Comparisons of all of a group's rows that this node has led, and that passed.")
        self.disagreements = registry.counter(
            "holdfast_row_disagreements_total",
            help: "Times that a witness contradicted a replica's rows. Must be 0.")
    }

    func hasPassed(_ group: GroupID) -> Bool { self.groups.withLock { $0.contains(group) } }

    /// Returns `false` if another comparison is running.
    func begin() -> Bool { !self.isRunning.exchange(true, ordering: .relaxed) }

    func end(_ group: GroupID, hasPassed: Bool) {
        if hasPassed { self.passed.add() }
        self.groups.withLock { if hasPassed { $0.insert(group) } else { $0.remove(group) } }
        self.isRunning.store(false, ordering: .relaxed)
    }
}
