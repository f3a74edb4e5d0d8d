import Catalog
import ChunkStore
import Primitives

/// Classifies a store's chunks by their state in the catalog. Pure.
///
/// A store never decides to delete a chunk. It only reports orphaned copies to their group.
package enum GarbagePlan {
    /// The scan's conclusion about one chunk.
    package enum Finding: Equatable, Sendable {
        /// The chunk's row lists this store, or the copy is too recent to judge.
        case expected
        /// No row lists this copy, and it is too old for an upload in progress. The group will
        /// order its deletion, or its verification if all other copies are lost.
        case orphaned
        /// The copy is not listed, but is kept because a listed holder is unreachable.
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
        _ state: ChunkState, on node: NodeID, age: Duration, orphanGrace: Duration,
        isAwaited: Bool = false, isLive: (NodeID) -> Bool
    ) -> Finding {
        switch state {
        case .slotNotOwned: return .elsewhere
        case .absent: return age >= orphanGrace ? .orphaned : .expected
        case .present(let row):
            switch row.lifecycle {
            case .referenced, .unreferenced:
                if row.nodes.contains(node) { return .expected }
                // This may be the last copy.
                if row.holders.isEmpty { return .orphaned }
                guard age >= orphanGrace, !isAwaited else { return .expected }
                return row.holders.allSatisfy(isLive) ? .orphaned : .surplus
            case .markedForDeletion: return row.nodes.contains(node) ? .expected : .orphaned
            case .authorized(let holders): return holders.contains(node) ? .expected : .orphaned
            case .deleted: return .orphaned
            }
        }
    }
}
