import Primitives

/// A replica's bounded buffer of the names invalidated by recent log entries.
///
/// The replica appends every applied entry in order, once its effects are readable. Entries without
/// names, such as no-ops, only advance `through`. A slow edge causes no backpressure: if it
/// requests evicted entries, it gets a reset.
public struct InvalidationRing: Sendable {
    /// The maximum number of names retained.
    public static let capacity = 65_536

    /// The index after which all invalidations, up to `through`, are retained.
    public private(set) var floor: LogIndex
    /// The last applied index.
    public private(set) var through: LogIndex
    private let capacity: Int
    /// The names in log order. Those before `start` are evicted and await removal.
    private var invalidated: [InvalidatedName] = []
    private var start = 0

    /// Creates an empty ring for a state machine at `index`.
    public init(at index: LogIndex, capacity: Int = InvalidationRing.capacity) {
        invariant(capacity > 0, "the capacity must be positive")
        self.floor = index
        self.through = index
        self.capacity = capacity
    }

    public var count: Int { self.invalidated.count - self.start }

    /// Appends the next applied entry and the names that it invalidated.
    public mutating func append(_ hashes: [NameHash], at index: LogIndex) {
        invariant(index == self.through.next, "entries must be appended without gaps")
        self.through = index
        // An update carries only whole entries. One with more names than an update or the ring can
        // hold could never be sent, so it invalidates everything instead.
        let isTooLarge = hashes.count > min(InvalidationUpdate.maxNames, self.capacity)
        let hashes = isTooLarge ? [.everything] : hashes
        while self.count + hashes.count > self.capacity { self.forgetOldestEntry() }
        for hash in hashes {
            self.invalidated.append(InvalidatedName(index: index, hash: hash))
        }
    }

    /// Advances to `index` without recording names, for use when no edge follows the group.
    public mutating func skip(to index: LogIndex) {
        self = Self(at: index, capacity: self.capacity)
    }

    private mutating func forgetOldestEntry() {
        let oldest = self.invalidated[self.start].index
        self.floor = oldest
        while self.start < self.invalidated.count, self.invalidated[self.start].index == oldest {
            self.start += 1
        }
        if self.start >= self.capacity / 2 {
            self.invalidated.removeFirst(self.start)
            self.start = 0
        }
    }

    /// Returns the next update for an edge that is current through `after`, or `nil` if there is
    /// nothing new. An update contains as many whole entries as fit.
    public func invalidations(after: LogIndex) -> InvalidationUpdate? {
        guard after < self.through else { return nil }
        guard after >= self.floor, !RarePath.invalidationReset.isForced else {
            return .reset(self.through)
        }
        let first = self.invalidated[self.start...].partitioningIndex { $0.index > after }
        var end = first
        while end < self.invalidated.count {
            let entryEnd = self.end(ofEntryAt: end)
            guard entryEnd - first <= InvalidationUpdate.maxNames else {
                // At least one entry fits, since none has more names than a message.
                return .names(
                    Array(self.invalidated[first..<end]), after: after,
                    through: self.invalidated[end - 1].index)
            }
            end = entryEnd
        }
        return .names(Array(self.invalidated[first...]), after: after, through: self.through)
    }

    private func end(ofEntryAt position: Int) -> Int {
        let index = self.invalidated[position].index
        var end = position + 1
        while end < self.invalidated.count, self.invalidated[end].index == index { end += 1 }
        return end
    }
}
