import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Placement
import Primitives
import Synchronization

/// Keeps a data group's chunks on the stores that the layout assigns. It proposes the steps of
/// `PlacementPlan`, and the stores create the copies.
///
/// A new leader restarts the scan, and finds the earlier steps already done.
struct Placer: LeaderDuty {
    static let name = "placement"
    private let lead: LeaderContext
    private var periods: JitteredPeriods
    /// Shortens a new leader's first pauses, since the cluster isn't healthy without its count.
    private var pauseDivisor = 16
    private var scan: PlacementPlan.Scan?
    private var conversionScan = PlacementPlan.ConversionScan()
    /// When the next conversion scan is due, unless the layout changes first.
    private var conversionsDue: (at: Instant, layout: LayoutVersion)?
    private var repairRate = RepairRate()
    private var inOneZone: (holders: [NodeID], at: Instant)?
    /// How many of the chunks that lack a copy are checked for being in one zone.
    private static let zoneSampleSize = 1_000

    private var settings: PlacementSettings { self.lead.settings.placement }

    init(_ lead: LeaderContext) {
        self.lead = lead
        self.periods = JitteredPeriods(lead.environment)
    }

    mutating func defaultPause() -> Duration {
        self.periods.next(of: self.settings.period) / self.pauseDivisor
    }

    func end() async {
        // If this node was re-elected, the new duty has already reported its progress.
        if await !self.lead.leadsInAnyTerm {
            self.lead.reports.noteRepairs(nil, of: self.lead.group)
        }
    }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let layout = self.lead.layout, let time = self.lead.time else { return nil }
        self.pauseDivisor = max(1, self.pauseDivisor / 2)
        let (scan, settings) = (self.scan, self.settings)
        let converting = self.dueConversionScan(by: layout)
        let found = try await self.lead.read { (view) throws(StoreError) in
            try PlacementPlan(
                of: view, by: layout, after: scan, at: time, settings, converting: converting)
        }
        guard let plan = found else { return nil }
        try await self.sampleZones(after: plan, by: layout)
        self.note(plan)
        if let command = self.ruleChange(from: plan.ledger.holderRule, by: layout) {
            return await self.lead.propose([AnyCommand(command)]) == nil ? nil : settings.busyPause
        }
        guard await self.mayDropHolders(of: plan, by: layout) else { return settings.repairPause }
        if !plan.operations.isEmpty, await self.lead.propose(plan.operations) == nil { return nil }
        self.scan = plan.scan
        if let converting, plan.conversionScan == nil {
            // Scanning again after the minimum age converts a chunk by twice that age. The pause is
            // at least one period for each step of the scan, or a large group's scans would never
            // rest.
            let age = Duration.seconds(min(layout.coding?.policy.minAgeSeconds ?? 0, 86_400))
            let pause = max(age, settings.period * (converting.steps + 1))
            self.conversionsDue = (self.lead.now + pause, layout.version)
        }
        if converting != nil { self.conversionScan = plan.conversionScan ?? .init() }
        if plan.isBusy || plan.conversionScan.map({ $0 != converting }) == true {
            return settings.busyPause
        }
        let count = plan.ledger.count
        return count.copiesPending > 0 || count.chunksConverting > 0 ? settings.repairPause : nil
    }

    /// Returns the command that brings the group's rule up to date, unless it is.
    private func ruleChange(from current: HolderRule, by layout: Layout) -> FollowLayout? {
        let rule = current.merging(HolderRule(layout, nodes: self.lead.cluster.nodes))
        return rule == current ? nil : FollowLayout(layout: layout.version, holderRule: rule)
    }

    /// An edge with a newer layout writes to stores that have just joined or returned. By this one
    /// their copies don't count, and a chunk that has no others would be reported as lost.
    private func mayDropHolders(of plan: PlacementPlan, by layout: Layout) async -> Bool {
        let commands = plan.operations.compactMap { $0.command as? PlaceChunks }
        // A plan has at most one such command. `uncounted` are the nodes whose copies it ignores.
        guard let uncounted = commands.first?.uncounted, !uncounted.isEmpty else { return true }
        guard await self.lead.meta.refreshTables() else {
            // Repair goes on without group 0, unless an unknown store shows that the layout is old.
            return uncounted.allSatisfy { layout.descriptor(of: $0) != nil }
        }
        return self.lead.layout?.version == layout.version
    }

    /// A conversion needs all its stores, so none begins while one is down.
    private mutating func dueConversionScan(by layout: Layout) -> PlacementPlan.ConversionScan? {
        let due = self.conversionsDue.flatMap { $0.layout == layout.version ? $0.at : nil }
        if due == nil {
            (self.conversionsDue, self.conversionScan) = ((self.lead.now, layout.version), .init())
        }
        guard due ?? self.lead.now <= self.lead.now,
            layout.nodes.allSatisfy({ $0.state != .active || self.lead.cluster.isLive($0.id) })
        else { return nil }
        return self.conversionScan
    }

    /// Rows don't name zones, so the ledger can't count the chunks that are in only one.
    private mutating func sampleZones(
        after plan: PlacementPlan, by layout: Layout
    ) async throws(StoreError) {
        let stores = layout.nodes.filter { $0.state == .active }.map(\.id)
        guard plan.ledger.count.copiesPending > 0, layout.zones(of: stores).count > 1 else {
            self.inOneZone = nil
            return
        }
        if let last = self.inOneZone, self.lead.now - last.at < self.settings.period { return }
        let down = Set(stores.filter { !self.lead.cluster.isLive($0) })
        let found = try await self.lead.read { (view) throws(StoreError) -> [NodeID] in
            var found: [NodeID] = []
            let end = Timestamp(milliseconds: .max)
            for key in try view.oldest(
                in: .underReplicated, through: end, limit: Self.zoneSampleSize)
            {
                guard let row = try view.chunk(key.name, in: key.slot), row.margin > 0 else {
                    continue
                }
                // Fragments may depend on several zones. One that is down matters most.
                let needed = row.records.flatMap(\.holders).filter { holder in
                    row.margin(counting: { layout.zones(of: [$0, holder]).count > 1 }) < 0
                }
                if let node = needed.first(where: down.contains) ?? needed.first {
                    found.append(node)
                }
            }
            return found
        }
        self.inOneZone = (found ?? [], self.lead.now)
    }

    private mutating func note(_ plan: PlacementPlan) {
        self.repairRate.observe(plan.ledger.bytesMade, at: self.lead.now)
        self.lead.reports.noteRepairs(
            RepairProgress(
                ledger: plan.ledger, isCounting: plan.isCounting,
                bytesPerSecond: self.repairRate.bytesPerSecond,
                holdersInOneZone: self.inOneZone?.holders ?? [], onlyMoves: plan.onlyMoves),
            of: self.lead.group)
    }
}

