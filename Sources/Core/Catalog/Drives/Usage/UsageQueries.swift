import OrderedStorage
import Primitives
import Wire

/// Returns what takes a drive's space. Requires the manager role on the root.
@Wire public struct SpaceQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 43, mayAnswerFromMemory: false)

    @Label("of") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    public let days: UInt16

    /// A drive's history, quota and types of files.
    @Wire public struct Answer: WireMessage, Equatable {
        public let history: UsageHistory
        public let quotaBytes: UInt64?
        public let typeCounts: FileTypeCounts?
    }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> Answer {
        _ = try drive.require(ItemPath(), for: self.subject, as: .manager)
        guard let sample = try UsageSample.current(of: self.drive, after: nil, in: view) else {
            throw DriveRefusal.noSuchDrive
        }
        let typeCounts = try drive.row()?.typeCounts
        var history = try UsageSeries.drive(self.drive).history(
            days: self.days, endingWith: sample.stored, isComplete: typeCounts?.isComplete == true,
            in: view)
        // A user's traffic and active days cover all drives, so other managers don't get them.
        if !sample.isTeam, self.subject.user.drive != self.drive {
            history = UsageHistory(
                current: history.current,
                days: history.days.map { UsageDay(number: $0.number, opening: $0.opening) },
                isComplete: history.isComplete)
        }
        return Answer(history: history, quotaBytes: sample.quotaBytes, typeCounts: typeCounts)
    }
}

/// Returns a page of a drive's largest items or old versions, without those in the trash. Requires
/// the manager role on the root.
@Wire public struct LargestItemsQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 44, mayAnswerFromMemory: false)

    @Label("_") public let list: SizeRanking
    @Label("of") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    public private(set) var after: KeySuffix?
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage

    /// An item, or one of its old versions.
    @Wire public struct Entry: WireMessage, Equatable {
        public let located: LocatedItem
        public let version: FileVersion?

        public var bytes: UInt64 { self.version?.file.head.size ?? self.located.item.bytes }
    }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> Page<Entry, KeySuffix>
    {
        let access = try drive.require(ItemPath(), for: self.subject, as: .manager).access
        let rows = Tables.itemsBySize.prefix(self.drive, self.list.rawValue)
        return try PageBudget(self.limit, in: view).page(at: rows, after: self.after?.bytes) {
            (row) throws(StoreError) -> Entry? in
            let (_, number, id) = try row.fields().2
            guard let located = try LocatedItem.present(number, in: drive, for: access) else {
                return nil
            }
            guard self.list == .versions else { return Entry(located: located, version: nil) }
            guard let version = try view.get(Tables.fileVersions[self.drive, number, id]),
                version.isReadable(by: self.subject, with: access)
            else { return nil }
            return Entry(located: located, version: version)
        }
    }
}

/// Returns a page of a drive's links, without those in the trash. Requires the manager role on the
/// root.
@Wire public struct LinkVisitsQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 45, mayAnswerFromMemory: false)

    @Label("of") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    public private(set) var after: KeySuffix?
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage

    /// A link without its secrets, and its item.
    @Wire public struct Entry: WireMessage, Equatable {
        public let located: LocatedItem
        public let token: TokenHash
        public let creator: UserName
        @Limit(CatalogLimits.userLabelBytes) public let label: String
        public let visits: LinkVisits
    }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> Page<Entry, KeySuffix>
    {
        let access = try drive.require(ItemPath(), for: self.subject, as: .manager).access
        let rows = Tables.linksByItem.prefix(self.drive)
        return try PageBudget(self.limit, in: view).page(at: rows, after: self.after?.bytes) {
            (row) throws(StoreError) -> Entry? in
            let (_, number, hash) = try row.fields()
            guard let link = try view.get(Tables.links[self.drive.slot, hash]),
                let located = try LocatedItem.present(number, in: drive, for: access)
            else { return nil }
            return Entry(
                located: located, token: link.token, creator: link.creator, label: link.label,
                visits: link.visits)
        }
    }
}

