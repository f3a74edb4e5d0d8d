import OrderedStorage
import Primitives

/// The views that `PinView` entries have pinned on one replica.
///
/// A view keeps the store from freeing what is deleted later, and the leader may fail before it is
/// done. So nobody releases one: it ends once it has not been read for a while.
struct ReplicaPins {
    /// Longer than any pause of a `Witness`.
    static let idleTimeout = Duration.seconds(60)
    private static let maxCount = 64

    /// The least recently used comes first.
    private var pins: [(index: LogIndex, view: any OrderedSnapshot, used: Instant)] = []

    mutating func add(_ view: any OrderedSnapshot, at index: LogIndex, now: Instant) {
        self.pins.append((index, view, now))
        if self.pins.count > Self.maxCount { self.pins.removeFirst() }
    }

    /// Returns the view as of an entry, and renews it.
    mutating func view(at index: LogIndex, now: Instant) -> (any OrderedSnapshot)? {
        guard let place = self.pins.firstIndex(where: { $0.index == index }) else { return nil }
        let view = self.pins.remove(at: place).view
        self.pins.append((index, view, now))
        return view
    }

    mutating func expire(at now: Instant) {
        self.pins.removeAll { now - $0.used > Self.idleTimeout }
    }
}
