import Primitives

/// A group's queues of chunks, each ordered by log time. Raw values never change.
public enum ChunkQueue: UInt8, CaseIterable, Sendable {
    /// Unreferenced chunks, ordered by when they lost their last reference.
    case unreferenced = 1
    /// Chunks marked for deletion, ordered by when they lost their last reference.
    case markedForDeletion = 2
    /// Tombstones, ordered by when the last store confirmed the deletion.
    case deleted = 3
    /// Chunks that the leader must check against the layout, ordered by when their repair began.
    case unplaced = 4
    /// Chunks with pending copies, ordered by when their repair began.
    case underReplicated = 5
}

extension ChunkRow {
    /// Returns the keys of the row's index entries, which are empty rows in the `rows` family.
    func indexKeys(of key: ChunkKey) -> [RowKey<Void>] {
        switch self.lifecycle {
        case .referenced where self.repair == nil: []
        case .referenced: self.repairIndexKeys(of: key)
        case .unreferenced(let since):
            [Tables.chunkQueues[.unreferenced, since.time, key]] + self.repairIndexKeys(of: key)
        case .markedForDeletion(let since):
            [Tables.chunkQueues[.markedForDeletion, since.time, key]]
                + self.repairIndexKeys(of: key)
        case .authorized(let holders): holders.map { Tables.deletions[$0, key] }
        case .deleted(let time): [Tables.chunkQueues[.deleted, time, key]]
        }
    }

    /// A chunk that is marked for deletion needs no new copies, but its pending deletions remain.
    private func repairIndexKeys(of key: ChunkKey) -> [RowKey<Void>] {
        guard let repair = self.repair else { return [] }
        var keys = repair.pendingDeletions.map { Tables.deletions[$0, key] }
        guard self.isLive else { return keys }
        if repair.isUnplaced { keys.append(Tables.chunkQueues[.unplaced, repair.since, key]) }
        guard !repair.pendingCopies.isEmpty else { return keys }
        keys.append(Tables.chunkQueues[.underReplicated, repair.since, key])
        // A node must delete its old copy before it creates a new one.
        for node in repair.pendingCopies where !repair.pendingDeletions.contains(node) {
            keys.append(Tables.pendingCopies[node, PendingCopyCursor(self, key).copyCount, key])
        }
        return keys
    }
}