extension LocatedItem {
    /// Returns an item with its path, unless it or a folder above it is deleted.
    fileprivate static func present(
        _ number: ItemNumber, in drive: DriveView, for access: ItemAccess
    ) throws(StoreError) -> LocatedItem? {
        guard let item = try drive.item(number), let folders = try drive.folders(above: item) else {
            return nil
        }
        let located = LocatedItem(item, in: folders, for: access)
        return located.isPresent ? located : nil
    }
}

/// Returns the history of the cluster, a team or a user, for administrators. It is absent if
/// nothing has been recorded for the team, or the user has no drive.
@Wire public struct UsageHistoryQuery: Query {
    public static let rules = QueryRules(tag: 46, mayAnswerFromMemory: false)
    /// The cluster's report is incomplete for so long after a group has said that it is counting.
    private static let countingPeriod: Duration = .seconds(60)

    @Label("of") public let series: UsageSeries
    public let days: UInt16
    @Label("at") public let now: Timestamp

    public var slot: Slot? { self.series.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UsageHistory> {
        var total = try view.get(self.series.totalKey)
        var isComplete = true
        switch self.series {
        case .drive(let name):
            total = try UsageSample.current(of: name, after: nil, in: view).map {
                UsageTotal(stored: $0.stored)
            }
        case .cluster, .team:
            let cluster = try view.get(UsageSeries.cluster.totalKey)
            let age = cluster?.countingAt.map { self.now - $0 }
            let isCounting = age.map { $0 > Self.countingPeriod * -1 && $0 < Self.countingPeriod }
            isComplete = cluster != nil && isCounting != true
            if self.series == .cluster { total = cluster ?? UsageTotal() }
        }
        guard let total else { return .absent }
        return .found(
            try self.series.history(
                days: self.days, endingWith: total.stored, isComplete: isComplete, in: view))
    }
}

/// Returns a page of the drives of users or teams, largest first, for administrators.
///
/// A team's entry has the monthly traffic of the team's history, which costs a row per day. The
/// index lacks that traffic, so `byTraffic` is only meaningful for users.
@Wire public struct AccountUsageQuery: Query {
    public static let rules = QueryRules(tag: 47, mayAnswerFromMemory: false)

    public let ofTeams: Bool
    /// Whether to order by the month's traffic instead of storage.
    public let byTraffic: Bool
    public private(set) var after: KeySuffix?
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage

    public var slot: Slot? { AccountPolicy.slot }

    static func list(ofTeams: Bool, byTraffic: Bool) -> UInt8 {
        (ofTeams ? 2 : 0) + (byTraffic ? 1 : 0)
    }

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<UsageSample, KeySuffix>> {
        let list = Self.list(ofTeams: self.ofTeams, byTraffic: self.byTraffic)
        let rows = Tables.accountsByUsage.prefix(list)
        let page = try PageBudget(self.limit, in: view).page(at: rows, after: self.after?.bytes) {
            (row) throws(StoreError) -> UsageSample? in
            let sample = try view.get(Tables.accountUsages[AccountPolicy.slot, row.fields().2])
            return try sample?.withTeamTraffic(in: view)
        }
        return .found(page)
    }
}

extension UsageSample {
    /// Returns a team's sample with the traffic of the latest month in the team's history.
    fileprivate func withTeamTraffic(in view: CatalogView) throws(StoreError) -> UsageSample {
        guard self.isTeam, let team = UserName(self.drive.text) else { return self }
        let series = UsageSeries.team(team)
        guard let newest = try series.days(limit: 1, in: view).first else { return self }
        var sample = self
        sample.month = UsageDay.month(of: newest.number)
        sample.monthlyTraffic = try series.traffic(inMonthOf: newest.number, in: view)
        return sample
    }
}
