import OrderedStorage
import Primitives
import Wire

/// The sum of the samples of the cluster or a team.
@Wire struct UsageTotal: WireMessage, Equatable {
    var stored = StoredBytes()
    /// When a group last said that it is still counting older drives.
    var countingAt: Timestamp?
}

/// Adds drives' samples to the administrators' reports.
@Wire public struct RecordUsageSamples: Command {
    public static let rules = CommandRules(
        tag: 45, scope: .dataGroups, proposer: .metaNode, isIdempotent: true, grows: true)
    public typealias Outcome = AdvanceWork.Outcome

    /// A sample, and the teams of its user.
    @Wire public struct Entry: WireMessage, Equatable {
        @Label("_") public let sample: UsageSample
        @Limit(CatalogLimits.teamsPerUser) public let teams: [UserName]
    }

    @Label("_") @Limit(SampleDrives.maxDrives) public let entries: [Entry]
    /// Whether the sender has more drives whose files aren't all counted.
    public private(set) var isCounting = false

    public var slot: Slot? { AccountPolicy.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let now = entry.now
        if self.isCounting {
            try UsageSeries.cluster.updateTotal(in: entry) { $0.countingAt = now }
        }
        for new in self.entries {
            let key = Tables.accountUsages[AccountPolicy.slot, new.sample.drive]
            let old = try entry.view.get(key)
            if let old, old.version >= new.sample.version { continue }
            try entry.set(key, to: new.sample)
            try Self.add(new, replacing: old, in: entry)
        }
        return .workRecorded
    }

    private static func add(
        _ new: Entry, replacing old: UsageSample?, in entry: OpenEntry
    ) throws(StoreError) {
        let sample = new.sample
        if old?.stored != sample.stored || old?.owner != sample.owner {
            let (before, after) = (old?.stored ?? StoredBytes(), sample.stored)
            try UsageSeries.cluster.updateTotal(in: entry) {
                $0.stored.replace(before, with: after)
            }
            try old?.team?.updateTotal(in: entry) { $0.stored.replace(before, with: StoredBytes()) }
            try sample.team?.updateTotal(in: entry) {
                $0.stored.replace(StoredBytes(), with: after)
            }
        }
        // Edges add to the cluster's traffic themselves, since some of it is no user's.
        let teams = new.teams.map { UsageSeries.team($0) }
        // A sample has running totals, so only the growth since the previous one is added.
        let traffic = sample.traffic.since(old?.traffic ?? TransferredBytes())
        var charged = teams
        if sample.isTeam, let owner = sample.team { charged.append(owner) }
        for team in charged where traffic != TransferredBytes() {
            try team.updateDay(in: entry) { $0.traffic.add(traffic) }
        }
        guard let day = sample.activeDay, day != old?.activeDay else { return }
        // A sample may arrive after midnight.
        let number = min(day, UsageDay.number(at: entry.now))
        for series in [UsageSeries.cluster] + teams {
            try series.updateDay(number, in: entry) { $0.activeUsers += 1 }
        }
    }
}

extension UsageSample {
    /// The series of the owner, unless this is a user's own drive. The drive's group can't tell
    /// whether a new owner is a team, so a user who inherits gets a series too, which nobody reads.
    fileprivate var team: UsageSeries? {
        guard self.isTeam || self.owner.text != self.drive.text else { return nil }
        return UserName(self.owner.text).map { UsageSeries.team($0) }
    }

    /// Returns the sample's keys in the lists of `AccountUsageQuery`.
    var indexKeys: [RowKey<Void>] {
        guard !self.isDeleted else { return [] }
        let traffic = self.monthlyTraffic.uploaded.plus(self.monthlyTraffic.downloaded)
        let byStorage = AccountUsageQuery.list(ofTeams: self.isTeam, byTraffic: false)
        let byTraffic = AccountUsageQuery.list(ofTeams: self.isTeam, byTraffic: true)
        return [
            Tables.accountsByUsage[byStorage, (0, self.stored.total), self.drive],
            Tables.accountsByUsage[byTraffic, (traffic > 0 ? self.month : 0, traffic), self.drive],
        ]
    }
}

/// The cluster and the teams.
extension UsageSeries {
    var totalKey: RowKey<UsageTotal> { Tables.usageTotals[self.slot, self.name] }

    fileprivate func updateTotal(
        in entry: OpenEntry, _ change: (inout UsageTotal) -> Void
    ) throws(StoreError) {
        // Create today's row first, so that its `opening` is the total before this change.
        try self.updateDay(in: entry) { _ in }
        var total = try entry.view.get(self.totalKey) ?? UsageTotal()
        change(&total)
        entry.put(self.totalKey, total)
    }

    /// Changes the row of a day, by default of today.
    func updateDay(
        _ number: UInt16? = nil, in entry: OpenEntry, _ change: (inout UsageDay) -> Void
    ) throws(StoreError) {
        let total = try entry.view.get(self.totalKey)
        if total == nil { entry.put(self.totalKey, UsageTotal()) }
        try self.update(
            day: number ?? UsageDay.number(at: entry.now), opening: total?.stored, in: entry, change
        )
    }
}
