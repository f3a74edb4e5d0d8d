import Primitives

/// What an edge knows about the invalidations of one group.
///
/// It decides whether a value may be cached: was the name invalidated after the state was read? It
/// remembers only recent invalidations. If a value was read before those, the answer is unknown,
/// and the value isn't cached.
public struct InvalidationMemory: Sendable {
    /// The most names that are remembered. They must cover the time of the slowest read for the
    /// cache.
    package static let capacity = 16_384

    /// Every invalidation after this index, through `through`, is remembered.
    package private(set) var floor = LogIndex.zero
    /// The last log index through which all invalidations are known.
    public private(set) var through = LogIndex.zero
    /// Values that were read before this index are no longer valid.
    public private(set) var reset = LogIndex.zero
    private let capacity: Int
    /// The latest invalidation of each name that is remembered.
    private var latest: [NameHash: LogIndex] = [:]
    private var order = Fifo<InvalidatedName>()

    package init(capacity: Int = InvalidationMemory.capacity) {
        invariant(capacity > 0, "a memory remembers something")
        self.capacity = capacity
    }

    /// Adds news that a replica sent. News may arrive in any order.
    ///
    /// - Returns: the invalidated names, or nil if nothing was new. `reset` may have risen, too.
    package mutating func learn(_ news: InvalidationNews) -> [InvalidatedName]? {
        switch news {
        case .reset(let index):
            guard index > self.through else { return nil }
            self.through = index
            self.startOver(at: index)
            return []
        case .names(let names, let after, let through):
            // The news must follow what is known without a gap, and reach further.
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

    /// Whether a value of a name may be cached if the state that was read had applied at least
    /// `index`. The memory must reach back to that index, and show no later invalidation.
    package func admits(_ name: HashedName, readAt index: LogIndex) -> Bool {
        index >= self.floor && !self.wasInvalidated(name.name, after: index)
            && !self.wasInvalidated(name.bucket, after: index)
    }

    private func wasInvalidated(_ hash: NameHash, after index: LogIndex) -> Bool {
        self.latest[hash].map { $0 > index } ?? false
    }
}
