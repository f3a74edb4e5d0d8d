extension TTLCache {
    /// Evicts from the owners who hold the most (max-min fairness), beginning with their largest
    /// and oldest values. It frees a quarter of the cache, so that the sorting is rare.
    @usableFromInline func evict(from state: inout State, forBytes sizeBytes: Int) {
        // A small value still takes one of `maxEntries`.
        let minCost = self.maxBytes / self.maxEntries
        var keys: [Key] = []
        var ranks: [EvictionRank] = []
        for (key, entry) in state.cached where entry.value != nil {
            ranks.append(
                EvictionRank(
                    cost: max(entry.sizeBytes, minCost), age: state.stores - entry.number,
                    owner: entry.owner, index: keys.count))
            keys.append(key)
        }
        ranks.sort()
        // Rank each value by its owner's running total. If ada has three values of cost 1 and ben
        // has one, hers rank 1, 2 and 3, and his ranks 1. So she loses two before he loses any.
        var held: [String: Int] = [:]
        for index in ranks.indices {
            ranks[index].cost += held[ranks[index].owner] ?? 0
            held[ranks[index].owner] = ranks[index].cost
        }
        for rank in ranks.sorted(by: >) {
            let count = state.cached.count - state.negativeKeys.count
            let hasSpace = state.sizeBytes + sizeBytes <= self.maxBytes / 4 * 3
            if hasSpace, count <= self.maxEntries * 3 / 4 { return }
            state.remove(keys[rank.index])
        }
    }
}

/// Orders the values of a full `TTLCache`. The greatest is evicted first.
private struct EvictionRank: Comparable {
    /// At first the value's own cost, and then also that of its owner's lesser values.
    var cost: Int
    let age: UInt64
    let owner: String
    let index: Int

    static func < (a: Self, b: Self) -> Bool { (a.cost, a.age) < (b.cost, b.age) }
}
