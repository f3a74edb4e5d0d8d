import Primitives

/// Groups a folder's changes into bursts, from which a user chooses the time of a rewind.
///
/// A burst ends at a pause, and before a file that it saved is overwritten. So each wave of
/// overwrites can be undone by itself.
public struct RewindActivity: Sendable {
    public struct Burst: Sendable {
        public var first: Timestamp
        public var last: Timestamp
        public var count: UInt64 = 1
        /// When the newest of the contents that it replaced was saved, in milliseconds.
        fileprivate var replaced = Int64.min

        fileprivate func merging(_ other: Burst) -> Burst {
            Burst(
                first: min(self.first, other.first), last: max(self.last, other.last),
                count: self.count + other.count, replaced: max(self.replaced, other.replaced))
        }
    }

    private static let pause: Duration = .seconds(30)
    /// Content that lasts less is a step of one save, such as a WebDAV client's empty file.
    private static let minLifetime: Duration = .seconds(1)

    private let maxIntervals: Int
    /// The changes in each interval of time. Intervals double when there are too many.
    private var intervals: [Int64: Burst] = [:]
    private var intervalMilliseconds: Int64 = 1

    public init(maxIntervals: Int = 50_000) { self.maxIntervals = maxIntervals }

    /// Adds the changes after a time, from a `HistoryQuery` with `listsOverwrites`.
    public mutating func add(_ page: HistoryPage, after start: Timestamp) {
        let times = page.tombstones.map(\.row.time) + page.items.map(\.item.created)
        for time in times where time > start { self.add(Burst(first: time, last: time)) }
        for write in page.overwrites where write.time > start {
            let replaced =
                write.time < write.saved + Self.minLifetime ? .min : write.saved.milliseconds
            self.add(Burst(first: write.time, last: write.time, replaced: replaced))
        }
        while self.intervals.count > self.maxIntervals {
            self.intervalMilliseconds *= 2
            self.intervals = Dictionary(self.intervals.map { ($0.key / 2, $0.value) }) {
                $0.merging($1)
            }
        }
    }

    private mutating func add(_ change: Burst) {
        let key = change.first.milliseconds / self.intervalMilliseconds
        self.intervals[key] = self.intervals[key]?.merging(change) ?? change
    }

    /// The bursts, oldest first.
    public var bursts: [Burst] {
        var bursts: [Burst] = []
        for next in self.intervals.values.sorted(by: { $0.first < $1.first }) {
            if let open = bursts.last, next.first < open.last + Self.pause,
                next.replaced < open.first.milliseconds
            {
                bursts[bursts.count - 1] = open.merging(next)
            } else {
                bursts.append(next)
            }
        }
        return bursts
    }
}
