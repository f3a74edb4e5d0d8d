import OrderedStorage
import Primitives
import Wire

/// The bytes that a drive, a team or the cluster stores, before compression and replication.
@Wire public struct StoredBytes: WireMessage, Equatable {
    public var files: UInt64 = 0
    public var versions: UInt64 = 0
    public var trash: UInt64 = 0
    public var buckets: UInt64 = 0

    var total: UInt64 { self.files.plus(self.versions).plus(self.trash).plus(self.buckets) }

    /// Updates a sum, one of whose terms has changed.
    mutating func replace(_ old: Self, with new: Self) {
        self.files = self.files.minus(old.files).plus(new.files)
        self.versions = self.versions.minus(old.versions).plus(new.versions)
        self.trash = self.trash.minus(old.trash).plus(new.trash)
        self.buckets = self.buckets.minus(old.buckets).plus(new.buckets)
    }
}

/// The bytes of request and response bodies.
@Wire public struct TransferredBytes: WireMessage, Equatable {
    public var uploaded: UInt64 = 0
    public var downloaded: UInt64 = 0

    public mutating func add(_ other: Self) {
        self.uploaded = self.uploaded.plus(other.uploaded)
        self.downloaded = self.downloaded.plus(other.downloaded)
    }

    func since(_ old: Self) -> Self {
        Self(
            uploaded: self.uploaded.minus(old.uploaded),
            downloaded: self.downloaded.minus(old.downloaded))
    }
}

/// One day in UTC of a `UsageSeries`. A day on which nothing happened has no row.
///
/// A row holds the storage with which its day began, which is also that with which all days since
/// the previous row ended. So a report walks back from the present, and needs no older row.
@Wire public struct UsageDay: WireMessage, Equatable {
    /// The days since 1970.
    public let number: UInt16
    /// `nil` on the day on which counting began.
    public let opening: StoredBytes?
    public internal(set) var traffic = TransferredBytes()
    public internal(set) var activeUsers: UInt64 = 0
    /// Whether log time has gone back to before this day since the row was written.
    var wasAhead = false

    /// The most days that a report covers, and how long rows are kept.
    public static let maxDays: UInt16 = 366
    private static let milliseconds: Int64 = 86_400_000

    public static func number(at time: Timestamp) -> UInt16 {
        UInt16(clamping: time.milliseconds / Self.milliseconds)
    }

    public static func start(of number: UInt16) -> Timestamp {
        Timestamp(milliseconds: Int64(number) * Self.milliseconds)
    }

    /// Returns the number of the first day of a day's month.
    public static func month(of number: UInt16) -> UInt16 {
        // From Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms". Years begin in March.
        let ofEra = (Int(number) + 719_468) % 146_097
        let leapDays: Int = ofEra / 1_460 - ofEra / 36_524 + ofEra / 146_096
        let year = (ofEra - leapDays) / 365
        let yearStart: Int = 365 * year + year / 4 - year / 100
        let ofYear = ofEra - yearStart
        let month = (5 * ofYear + 2) / 153
        let monthStart = (153 * month + 2) / 5
        return number - UInt16(ofYear - monthStart)
    }

    /// Tomorrow's row isn't stamped in the future. Log time follows a wrong clock back by up to a
    /// day, and today's real row then looks like that of tomorrow.
    var lifespan: Lifespan {
        let span = Lifespan(from: Self.start(of: self.number), for: .days(Self.maxDays + 1))
        return self.wasAhead ? span : span.stamped(Self.start(of: max(self.number, 1) - 1))
    }

    /// Handles a row that log time has left in the future.
    ///
    /// Either the clock was ahead, or it is behind now and has undone real downtime. So a row of
    /// the next weeks is kept, and reports skip it until its day. A later one is a wrong clock's.
    static func restamp(_ day: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let isKept =
            try entry.view.clusterVersion() >= .release04
            && Self.start(of: day.number) - entry.now <= .days(31)
        try entry.set(key, to: isKept ? day.with(\.wasAhead, true) : nil)
    }
}

