import Catalog
import Primitives

/// Merges audit entries of several drives into one page of activities.
///
/// An activity's ID is also the cursor, and most apps parse it into 31 bits. So it is a time, in
/// ticks so long that IDs repeat after 99 days, when the audit log has dropped the entry.
struct ActivityPage {
    /// The changes of one tick.
    struct Activity {
        let entry: AuditEntry
        let item: DriveItem
        /// The number of further entries.
        var others = 0
    }

    static let maxLimit = 200
    private static let tickMilliseconds: Int64 = 4
    private static let maxID = Int64(Int32.max)

    let limit: Int
    private let isAscending: Bool
    /// The tick after which the page begins, or `nil` for the first page.
    private let since: Int64?
    private var byTick: [Int64: Activity] = [:]

    /// - Parameter id: The last ID of the previous page, or 0.
    init(after id: Int64, limit: Int, isAscending: Bool, now: Timestamp) {
        self.limit = min(max(limit, 1), Self.maxLimit)
        self.isAscending = isAscending
        // A group's clock may be ahead of the edge's.
        let latest = Self.tick(of: now + .seconds(86_400))
        if id <= 0 {
            self.since = nil
        } else {
            // An ID of 31 bits is a tick modulo `maxID`, so take the latest tick that it can mean.
            // A larger ID has the whole tick. Both are one more than that, since 0 means no cursor.
            let tick = min(id - 1, latest)
            self.since = id > Self.maxID ? tick : latest - (latest - tick) % Self.maxID
        }
    }

    private static func tick(of time: Timestamp) -> Int64 {
        time.milliseconds / Self.tickMilliseconds
    }

    /// Returns the ID of the activity at a time. Unless it `wraps`, it needs 64 bits.
    static func id(at time: Timestamp, wraps: Bool) -> Int64 {
        let tick = Self.tick(of: time)
        return (wraps ? tick % Self.maxID : tick) + 1
    }

    /// The time that all entries of the page precede, if there is one.
    var end: Timestamp? {
        guard let since, !self.isAscending else { return nil }
        return Timestamp(milliseconds: since * Self.tickMilliseconds)
    }

    var activities: [Activity] {
        self.byTick.sorted { self.precedes($0.key, $1.key) }.map(\.value)
    }

    mutating func add(_ entries: [AuditEntry], of drive: BucketName) {
        for entry in entries {
            let tick = Self.tick(of: entry.time)
            if let since, !self.precedes(since, tick) { continue }
            // Entries of one tick would have the same ID, so only the first is shown, and the
            // others are counted.
            if self.byTick[tick] != nil {
                self.byTick[tick]?.others += 1
            } else if let number = entry.item {
                self.byTick[tick] = Activity(entry: entry, item: DriveItem(number, in: drive))
            }
        }
        let ticks = self.byTick.keys.sorted { self.precedes($0, $1) }
        for tick in ticks.dropFirst(self.limit) { self.byTick[tick] = nil }
    }

    /// Returns whether entries from `time` or earlier may still belong on the page.
    func needsEntries(upTo time: Timestamp) -> Bool {
        let tick = Self.tick(of: time)
        if self.isAscending { return tick > (self.since ?? .min) }
        return self.byTick.count < self.limit || self.byTick.keys.contains { $0 <= tick }
    }

    private func precedes(_ a: Int64, _ b: Int64) -> Bool { self.isAscending ? a < b : a > b }
}
