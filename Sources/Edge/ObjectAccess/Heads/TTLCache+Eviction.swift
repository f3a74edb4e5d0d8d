import Primitives

extension TTLCache {
    /// Evicts from the owners who hold the most, beginning with their largest and oldest values.
    /// It frees a quarter of the cache, so that the sorting is rare.
    @usableFromInline func evict(from state: inout State, forBytes sizeBytes: Int) {
        // A small value still takes one of `maxEntries`.
        let minCost = self.maxBytes / self.maxEntries
        let values = state.cached.lazy.filter { $0.value.value != nil }
            .map { (key: $0, owner: $1.owner, cost: max($1.sizeBytes, minCost), number: $1.number) }
            .sorted { ($0.cost, $1.number) < ($1.cost, $0.number) }
        var tree = FairnessTree<Int>()
        for (index, value) in values.enumerated() {
            tree.add(index, at: [value.owner], weight: value.cost, number: value.number)
        }
        while state.sizeBytes + sizeBytes > self.maxBytes / 4 * 3
            || state.cached.count - state.negativeKeys.count > self.maxEntries * 3 / 4,
            let index = tree.victims.last
        {
            tree.remove(index, at: [values[index].owner])
            state.remove(values[index].key)
        }
    }
}
