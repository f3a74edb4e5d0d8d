import Primitives
import Wire

/// Groups a folder's changes into bursts, from which a user chooses the time of a rewind.
///
/// A burst ends at a pause, when another device takes over, and before a file that it saved is
/// overwritten. So each wave of overwrites can be undone by itself.
public struct RewindActivity: Sendable {
    /// Who did what.
    @Wire public struct Action: WireMessage, Equatable {
        public let kind: AuditAction
        public let user: UserName
        /// Empty for other users' devices, unless the reader manages the drive.
        @Limit(RequestOrigin.maxDeviceBytes) public let device: String
    }

    public struct Burst: Sendable {
        public var first: Timestamp
        public var last: Timestamp
        public var count: UInt64 = 1
        /// Up to `maxActions`, each with the name of one of its items.
        public fileprivate(set) var actions: [(action: Action, count: UInt64, name: String)] = []
        /// When the newest of the contents that it replaced was saved, in milliseconds.
        fileprivate var replaced = Int64.min

        fileprivate func merging(_ other: Burst) -> Burst {
            var actions = self.actions
            for new in other.actions {
                if let index = actions.firstIndex(where: { $0.action == new.action }) {
                    actions[index].count += new.count
                } else if actions.count < RewindActivity.maxActions {
                    actions.append(new)
                }
            }
            return Burst(
                first: min(self.first, other.first), last: max(self.last, other.last),
                count: self.count + other.count, actions: actions,
                replaced: max(self.replaced, other.replaced))
        }

        fileprivate func isContinued(by next: Burst) -> Bool {
            let isSameDevice = next.actions.allSatisfy { new in
                self.actions.contains {
                    $0.action.user == new.action.user && $0.action.device == new.action.device
                }
            }
            return next.first < self.last + (isSameDevice ? RewindActivity.pause : .seconds(1))
                && next.replaced < self.first.milliseconds
        }
    }

    private static let maxActions = 12
    static let pause: Duration = .seconds(30)
    /// Content that lasts less is a step of one save, such as a WebDAV client's empty file.
    private static let minLifetime: Duration = .seconds(1)

    private let maxIntervals: Int
    /// The changes in each interval of time. Intervals double when there are too many.
    private var intervals: [Int64: Burst] = [:]
    private var intervalMilliseconds: Int64 = 1

    public init(maxIntervals: Int = 50_000) { self.maxIntervals = maxIntervals }

    /// Adds the changes after a time, from a `HistoryQuery` with `listsEvents`.
    public mutating func add(_ page: HistoryPage, after start: Timestamp) {
        for event in page.events where event.time > start {
            var change = Burst(first: event.time, last: event.time)
            if let action = event.action { change.actions = [(action, 1, event.name.description)] }
            if let saved = event.saved, event.time >= saved + Self.minLifetime {
                change.replaced = saved.milliseconds
            }
            self.add(change)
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
            if let open = bursts.last, open.isContinued(by: next) {
                bursts[bursts.count - 1] = open.merging(next)
            } else {
                bursts.append(next)
            }
        }
        return bursts
    }
}
