import Primitives

/// A size-bounded map whose entries are charged to tenants. It evicts from the tenant that holds
/// the most, and there the oldest entry that hasn't been read since it was last examined.
///
/// A tenant's size counts once more for each minute since its last insertion. Otherwise tenants
/// that have left would keep an equal share forever. A full cache weighs all tenants every second,
/// so they must be accounts, and not names that a stranger can choose.
public struct FairCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline
    struct Entry: Sendable {
        @usableFromInline var value: Value
        @usableFromInline var isVisited = false
        @usableFromInline let tenant: String
        let sizeBytes: Int
    }

    @usableFromInline
    struct Share: Sendable {
        var keys = SieveCache<Key, Key>(capacityBytes: .max)
        @usableFromInline var lastInsertion: Instant

        func weight(at now: Instant) -> Int {
            self.keys.sizeBytes * (1 + Int((now - self.lastInsertion).components.seconds / 60))
        }
    }

    private let capacityBytes: Int
    private var sizeBytes = 0
    @usableFromInline var entries: [Key: Entry] = [:]
    @usableFromInline var shares: [String: Share] = [:]
    /// The tenants by their weights at `time`. Only an eviction creates it, and it lasts a second.
    private var ranking: (tenants: FairnessTree<String>, time: Instant)?

    public init(capacityBytes: Int) { self.capacityBytes = capacityBytes }

    /// Returns the value for `key` and marks it as visited.
    @inlinable
    public mutating func value(for key: Key) -> Value? {
        guard let index = self.entries.index(forKey: key) else { return nil }
        self.entries.values[index].isVisited = true
        return self.entries.values[index].value
    }

    /// Changes an entry in place, which counts as a visit and as an insertion by its tenant.
    ///
    /// - Returns: The result of `change`, or `nil` if there is no such entry.
    @inlinable
    public mutating func update<Result>(
        _ key: Key, at now: Instant, _ change: (inout Value) -> Result
    ) -> Result? {
        guard let index = self.entries.index(forKey: key) else { return nil }
        self.entries.values[index].isVisited = true
        self.shares[self.entries.values[index].tenant]?.lastInsertion = now
        return change(&self.entries.values[index].value)
    }

    /// Adds or replaces an entry, unless it is larger than the whole cache.
    ///
    /// - Returns: The values that were evicted for it.
    @discardableResult
    public mutating func insert(
        _ value: Value, for key: Key, sizeBytes: Int = 1, of tenant: String, at now: Instant
    ) -> [Value] {
        if let time = self.ranking?.time, now - time >= .seconds(1) { self.ranking = nil }
        self.remove(key)
        guard sizeBytes <= self.capacityBytes else { return [] }
        var evicted: [Value] = []
        while self.sizeBytes + sizeBytes > self.capacityBytes, let old = self.evict(at: now) {
            evicted.append(old)
        }
        self.entries[key] = Entry(value: value, tenant: tenant, sizeBytes: sizeBytes)
        self.shares[tenant, default: Share(lastInsertion: now)].lastInsertion = now
        self.shares[tenant]?.keys.insert(key, for: key, sizeBytes: sizeBytes)
        self.sizeBytes += sizeBytes
        self.rank(tenant)
        return evicted
    }

    /// Removes an entry, and returns its value.
    @discardableResult
    public mutating func remove(_ key: Key) -> Value? {
        guard let entry = self.entries.removeValue(forKey: key) else { return nil }
        self.sizeBytes -= entry.sizeBytes
        self.shares[entry.tenant]?.keys.remove(key)
        if self.shares[entry.tenant]?.keys.count == 0 { self.shares[entry.tenant] = nil }
        self.rank(entry.tenant)
        return entry.value
    }

    private mutating func rank(_ tenant: String) {
        self.ranking?.tenants.remove(tenant, at: [tenant])
        guard let time = self.ranking?.time, let share = self.shares[tenant] else { return }
        self.ranking?.tenants.add(tenant, at: [tenant], weight: share.weight(at: time))
    }

    private mutating func evict(at now: Instant) -> Value? {
        if self.ranking == nil {
            self.ranking = (FairnessTree(), now)
            for tenant in self.shares.keys { self.rank(tenant) }
        }
        guard let tenant = self.ranking?.tenants.victims.first else { return nil }
        while let key = self.shares[tenant]?.keys.evict(), let entry = self.entries[key] {
            guard entry.isVisited else { return self.remove(key) }
            self.entries[key]?.isVisited = false
            self.shares[tenant]?.keys.insert(key, for: key, sizeBytes: entry.sizeBytes)
        }
        return nil
    }
}
