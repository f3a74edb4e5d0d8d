// CachePolicy decides what an edge may cache and for how long, without any I/O. Start with
// `FollowedCache`, which stays coherent by following each Raft group's invalidations. A replica
// buffers them in an `InvalidationRing` and sends them as `InvalidationUpdate`s. `SieveCache` is
// the general-purpose, size-bounded map underneath. `DiskIndex` decides what a disk cache holds.

import Primitives

/// A cache of values read from Raft groups, kept coherent by following the invalidations in their
/// logs.
///
/// A value is valid from the log index at which it was read through the last index whose
/// invalidations are known. A linearizable read may use a value that is valid at a read index
/// requested after the read began. A bounded-staleness read may use one that is valid at a recent
/// read index. The absence of a name is cached like any other value.
public struct FollowedCache<Name: Hashable & Sendable, Value: Sendable>: Sendable {
    /// The maximum number of cached buckets per group. Exceeding it drops all of the group's names.
    public static var maxBuckets: Int { 16_384 }
    /// The maximum number of read indexes waiting for the stream to reach them. A further one
    /// replaces the latest.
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
        /// An index at which the value is known to be valid. Only later invalidations affect it.
        @usableFromInline let knownAt: LogIndex
        @usableFromInline let generation: Int
    }

    @usableFromInline
    struct Group: Sendable {
        @usableFromInline var history = InvalidationHistory()
        /// The buckets with cached names. A bucket's entries are invalid if they were read before
        /// its index.
        @usableFromInline var buckets: [NameHash: LogIndex] = [:]
        /// The time at which the edge requested the latest read index that the stream has reached.
        @usableFromInline var confirmed: Instant?
        var pending: [(index: LogIndex, asked: Instant)] = []
        /// Counts the calls of `forget`. Entries of earlier generations are invalid.
        @usableFromInline var generation = 0
        var lastRead = LogIndex.zero
    }

    /// A cached value and the extent of its validity.
    public struct Found: Sendable {
        public let value: Value
        /// The last index at which the value is known to be valid.
        public let through: LogIndex

        @inlinable
        init(value: Value, through: LogIndex) {
            self.value = value
            self.through = through
        }
    }

    @usableFromInline var groups: [GroupID: Group] = [:]
    @usableFromInline var entries: SieveCache<Key, Entry>

    public init(capacityBytes: Int) {
        self.entries = SieveCache(capacityBytes: capacityBytes)
    }

    // MARK: Invalidations

    /// Returns the log index through which all of a group's invalidations are known.
    public func through(_ group: GroupID) -> LogIndex {
        self.groups[group]?.history.through ?? .zero
    }

    /// Returns the highest index known to be committed. A later read index below it proves that the
    /// group was restored from a snapshot.
    public func committed(_ group: GroupID) -> LogIndex {
        max(self.through(group), self.groups[group]?.lastRead ?? .zero)
    }

    /// Drops a group's values and position, because its indexes may now stand for other entries.
    public mutating func forget(_ group: GroupID) {
        self.groups[group] = Group(generation: (self.groups[group]?.generation ?? 0) + 1)
    }

    /// Applies an update from one of the group's replicas.
    ///
    /// - Returns: Whether the replica reset an established stream, which invalidates older values.
    @discardableResult
    public mutating func apply(_ update: InvalidationUpdate, of group: GroupID) -> Bool {
        let wasFollowing = self.through(group) > .zero
        guard let invalidated = self.groups[group, default: Group()].history.record(update) else {
            return false
        }
        // Values read before a reset are dropped lazily, on lookup.
        for name in invalidated where !PlantedBug.ignoreInvalidation.isPlanted {
            let key = Key(group: group, hash: name.hash)
            // A value that was read after the invalidating entry stays valid.
            if let entry = self.entries.peek(key), entry.knownAt < name.index {
                self.entries.remove(key)
            }
            if self.groups[group]?.buckets[name.hash] != nil {
                self.groups[group]?.buckets[name.hash] = name.index
            }
        }
        self.settlePending(of: group)
        if case .reset = update { return wasFollowing }
        return false
    }

    /// Records a read index: at the time `asked`, the group had committed at most `index`.
    public mutating func confirmed(_ index: LogIndex, askedAt asked: Instant, of group: GroupID) {
        var state = self.groups[group] ?? Group()
        if state.pending.count == Self.maxPending { state.pending.removeLast() }
        state.pending.append((index, asked))
        self.groups[group] = state
        self.settlePending(of: group)
    }

    private mutating func settlePending(of group: GroupID) {
        guard var state = self.groups[group], !state.pending.isEmpty else { return }
        for (index, asked) in state.pending where index <= state.history.through {
            state.confirmed = max(state.confirmed ?? asked, asked)
        }
        state.pending.removeAll { $0.index <= state.history.through }
        self.groups[group] = state
    }

    /// Returns a time before which all acknowledged writes are reflected in the cache, or `nil` if
    /// there is none yet.
    @inlinable
    public func confirmedTime(of group: GroupID) -> Instant? { self.groups[group]?.confirmed }

    // MARK: Names

    /// Returns the cached value of a name, if any. See `SieveCache` for why this is inlinable.
    @inlinable
    public mutating func find(
        _ name: Name, _ hashes: HashedName, in group: GroupID
    ) -> Found? {
        let key = Key(group: group, hash: hashes.name)
        guard let entry = self.entries.value(for: key), entry.name == name,
            let state = self.groups[group]
        else { return nil }
        // A bucket that is missing from the table was dropped along with all its names.
        guard let bucketReset = state.buckets[entry.bucket], entry.knownAt >= bucketReset,
            entry.knownAt >= state.history.reset, entry.generation == state.generation
        else {
            self.entries.remove(key)
            return nil
        }
        return Found(value: entry.value, through: max(entry.knownAt, state.history.through))
    }

    /// Caches a value, provided that the name has certainly not been invalidated since it was read.
    ///
    /// - Parameter readAt: A lower bound on the applied index of the state that was read.
    /// - Returns: Whether this value or a newer one is now cached.
    public mutating func admit(
        _ value: Value, of name: Name, _ hashes: HashedName, in group: GroupID,
        readAt: LogIndex, sizeBytes: Int
    ) -> Bool {
        var state = self.groups[group] ?? Group()
        guard state.history.admits(hashes, readAt: readAt), !RarePath.cacheFillRefused.isForced
        else { return false }
        let key = Key(group: group, hash: hashes.name)
        // Nothing has invalidated the name since, so the value is also valid at the last known
        // index.
        let knownAt = max(readAt, state.history.through)
        // Responses may arrive out of order.
        if let known = self.entries.peek(key), known.name == name, known.knownAt > knownAt,
            known.generation == state.generation
        {
            return true
        }
        if state.buckets[hashes.bucket] == nil {
            if state.buckets.count >= Self.maxBuckets { state.buckets.removeAll() }
            // The bucket may have been invalidated while it wasn't in the table, but not after this
            // index.
            state.buckets[hashes.bucket] = state.history.through
        }
        state.lastRead = max(state.lastRead, readAt)
        self.groups[group] = state
        self.entries.insert(
            Entry(
                name: name, bucket: hashes.bucket, value: value, knownAt: knownAt,
                generation: state.generation), for: key,
            sizeBytes: sizeBytes)
        return true
    }
}
