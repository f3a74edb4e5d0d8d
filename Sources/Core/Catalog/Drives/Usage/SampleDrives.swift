import OrderedStorage
import Primitives
import Wire

/// The latest totals of a drive, and of the user with its name. They have no file's name.
///
/// The row in the drive's slot is an outbox for a copy in the configuration's. Its numbers are
/// absolute, so a repeated delivery changes nothing, and `version` shows one that is late.
@Wire public struct UsageSample: WireMessage, Equatable {
    public let drive: BucketName
    public internal(set) var owner: OwnerID
    public internal(set) var isTeam = false
    public internal(set) var isDeleted = false
    public internal(set) var quotaBytes: UInt64?
    public internal(set) var stored = StoredBytes()
    /// All traffic since counting began.
    public internal(set) var traffic = TransferredBytes()
    /// The traffic of `month`, which is the number of its first day.
    public internal(set) var monthlyTraffic = TransferredBytes()
    public internal(set) var month: UInt16 = 0
    /// The last day on which the user sent a request.
    public internal(set) var activeDay: UInt16?
    public internal(set) var version = VersionID(rawValue: 0)
    public internal(set) var isDelivered = false

    public func traffic(inMonthOf day: UInt16) -> TransferredBytes {
        self.month == UsageDay.month(of: day) ? self.monthlyTraffic : TransferredBytes()
    }

    /// Returns a drive's sample with the current sizes, or `nil` if there is no such drive.
    static func current(
        of name: BucketName, after old: UsageSample?, in view: CatalogView
    ) throws(StoreError) -> UsageSample? {
        let drive = view.drive(name)
        guard let row = try drive.row(), let owner = try drive.owner() else { return nil }
        var sample = old ?? UsageSample(drive: name, owner: owner)
        if old == nil {
            sample.isTeam = true
            if let user = UserName(name.text) { sample.isTeam = try view.users.user(user) == nil }
        }
        let root = try drive.item(.root)
        (sample.owner, sample.quotaBytes) = (owner, row.quotaBytes)
        sample.isDeleted = root?.isPresent != true
        let buckets = try view.bucketCharges(of: name).totalBytes
        sample.stored = StoredBytes(
            files: sample.isDeleted ? 0 : root?.bytes ?? 0, versions: row.versionBytes,
            trash: row.trashBytes, buckets: buckets)
        return sample
    }

    /// Stores the sample for delivery, and adds traffic to the drive's history.
    func store(
        after old: UsageSample?, adding traffic: TransferredBytes = TransferredBytes(),
        in entry: OpenEntry
    ) throws(StoreError) {
        let today = UsageDay.number(at: entry.now)
        var sample = self
        if sample.month != UsageDay.month(of: today) {
            // Not zero, since a wrong clock may only have been in another month for a while.
            sample.monthlyTraffic = try UsageSeries.drive(self.drive)
                .traffic(inMonthOf: today, in: entry.view)
        }
        sample.month = UsageDay.month(of: today)
        sample.monthlyTraffic.add(traffic)
        sample.traffic.add(traffic)
        (sample.version, sample.isDelivered) = (entry.version, false)
        entry.put(Tables.usageSamples[self.drive], sample)
        try UsageSeries.drive(self.drive).update(day: today, opening: old?.stored, in: entry) {
            $0.traffic.add(traffic)
            if self.activeDay == today { $0.activeUsers = 1 }
        }
    }
}

/// Samples drives whose sizes have changed, counts more of their files, and confirms deliveries.
@Wire public struct SampleDrives: Command {
    public static let rules = CommandRules(
        tag: 44, scope: .dataGroups, proposer: .leader, isIdempotent: true, grows: true)
    public typealias Outcome = AdvanceWork.Outcome
    public static let maxDrives = 128
    private static let maxDrivesRead = 1_000
    /// A page ends once its users are in so many teams. Delivery writes rows for each membership,
    /// in the one group that has the configuration.
    private static let maxMemberships = 512
    /// The items and versions that one command counts.
    private static let maxCounted = 1_000

    @Label("_") @Limit(Self.maxDrives) public let drives: [BucketName]
    /// The samples that the configuration's group has recorded.
    @Limit(Self.maxDrives) public private(set) var delivered: [UsageSample] = []

    /// What a page of the group's drives needs.
    public struct Due: Sendable {
        public var stale: [BucketName] = []
        public var undelivered: [RecordUsageSamples.Entry] = []
        /// Whether a drive's `FileTypeCounts` are incomplete.
        public var isCounting = false
        /// The drive after which to continue, or `nil` at the end.
        public var last: BucketName?
    }

    public static func due(after last: BucketName?, in view: CatalogView) throws(StoreError) -> Due
    {
        let cursor = view.scan(Tables.drives.all.after(last))
        var (due, count) = (Due(), 0)
        // Stale drives count like undelivered ones, so that sampling doesn't shorten the page.
        var (dueCount, memberships) = (0, 0)
        while count < Self.maxDrivesRead, dueCount < Self.maxDrives,
            memberships < Self.maxMemberships
        {
            let row = try cursor.next()
            due.last = try row?.fields()
            guard let row, let name = due.last else { break }
            count += 1
            guard try view.owns(name.slot) else { continue }
            let old = try view.get(Tables.usageSamples[name])
            guard let sample = try UsageSample.current(of: name, after: old, in: view) else {
                continue
            }
            let isCounting = try row.value().typeCounts?.isComplete != true
            due.isCounting = due.isCounting || isCounting
            let isStale = isCounting || sample != old
            if isStale { due.stale.append(name) }
            guard isStale || !sample.isDelivered else { continue }
            var teams: [UserName] = []
            if let user = UserName(name.text) {
                teams = try view.users.user(user)?.teams.map(\.team) ?? []
            }
            dueCount += 1
            memberships += teams.count
            guard let old, !old.isDelivered else { continue }
            due.undelivered.append(RecordUsageSamples.Entry(old, teams: teams))
        }
        return due
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        for sample in self.delivered {
            let key = Tables.usageSamples[sample.drive]
            guard try entry.enter(sample.drive.slot), try entry.view.get(key) == sample else {
                continue
            }
            entry.put(key, sample.with(\.isDelivered, true))
        }
        var left = Self.maxCounted
        for name in self.drives {
            guard try entry.enter(name.slot) else { continue }
            let old = try entry.view.get(Tables.usageSamples[name])
            if let sample = try UsageSample.current(of: name, after: old, in: entry.view),
                sample != old
            {
                try sample.store(after: old, in: entry)
            }
            if try entry.view.drive(name).row()?.typeCounts?.isComplete != true {
                try entry.tree(of: name)?.spaceCounter.resume(&left)
            }
        }
        return .workRecorded
    }
}
