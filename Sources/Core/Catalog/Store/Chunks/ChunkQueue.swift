import Placement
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
    /// Chunks between copies and fragments, ordered by when their conversion began.
    case converting = 6
}

extension ChunkRow {
    /// When the conversion began. A lost chunk's can't finish, so it must not hold up the others.
    var convertingSince: Timestamp? {
        self.verifiedCoding != nil && self.margin < 0 ? nil : self.coding?.since
    }

    /// Returns the keys of the row's index entries, which are empty rows in the `rows` family.
    func indexKeys(of key: ChunkKey) -> [RowKey<Void>] {
        let keys: [RowKey<Void>] =
            switch self.lifecycle {
            case .referenced: []
            case .unreferenced(let since): [Tables.chunkQueues[.unreferenced, since.time, key]]
            case .markedForDeletion(let since):
                [Tables.chunkQueues[.markedForDeletion, since.time, key]]
            case .authorized(let holders): holders.map { Tables.deletions[$0, key] }
            // While fragments remain, the row holds their pending deletions, so it must not enter
            // the queue of tombstones yet.
            case .deleted(let time):
                self.fragments.isEmpty ? [Tables.chunkQueues[.deleted, time, key]] : []
            }
        return self.repair == nil && self.fragments.isEmpty
            ? keys : keys + self.repairIndexKeys(of: key)
    }

    private func priority(of key: ChunkKey) -> CopyPriority {
        if self.isConversion(key.name.fragment) { return .conversion }
        return self.margin < 0 ? .unreadable : .margin(self.margin)
    }

    /// A chunk that is marked for deletion needs no new copies, but its pending deletions remain.
    private func repairIndexKeys(of key: ChunkKey) -> [RowKey<Void>] {
        var keys: [RowKey<Void>] = []
        for record in self.records {
            let own = key.with(record.fragment)
            keys += record.pendingDeletions.map { Tables.deletions[$0, own] }
            guard self.isLive, self.isWanted(record.fragment) else { continue }
            // A node must delete its old copy before it creates a new one.
            for node in record.pendingCopies where !record.pendingDeletions.contains(node) {
                keys.append(Tables.pendingCopies[node, self.priority(of: own).rawValue, own])
            }
        }
        guard self.isLive else { return keys }
        let queues: [(ChunkQueue, Timestamp?)] = [
            (.unplaced, self.records.compactMap(\.repair).filter(\.isUnplaced).map(\.since).min()),
            (.underReplicated, self.shortRecords.compactMap(\.repair?.since).min()),
            (.converting, self.convertingSince),
        ]
        for case (let queue, let since?) in queues {
            keys.append(Tables.chunkQueues[queue, since, key])
        }
        return keys
    }
}

extension ChunkQueue: KeyNumber {}