/// Whose history a row belongs to.
@Wire public enum UsageSeries: WireMessage, Equatable {
    @Tag(0) case cluster
    /// The drives of a team, and the traffic of its members and visitors.
    @Tag(1) case team(UserName)
    /// A drive, and the traffic of the user with its name.
    @Tag(2) case drive(BucketName)

    var slot: Slot {
        if case .drive(let name) = self { name.slot } else { AccountPolicy.slot }
    }

    var name: [UInt8] {
        switch self {
        case .cluster: []
        case .team(let team): Array("team \(team)".utf8)
        case .drive(let drive): Array(drive.text.utf8)
        }
    }

    /// Changes the row of a day. `opening` is the storage before the running command.
    func update(
        day number: UInt16, opening: StoredBytes?, in entry: OpenEntry,
        _ change: (inout UsageDay) -> Void = { _ in }
    ) throws(StoreError) {
        let key = Tables.usageDays[self.slot, self.name, number]
        let old = try entry.view.get(key)
        var day = old ?? UsageDay(number: number, opening: opening)
        change(&day)
        if old == nil { try entry.add(key, day) } else if day != old { entry.put(key, day) }
    }

    /// Reads the rows of the latest days that have begun, or may have, newest first.
    func days(limit: Int, in view: CatalogView) throws(StoreError) -> [UsageDay] {
        let today = UsageDay.number(at: try view.clock().time)
        let cursor = view.scan(Tables.usageDays.prefix(self.slot, self.name))
        var days: [UsageDay] = []
        while days.count < limit, let day = try cursor.next()?.value() {
            if !day.wasAhead || day.number <= today { days.append(day) }
        }
        return days
    }

    /// Adds up the traffic of a day's month.
    func traffic(inMonthOf day: UInt16, in view: CatalogView) throws(StoreError) -> TransferredBytes
    {
        try self.days(limit: 32, in: view)
            .filter { UsageDay.month(of: $0.number) == UsageDay.month(of: day) }
            .reduce(into: TransferredBytes()) { $0.add($1.traffic) }
    }

    /// Reads the rows of the last days, which end with the current storage.
    func history(
        days: UInt16, endingWith current: StoredBytes, isComplete: Bool, in view: CatalogView
    ) throws(StoreError) -> UsageHistory {
        // The first row may be tomorrow's, which a report skips.
        let limit = min(Int(days) + 1, Int(UsageDay.maxDays))
        let rows = try self.days(limit: limit, in: view)
        return UsageHistory(current: current, days: rows, isComplete: isComplete)
    }
}

/// The current storage of a `UsageSeries`, and its latest days.
@Wire public struct UsageHistory: WireMessage, Equatable {
    public let current: StoredBytes
    /// Newest first.
    @Limit(Int(UsageDay.maxDays)) public let days: [UsageDay]
    /// Whether the files that are older than their drive's `FileTypeCounts` have all been counted.
    public let isComplete: Bool

    /// Returns up to `count` days without gaps, oldest first, each with its closing storage.
    public func series(count: Int, through today: UInt16) -> [(day: UsageDay, closing: StoredBytes)]
    {
        var rows: ArraySlice<UsageDay> = self.days.drop { $0.number > today }
        var closing = self.current
        var series: [(day: UsageDay, closing: StoredBytes)] = []
        for number in (0...today).reversed().prefix(count) {
            let row = rows.first?.number == number ? rows.popFirst() : nil
            let day = row ?? UsageDay(number: number, opening: closing)
            series.append((day, closing))
            // Nothing is known about the days before counting began, so the series ends there.
            guard let opening = day.opening, !self.days.isEmpty else { break }
            closing = opening
        }
        return series.reversed()
    }
}

extension UInt64 {
    /// These saturate, because edges and cache nodes supply the numbers.
    func plus(_ other: UInt64) -> UInt64 { self + Swift.min(other, .max - self) }
    func minus(_ other: UInt64) -> UInt64 { self - Swift.min(other, self) }
}
