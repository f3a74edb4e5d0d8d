internal import Primitives

/// The queues of a group, each in the order of log time. Raw values never change.
package enum ChunkQueue: UInt8, CaseIterable, Sendable {
    /// Chunks without references, by the time when the last one was removed.
    case unreferenced = 1
    /// Condemned chunks, by the time when their last reference was removed.
    case condemned = 2
    /// Chunks that no store holds any more, by the time when the last store confirmed it.
    case deleted = 3
    /// Chunks that the leader must compare with the layout, by the time when that became necessary.
    case unplaced = 4
    /// Chunks that lack copies, by the time when their repair began.
    case lacking = 5
}

extension ChunkRow {
    /// The keys of all rows that are derived from this one. They are in the family `rows` and have
    /// no value.
    func traces(of key: ChunkKey) -> [[UInt8]] {
        switch self.life {
        case .referenced where self.repair == nil: []
        case .referenced: self.tracesOfRepair(of: key)
        case .unreferenced(let since):
            [CatalogKeys.queued(key, in: .unreferenced, since.time)] + self.tracesOfRepair(of: key)
        case .condemned(let since):
            [CatalogKeys.queued(key, in: .condemned, since.time)] + self.tracesOfRepair(of: key)
        case .authorised(let holders): holders.map { CatalogKeys.deletion(of: key, by: $0) }
        case .deleted(let time): [CatalogKeys.queued(key, in: .deleted, time)]
        }
    }

    /// A condemned chunk needs no new copies. Copies that were to be deleted still are.
    private func tracesOfRepair(of key: ChunkKey) -> [[UInt8]] {
        guard let repair = self.repair else { return [] }
        var traces = repair.leaving.map { CatalogKeys.deletion(of: key, by: $0) }
        guard self.isLiving else { return traces }
        if repair.isUnplaced { traces.append(CatalogKeys.queued(key, in: .unplaced, repair.since)) }
        guard !repair.owing.isEmpty else { return traces }
        traces.append(CatalogKeys.queued(key, in: .lacking, repair.since))
        // A node first deletes its old copy, and makes the new one after that.
        for node in repair.owing where !repair.leaving.contains(node) {
            traces.append(CatalogKeys.owedCopy(OwedPlace(self, key), by: node))
        }
        return traces
    }
}
