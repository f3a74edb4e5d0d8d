import Primitives

/// Caches what groups answered about names, until entries of their logs invalidate it.
///
/// Each value was read from a group's state at some log index. It is valid from that index through
/// the last one whose invalidations are known. A linearizable read may use a value that is valid at
/// a read index, if that index was requested after the read began. A read that may be slightly
/// stale may use a value that is valid at a recent read index. The absence of a name is cached like
/// any other value.
public struct FollowedCache<Name: Hashable & Sendable, Value: Sendable>: Sendable {
    /// The most buckets of one group whose names are cached. With one more, all names of the group
    /// are dropped.
    package static var maxBuckets: Int { 16_384 }
    /// The most read indexes that wait for the stream to reach them. One more replaces the latest.
    static var maxPending: Int { 16 }

    @usableFromInline
    struct Key: Hashable, Sendable {
        @usableFromInline let group: GroupID
        @usableFromInline let hash: NameHash

        @inlinable
        init(group: GroupID, hash: NameHash) {
            self.group = group
            self.hash = hash
        }
    }

    @usableFromInline
    struct Entry: Sendable {
        @usableFromInline let name: Name
        @usableFromInline let bucket: NameHash
        @usableFromInline let value: Value
        /// An index at which the value is known to be valid. Only later invalidations end it.
        @usableFromInline let knownAt: LogIndex
    }

    @usableFromInline
    struct Group: Sendable {
        @usableFromInline var memory = InvalidationMemory()
        /// The buckets in which names were admitted. Entries of a bucket that were read before this
        /// index are no longer valid.
        @usableFromInline var buckets: [NameHash: LogIndex] = [:]
        /// When the edge asked for the latest read index that the stream has reached.
        @usableFromInline var confirmed: Instant?
        var pending: [(index: LogIndex, asked: Instant)] = []
    }

    /// A value, and through which index it is valid.
    public struct Found: Sendable {
        public let value: Value
        /// The value is valid from the index at which it was read through this one.
        public let through: LogIndex

        @inlinable
        init(value: Value, through: LogIndex) {
            self.value = value
            self.through = through
        }
    }

    @usableFromInline var groups: [GroupID: Group] = [:]
    @usableFromInline var entries: SieveCache<Key, Entry>

    package init(capacityBytes: Int) {
        self.entries = SieveCache(capacityBytes: capacityBytes)
    }

    package var sizeBytes: Int { self.entries.sizeBytes }

    // MARK: Invalidations

    /// The last log index of a group through which all invalidations are known.
    package func through(_ group: GroupID) -> LogIndex {
        self.groups[group]?.memory.through ?? .zero
    }

    /// Applies news that a replica of a group sent.
    ///
    /// - Returns: whether the replica reset a stream that was under way, which drops all names.
    @discardableResult
    package mutating func heard(_ news: InvalidationNews, of group: GroupID) -> Bool {
        let wasFollowing = self.through(group) > .zero
        guard let invalidated = self.groups[group, default: Group()].memory.learn(news) else {
            return false
        }
        // Values that were read before a reset are dropped when they are looked up.
        for name in invalidated {
            let key = Key(group: group, hash: name.hash)
            // A value that was read after the entry that invalidated the name stays valid.
            if let entry = self.entries.peek(key), entry.knownAt < name.index {
                self.entries.remove(key)
            }
            if self.groups[group]?.buckets[name.hash] != nil {
                self.groups[group]?.buckets[name.hash] = name.index
            }
        }
        self.settlePending(of: group)
        if case .reset = news { return wasFollowing }
        return false
    }

    /// Records a read index: at `asked`, the group had committed no more than `index`.
    package mutating func confirmed(_ index: LogIndex, askedAt asked: Instant, of group: GroupID) {
        var state = self.groups[group] ?? Group()
        if state.pending.count == Self.maxPending { state.pending.removeLast() }
        state.pending.append((index, asked))
        self.groups[group] = state
        self.settlePending(of: group)
    }

    private mutating func settlePending(of group: GroupID) {
        guard var state = self.groups[group], !state.pending.isEmpty else { return }
        for (index, asked) in state.pending where index <= state.memory.through {
            state.confirmed = max(state.confirmed ?? asked, asked)
        }
        state.pending.removeAll { $0.index <= state.memory.through }
        self.groups[group] = state
    }

    /// All writes that were acknowledged before this time are known here. Nil if there is no such
    /// time yet.
    @inlinable
    public func knowsAll(of group: GroupID) -> Instant? { self.groups[group]?.confirmed }

    // MARK: Names

    /// The value of a name, if one is known. Inlinable, as `SieveCache` explains.
    @inlinable
    public mutating func find(
        _ name: Name, _ hashes: HashedName, in group: GroupID
    ) -> Found? {
        let key = Key(group: group, hash: hashes.name)
        guard let entry = self.entries.value(for: key), entry.name == name,
            let state = self.groups[group]
        else { return nil }
        // If the bucket isn't in the table, it was dropped with all names in it.
        guard let bucketReset = state.buckets[entry.bucket], entry.knownAt >= bucketReset,
            entry.knownAt >= state.memory.reset
        else {
            self.entries.remove(key)
            return nil
        }
        return Found(value: entry.value, through: max(entry.knownAt, state.memory.through))
    }

    /// Caches a value, if it is certain that the name was not invalidated since the value was read.
    ///
    /// - Parameter readAt: the state that was read had applied at least this index.
    /// - Returns: whether the value was cached or a newer one is cached.
    package mutating func admit(
        _ value: Value, of name: Name, _ hashes: HashedName, in group: GroupID,
        readAt: LogIndex, sizeBytes: Int
    ) -> Bool {
        var state = self.groups[group] ?? Group()
        guard state.memory.admits(hashes, readAt: readAt) else { return false }
        let key = Key(group: group, hash: hashes.name)
        // Nothing has invalidated the name since, so the value is also valid at the last known
        // index.
        let knownAt = max(readAt, state.memory.through)
        // Answers may arrive out of order.
        if let known = self.entries.peek(key), known.name == name, known.knownAt > knownAt {
            return true
        }
        if state.buckets[hashes.bucket] == nil {
            if state.buckets.count >= Self.maxBuckets { state.buckets.removeAll() }
            // The bucket may have been invalidated while it wasn't in the table, but not after this
            // index.
            state.buckets[hashes.bucket] = state.memory.through
        }
        self.groups[group] = state
        self.entries.insert(
            Entry(name: name, bucket: hashes.bucket, value: value, knownAt: knownAt), for: key,
            sizeBytes: sizeBytes)
        return true
    }
}