/// A group's repair progress at the leader's last check.
@Memberwise package struct RepairProgress: Equatable, Sendable {
    package let ledger: RepairLedger
    /// Whether the scan for the latest layout is incomplete, so more copies may be pending.
    package let isCounting: Bool
    /// The recent repair rate.
    package let bytesPerSecond: UInt64
    /// One holder of each sampled chunk whose copies are all in one zone.
    package var holdersInOneZone: [NodeID] = []
    /// See `PlacementPlan.onlyMoves`.
    package var onlyMoves = false
}

/// A moving average of the repair rate.
struct RepairRate {
    private var last: (bytes: UInt64, at: Instant)?
    private(set) var bytesPerSecond: UInt64 = 0

    /// The minimum sampling interval, since stores confirm copies in batches.
    private static let span: Duration = .seconds(4)

    mutating func observe(_ bytes: UInt64, at now: Instant) {
        guard let last = self.last, bytes >= last.bytes else {
            self.last = (bytes, now)
            return
        }
        let milliseconds = UInt64((now - last.at).wholeNanoseconds / 1_000_000)
        guard now - last.at >= Self.span, milliseconds > 0 else { return }
        let rate = (bytes - last.bytes) * 1_000 / milliseconds
        self.bytesPerSecond =
            self.bytesPerSecond == 0 || rate == 0 ? rate : (self.bytesPerSecond * 3 + rate) / 4
        self.last = (bytes, now)
    }
}
