import Primitives

/// A size-bounded map with SIEVE eviction (Zhang et al., "SIEVE is Simpler than LRU", NSDI 2024).
///
/// There is one queue, a visited bit per entry, and a hand. A hit only sets the bit. The hand moves
/// from the oldest entry to the newest, clearing bits, and evicts the first unvisited entry.
///
/// Entries don't expire: values are either immutable or removed by the caller.
///
/// Lookups are public and inlinable. Otherwise the compiler doesn't specialize this generic code
/// for other modules, and hashes through witness tables.
public struct SieveCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline
    struct Entry: Sendable {
        var key: Key
        @usableFromInline var value: Value
        var sizeBytes: Int
        @usableFromInline var isVisited: Bool
        /// The index of the next newer entry, or -1.
        var newer: Int
        /// The index of the next older entry, or -1.
        var older: Int
    }

    /// The maximum total size of the entries. Lowering it below `sizeBytes` evicts entries.
    public var capacityBytes: Int {
        didSet {
            invariant(self.capacityBytes >= 0, "the capacity must not be negative")
            while self.sizeBytes > self.capacityBytes { self.evict() }
        }
    }
    /// The current total size of the entries.
    public private(set) var sizeBytes = 0

    @usableFromInline var entries: [Entry?] = []
    private var free: [Int] = []
    @usableFromInline var indexes: [Key: Int] = [:]
    private var newest = -1
    private var oldest = -1
    private var hand = -1

    public init(capacityBytes: Int) {
        invariant(capacityBytes >= 0, "the capacity must not be negative")
        self.capacityBytes = capacityBytes
    }

    public var count: Int { self.indexes.count }

    /// Returns the value for `key` and marks it as visited.
    @inlinable
    public mutating func value(for key: Key) -> Value? {
        guard let index = self.indexes[key] else { return nil }
        self.entries[index]?.isVisited = true
        return self.entries[index]?.value
    }

    /// Returns the value for `key` without marking it.
    public func peek(_ key: Key) -> Value? {
        self.indexes[key].flatMap { self.entries[$0]?.value }
    }

    /// Returns whether `key` is cached, without marking it.
    @inlinable
    public func contains(_ key: Key) -> Bool { self.indexes[key] != nil }

    /// Adds or replaces an entry, evicting others as needed. An entry larger than the whole cache
    /// isn't stored.
    public mutating func insert(_ value: Value, for key: Key, sizeBytes: Int) {
        self.remove(key)
        guard sizeBytes <= self.capacityBytes else { return }
        while self.sizeBytes + sizeBytes > self.capacityBytes { self.evict() }
        let entry = Entry(
            key: key, value: value, sizeBytes: sizeBytes, isVisited: false, newer: -1,
            older: self.newest)
        let index: Int
        if let reused = self.free.popLast() {
            index = reused
            self.entries[index] = entry
        } else {
            index = self.entries.count
            self.entries.append(entry)
        }
        if self.newest >= 0 { self.entries[self.newest]?.newer = index }
        if self.oldest < 0 { self.oldest = index }
        self.newest = index
        self.indexes[key] = index
        self.sizeBytes += sizeBytes
    }

    public mutating func remove(_ key: Key) {
        guard let index = self.indexes[key] else { return }
        self.unlink(index)
    }

    /// Evicts one entry and returns its value, or `nil` if the cache is empty.
    @discardableResult
    public mutating func evict() -> Value? {
        var index = self.hand >= 0 ? self.hand : self.oldest
        while index >= 0, self.entries[index]?.isVisited == true {
            self.entries[index]?.isVisited = false
            let next = self.entries[index]?.newer ?? -1
            index = next >= 0 ? next : self.oldest
        }
        guard index >= 0 else { return nil }
        self.hand = index
        defer { self.unlink(index) }
        return self.entries[index]?.value
    }

    private mutating func unlink(_ index: Int) {
        guard let entry = self.entries[index] else { return }
        if entry.newer >= 0 {
            self.entries[entry.newer]?.older = entry.older
        } else {
            self.newest = entry.older
        }
        if entry.older >= 0 {
            self.entries[entry.older]?.newer = entry.newer
        } else {
            self.oldest = entry.newer
        }
        // The hand moves towards the newest entry, then wraps around to the oldest.
        if self.hand == index { self.hand = entry.newer }
        self.entries[index] = nil
        self.free.append(index)
        self.indexes[entry.key] = nil
        self.sizeBytes -= entry.sizeBytes
    }
}
