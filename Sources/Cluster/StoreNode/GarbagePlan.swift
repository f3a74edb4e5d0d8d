import Catalog
import ChunkStore
import Placement
import Primitives

/// Decides which of a store's records to report as garbage, and when to obey a deletion. Pure.
///
/// **The problem.** Stores collect strays: an upload fails after writing its chunks, or a store
/// returns after its chunks were repaired elsewhere. But a record that no row lists isn't always
/// garbage. An upload writes its chunks before it commits their rows, and a stray may be the last
/// copy of a chunk whose listed holders have failed.
///
/// So there are two decisions. A store's periodic scan calls `finding`, and reports the orphaned
/// records to their group. Later the group may order a deletion, and the store calls `deletion`. A
/// chunk is *live* until it is marked for deletion. Its *kept* records are those that repair
/// maintains: the fragments if it is erasure-coded, or else the whole copies.
///
/// **Invariants.**
///
/// - A store never decides to delete a chunk. It only reports, and the group's log orders that
///   report against any commit that references the chunk.
/// - A chunk without a row is reported only after `orphanGrace`, which outlasts any upload.
/// - Only the group that owns the slot can say that there is no row.
/// - A record of a live chunk is deleted only after the other holders have confirmed theirs.
///
/// **Example.** The grace period is 6 hours. Store 4 scans three chunks:
///
/// - A is 10 minutes old and has no row. Its upload may still commit, so it is `expected`. At 7
///   hours it would be `orphaned`.
/// - B is a week old, and its row lists stores 1, 2 and 3. While store 2 is down, it is `surplus`
///   and stays. When all three respond, it is `orphaned`. The group orders its deletion, and
///   `deletion` has store 4 ask the three once more.
/// - C has a live row that awaits repair and has no holder left. It is `orphaned` at once, which
///   here saves it: the group has store 4 verify its copy, and lists it as a holder.
package enum GarbagePlan {
    /// The scan's conclusion about one chunk.
    package enum Finding: Equatable, Sendable {
        /// The chunk's row lists this store, or the copy is too recent to judge.
        case expected
        /// No row lists this copy, and it is too old for an upload in progress. The group will
        /// order its deletion, or its verification if all other copies are lost.
        case orphaned
        /// The copy is not listed, but is kept because of a repair or an unreachable holder.
        case surplus
        /// The slot has moved. The next scan asks its new owner.
        case elsewhere
    }

    /// Classifies the copy on `node`.
    ///
    /// - Parameters:
    ///   - age: The time since the store wrote the chunk, by its own clock.
    ///   - isAwaited: Whether the group will probably ask this node for a copy.
    ///   - isLive: Whether a node's store responds.
    package static func finding(
        _ state: ChunkState, fragment: FragmentID? = nil, on node: NodeID, age: Duration,
        orphanGrace: Duration,
        isAwaited: Bool = false, isLive: (NodeID) -> Bool
    ) -> Finding {
        switch state {
        case .slotNotOwned: return .elsewhere
        case .absent: return age >= orphanGrace ? .orphaned : .expected
        case .present(let row):
            let isListed = row[fragment].nodes.contains(node)
            switch row.lifecycle {
            case .referenced, .unreferenced:
                if isListed { return .expected }
                // This may be the last copy. Reporting it is how the group learns of it, so it must
                // not wait for the grace period or for other holders.
                if row.margin < 0 { return .orphaned }
                // The layout wants this record here, and repair will ask for it. Deleting it now
                // would only mean copying it back.
                let isNeeded =
                    isAwaited && row.keptRecords.contains { $0.fragment == fragment }
                    && !row.keptRecords.contains { $0.holders.contains(node) }
                // No upload writes fragments. If the metadata is from before their coding, the
                // chunks that are still unreadable may need their space.
                let isDue = age >= orphanGrace || fragment != nil && row.coding == nil
                guard isDue, !isNeeded else { return .expected }
                // A chunk that is being repaired or has a silent holder may yet need this copy.
                let mayGo = row.isSettled && row.keptLocations.allSatisfy { isLive($0.node) }
                return mayGo ? .orphaned : .surplus
            // The chunk is dead, so age doesn't matter. The row must list this store, or nobody
            // would ever tell it to delete its record.
            // `authorized` names the nodes that have yet to delete their whole copy, and `deleted`
            // means that all have. Authorizing empties the lists behind `isListed` for whole
            // copies, so only fragments can still go by it.
            case .authorized(let holders) where fragment == nil:
                return holders.contains(node) ? .expected : .orphaned
            case .deleted where fragment == nil: return .orphaned
            case .markedForDeletion, .authorized, .deleted: return isListed ? .expected : .orphaned
            }
        }
    }

    /// How a store follows an instruction to delete a record.
    package enum Deletion: Equatable, Sendable {
        /// It deletes the record once these holders say that they have theirs now.
        case after([RecordLocation])
        /// It confirms, but keeps the record, because it will be asked for it next.
        case keep
        case postpone
    }

    /// Returns how to follow the instruction to delete a record on `node`.
    ///
    /// A row can list records that are gone, because their disk has just been lost or the metadata
    /// was restored. The record that it wants deleted may then be the last one.
    package static func deletion(_ state: ChunkState, fragment: FragmentID?, on node: NodeID)
        -> Deletion
    {
        // The slot may have moved since the instruction. Its new owner repeats it.
        guard case .present(let row) = state else { return .postpone }
        // No file can reference a dead chunk, so no other holder needs to be asked.
        guard row.isLive, !PlantedBug.deleteCopiesEarly.isPlanted else {
            return .after([])
        }
        // The store has become a home again since the instruction.
        if row[fragment].pendingCopies.contains(node) { return .keep }
        // If the chunk is unreadable or short of copies, this record may be what repair needs.
        let isComplete = row.margin >= 0 && row.keptRecords.allSatisfy(\.pendingCopies.isEmpty)
        return isComplete || Self.isReplaced(fragment, in: row)
            ? .after(row.keptLocations) : .postpone
    }

    /// Returns whether a record adds nothing to its chunk's margin. Its deletion then doesn't wait
    /// for pending copies, which may need the space that such deletions free.
    private static func isReplaced(_ fragment: FragmentID?, in row: ChunkRow) -> Bool {
        // Whole copies: three holders remain without this one.
        guard row.coding?.phase == .coded else { return row.holders.count > ChunkCoding.minMargin }
        // Fragments: either each has a holder, or this one has another holder and the chunk can
        // still lose a node.
        let held = row.keptRecords.filter { !$0.holders.isEmpty }
        let hasMoved = held.contains { $0.fragment == fragment }
        return held.count == row.keptRecords.count || hasMoved && row.margin > 0
    }
}
