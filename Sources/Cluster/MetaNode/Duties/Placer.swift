import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Placement
import Primitives
import Synchronization
import Telemetry
import Wire

/// Moves the copies of a data group's chunks to the stores that the layout wants. It proposes the
/// steps of `PlacementPlan`, and the stores make the copies.
///
/// The next leader starts the walk over all chunks again, and finds that the earlier steps are
/// done.
struct Placer: LeaderDuty {
    static let name = "placement"
    private let lead: Leadership
    private var periods: SpreadPeriods
    private var walk: PlacementPlan.Walk?
    private var pace = RepairPace()

    private var settings: PlacementSettings { self.lead.settings.placement }

    init(_ lead: Leadership) {
        self.lead = lead
        self.periods = SpreadPeriods(lead.environment)
    }

    mutating func defaultPause() -> Duration { self.periods.next(of: self.settings.period) }

    func end() async {
        // The next leader reports the repairs. If that is this node again, it has reported them
        // already.
        if await !self.lead.isLedHere { self.lead.reports.noteRepairs(nil, of: self.lead.group) }
    }

    mutating func step() async throws(StoreError) -> Duration? {
        guard let layout = self.lead.layout, let time = self.lead.time else { return nil }
        let (walk, settings) = (self.walk, self.settings)
        let found = try await self.lead.read { (view) throws(StoreError) in
            try PlacementPlan(of: view, by: layout, after: walk, at: time, settings)
        }
        guard let plan = found else { return nil }
        self.note(plan, at: time)
        guard !plan.operations.isEmpty else {
            self.walk = plan.walk
            if plan.isBusy { return self.settings.busyPause }
            return plan.ledger.count.copiesOwed > 0 ? self.settings.repairPause : nil
        }
        guard await self.lead.propose(plan.operations) != nil else { return nil }
        self.walk = plan.walk
        return self.settings.busyPause
    }

    private mutating func note(_ plan: PlacementPlan, at time: Timestamp) {
        self.pace.observe(plan.ledger.bytesMade, at: self.lead.now)
        self.lead.reports.noteRepairs(
            RepairFigures(
                ledger: plan.ledger, isCounting: plan.isCounting,
                oldest: plan.lackingSince.map { max(.zero, time - $0) },
                bytesPerSecond: self.pace.bytesPerSecond),
            of: self.lead.group)
    }
}

/// The state of a group's chunks at the leader's last check.
package struct RepairFigures: Equatable, Sendable {
    package let ledger: RepairLedger
    /// Some chunks were not compared with the latest layout yet, so more copies may be owed.
    package let isCounting: Bool
    /// How long the oldest missing copy has been owed.
    package let oldest: Duration?
    /// The bytes of copies that were made lately, per second.
    package let bytesPerSecond: UInt64

    package init(
        ledger: RepairLedger, isCounting: Bool, oldest: Duration?, bytesPerSecond: UInt64
    ) {
        self.ledger = ledger
        self.isCounting = isCounting
        self.oldest = oldest
        self.bytesPerSecond = bytesPerSecond
    }
}

/// Estimates continuously how fast copies are made.
struct RepairPace {
    private var last: (bytes: UInt64, at: Instant)?
    private(set) var bytesPerSecond: UInt64 = 0

    /// The shortest time over which a rate is measured, because stores confirm many copies at once.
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
