import Primitives

/// The names that recent log entries invalidated. A replica keeps them for the edges that follow
/// it.
///
/// The replica adds every applied entry, in order, once its effects can be read. Entries without
/// names, such as no-ops, only raise `through`. A slow edge doesn't hold anything back: if it asks
/// for entries that are forgotten, it gets a reset.
package struct InvalidationRing: Sendable {
    /// The most names that are remembered.
    package static let capacity = 65_536

    /// Every invalidation after this index, through `through`, is remembered.
    package private(set) var floor: LogIndex
    /// The last entry that was applied.
    package private(set) var through: LogIndex
    private let capacity: Int
    /// In log order, from `start` on. Names before `start` are forgotten and will be removed.
    private var invalidated: [InvalidatedName] = []
    private var start = 0

    /// An empty ring for a state at `index`.
    package init(at index: LogIndex, capacity: Int = InvalidationRing.capacity) {
        invariant(capacity > 0, "a ring remembers something")
        self.floor = index
        self.through = index
        self.capacity = capacity
    }

    package var count: Int { self.invalidated.count - self.start }

    /// Begins again, because the state was replaced by an older or newer one at `index`.
    package mutating func restart(at index: LogIndex) {
        self = Self(at: index, capacity: self.capacity)
    }

    /// Adds the next applied entry and the names that it invalidated.
    package mutating func append(_ hashes: [NameHash], at index: LogIndex) {
        invariant(index == self.through.next, "entries are applied without a gap")
        self.through = index
        let isTooMuch = hashes.count > min(InvalidationNews.maxNames, self.capacity)
        let hashes = isTooMuch ? [.everything] : hashes
        while self.count + hashes.count > self.capacity { self.forgetOldestEntry() }
        for hash in hashes {
            self.invalidated.append(InvalidatedName(index: index, hash: hash))
        }
    }

    /// Moves on to an applied entry without remembering names, because no edge follows the group.
    package mutating func skip(to index: LogIndex) {
        self.restart(at: index)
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

    /// The news for an edge that knows all invalidations through `after`. Nil if there is none. A
    /// message contains only whole entries, as many as fit.
    package func news(after: LogIndex) -> InvalidationNews? {
        guard after < self.through else { return nil }
        guard after >= self.floor else { return .reset(self.through) }
        let first = self.first(after: after)
        var end = first
        while end < self.invalidated.count {
            let entryEnd = self.end(ofEntryAt: end)
            guard entryEnd - first <= InvalidationNews.maxNames else {
                // At least one entry fits: none has more names than a message.
                return .names(
                    Array(self.invalidated[first..<end]), after: after,
                    through: self.invalidated[end - 1].index)
            }
            end = entryEnd
        }
        return .names(Array(self.invalidated[first...]), after: after, through: self.through)
    }

    private func first(after index: LogIndex) -> Int {
        var low = self.start
        var high = self.invalidated.count
        while low < high {
            let middle = (low + high) / 2
            if self.invalidated[middle].index > index { high = middle } else { low = middle + 1 }
        }
        return low
    }

    private func end(ofEntryAt position: Int) -> Int {
        let index = self.invalidated[position].index
        var end = position + 1
        while end < self.invalidated.count, self.invalidated[end].index == index { end += 1 }
        return end
    }
}
