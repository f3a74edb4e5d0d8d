import Catalog
import IORuntime
import Primitives

/// Decides in which order a leader evaluates its waiting proposals. A pure value.
///
/// The system's come first, with a few revocations of each tenant. Then come all proposals of the
/// tenant that has been served least, and so on. The entry's row budget ends a tenant's turn.
///
/// *Urgent* proposals are mostly those that can revoke access (`CommandTable.urgentTags`). They
/// overtake others, so that a backlog of writes doesn't keep a revoked user's access alive.
package struct ProposalOrder {
    private static let urgentPerTenant = 4
    /// A tenant whose revocation has cost more rows overtakes only itself for `urgentPause`.
    private static let urgentRows = 1_024
    private static let urgentPause: Duration = .seconds(1)
    /// What leading an entry costs, in rows.
    private static let turnCost = 16
    /// A command can't be interrupted. So after one of more rows than this, its tenant leaves the
    /// group to the others for `restFactor` times as long as it took.
    private static let longCommandRows = 3 * CatalogLimits.rowsPerEntry
    private static let restFactor = 3
    /// How long a group counts as shared after two tenants have used it. No rest is longer.
    private static let sharingTime: Duration = .seconds(5)

    private var queue = FairQueue(capacity: 1, maxWaiting: .max)
    /// The queue's demands: one for each tenant of the last `arrange`.
    private var demands: [FairQueue.Demand] = []
    private var lastPermit: UInt64 = 0
    private var lastName: String?
    private var sharedUntil: Instant?
    private var restingUntil: [String: Instant] = [:]
    private var pausedUntil: [String: Instant] = [:]
    /// The number of proposals that the last `arrange` put before the tenants' turns.
    private var overtakingCount = 0
    /// Whether those used up the entry. They then yield once, so that they can't starve the rest.
    private var mustYield = false

    package init() {}

    func isShared(at now: Instant) -> Bool { self.sharedUntil.map { now < $0 } ?? false }

    /// Returns the rows after which an entry ends. A tenant waits for the entry in progress, and
    /// then for the rest of its own, so those of a shared group are short.
    package func entryRows(at now: Instant) -> Int {
        CatalogLimits.rowsPerEntry / (self.isShared(at: now) ? 4 : 1)
    }

    package func mustRest(_ tenant: Tenant, isUrgent: Bool, at now: Instant) -> Bool {
        now < self.restingUntil[tenant.name] ?? now && !(isUrgent && self.mayOvertake(tenant, now))
    }

    private func mayOvertake(_ tenant: Tenant, _ now: Instant) -> Bool {
        now >= self.pausedUntil[tenant.name] ?? now
    }

    package mutating func received(from tenant: Tenant, at now: Instant) {
        guard tenant != .system, tenant.name != self.lastName, !PlantedBug.ignoreTenants.isPlanted
        else { return }
        if self.lastName != nil { self.sharedUntil = now + Self.sharingTime }
        self.lastName = tenant.name
    }

    /// Returns the proposals' indices in the order for the next entry.
    package mutating func arrange(_ proposals: [(tenant: Tenant, isUrgent: Bool)], at now: Instant)
        -> [Int]
    {
        if PlantedBug.ignoreTenants.isPlanted { return Array(proposals.indices) }
        var (first, urgentCounts) = ([Int](), [String: Int]())
        var (lines, known) = ([Tenant: [Int]](), Set(self.demands.map(\.tenant)))
        for (index, (tenant, isUrgent)) in proposals.enumerated() {
            if isUrgent { urgentCounts[tenant.name, default: 0] += 1 }
            let isEarly = isUrgent && urgentCounts[tenant.name, default: 0] <= Self.urgentPerTenant
            if tenant == .system || isEarly && self.mayOvertake(tenant, now) {
                first.append(index)
                continue
            }
            if isEarly {
                lines[tenant, default: []].insert(index, at: 0)
            } else {
                lines[tenant, default: []].append(index)
            }
            guard known.insert(tenant).inserted else { continue }
            self.lastPermit += 1
            let demand = FairQueue.Demand(
                permit: self.lastPermit, tenant: tenant, size: 0, cost: Self.turnCost)
            self.demands.append(demand)
            _ = self.queue.append(demand)
        }
        for demand in self.demands where lines[demand.tenant] == nil { self.queue.remove(demand) }
        self.demands.removeAll { lines[$0.tenant] == nil }
        let rest = self.takeTurn().flatMap { lines[$0] ?? [] }
        self.overtakingCount = self.mustYield || rest.isEmpty ? 0 : first.count
        return self.mustYield ? rest + first : first + rest
    }

    /// Returns the tenants in their order. Only the first is granted its turn, since the entry may
    /// end before the others, and a grant would forgive their debts.
    private mutating func takeTurn() -> [Tenant] {
        guard let first = self.queue.popFirst() else { return [] }
        defer { _ = self.queue.append(first) }
        var (forecast, tenants) = (self.queue, [first.tenant])
        while let next = forecast.popFirst() { tenants.append(next.tenant) }
        return tenants
    }

    /// Charges for the proposals that an entry held, in their order.
    package mutating func evaluated(
        _ costs: [(tenant: Tenant, isUrgent: Bool, rows: Int)], in span: Duration, at now: Instant
    ) {
        self.mustYield = costs.count <= self.overtakingCount
        var sum = 0
        for (index, (tenant, isUrgent, rows)) in costs.enumerated() where tenant != .system {
            if rows > Self.longCommandRows, self.isShared(at: now) {
                self.restingUntil = self.restingUntil.filter { now < $0.value }
                self.restingUntil[tenant.name] = now + min(span * Self.restFactor, Self.sharingTime)
            }
            if isUrgent, rows > Self.urgentRows {
                self.pausedUntil = self.pausedUntil.filter { now < $0.value }
                self.pausedUntil[tenant.name] = now + Self.urgentPause
            }
            sum += rows
            if index + 1 < costs.count, costs[index + 1].tenant == tenant { continue }
            self.queue.charge(sum, to: tenant)
            sum = 0
        }
    }
}
