import Primitives

/// An edge's record of one group's recent invalidations.
///
/// It decides whether a value may be cached, by checking whether its name was invalidated after it
/// was read. A value that was read before the history begins can't be checked, and isn't cached.
public struct InvalidationHistory: Sendable {
    /// The maximum number of names retained. They must span the duration of the slowest cache fill.
    public static let capacity = 16_384

    /// The index after which all invalidations, up to `through`, are retained.
    public private(set) var floor = LogIndex.zero
    /// The last log index through which all invalidations are known.
    public private(set) var through = LogIndex.zero
    /// The index of the last reset. Values read before it are invalid.
    public private(set) var reset = LogIndex.zero
    private let capacity: Int
    /// The latest invalidation of each retained name.
    private var latest: [NameHash: LogIndex] = [:]
    private var order = Fifo<InvalidatedName>()

    public init(capacity: Int = InvalidationHistory.capacity) {
        invariant(capacity > 0, "the capacity must be positive")
        self.capacity = capacity
    }

    /// Records an update from a replica, which may advance `reset`. Updates may arrive in any
    /// order.
    ///
    /// - Returns: The newly invalidated names, or `nil` if the update adds nothing.
    public mutating func record(_ update: InvalidationUpdate) -> [InvalidatedName]? {
        switch update {
        case .reset(let index):
            guard index > self.through else { return nil }
            self.through = index
            self.startOver(at: index)
            return []
        case .names(let names, let after, let through):
            // The update must extend the known range without leaving a gap.
            guard after <= self.through, self.through < through else { return nil }
            let new = names.filter { $0.index > self.through }
            self.through = through
            for name in new {
                if name.hash == .everything {
                    self.startOver(at: name.index)
                } else {
                    self.remember(name)
                }
            }
            return new
        }
    }

    private mutating func startOver(at index: LogIndex) {
        self.floor = index
        self.reset = index
        self.latest.removeAll(keepingCapacity: true)
        self.order = Fifo()
    }

    private mutating func remember(_ name: InvalidatedName) {
        self.latest[name.hash] = name.index
        self.order.append(name)
        while self.order.count > self.capacity, let oldest = self.order.popFirst() {
            self.floor = oldest.index
            if self.latest[oldest.hash] == oldest.index { self.latest[oldest.hash] = nil }
        }
    }

    /// Returns whether a value read at `index` or later may be cached: the history must reach back
    /// to that index and show no later invalidation.
    public func admits(_ name: HashedName, readAt index: LogIndex) -> Bool {
        index >= self.floor && !self.wasInvalidated(name.name, after: index)
            && !self.wasInvalidated(name.bucket, after: index)
    }

    private func wasInvalidated(_ hash: NameHash, after index: LogIndex) -> Bool {
        self.latest[hash].map { $0 > index } ?? false
    }
}
