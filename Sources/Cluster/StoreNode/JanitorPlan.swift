import Catalog
import ChunkStore
import Primitives

/// What a store makes of the chunks it holds and of what their groups say of them. Pure.
///
/// A store never decides that a chunk may go. It asks about what it holds, tells its groups of copies
/// that no row names, and does what it finds in the rows that say so.
package enum JanitorPlan {
    /// What becomes of one chunk on the walk over the store.
    package enum Finding: Equatable, Sendable {
        /// Its row names this store, or its time has not come.
        case inOrder
        /// No row names this copy, and it is too old to belong to an upload under way: tell the group,
        /// which has it deleted. Or proven, where the chunk has lost all others.
        case unnamed
        /// No row names this copy of a chunk that lives, and not all of those that it names can be
        /// reached: it stays for now.
        case surplus
        /// Another group owns the slot; the next walk asks that one.
        case elsewhere
    }

    /// - Parameters:
    ///   - age: by the clock of the store, which wrote down when it stored the chunk.
    ///   - isLive: whether the store of a node answers.
    package static func finding(
        _ state: ChunkState, on node: NodeID, age: Duration, orphanGrace: Duration,
        isLive: (NodeID) -> Bool
    ) -> Finding {
        switch state {
        case .slotNotOwned: return .elsewhere
        case .absent: return age >= orphanGrace ? .unnamed : .inOrder
        case .present(let row):
            switch row.life {
            case .referenced, .unreferenced:
                if row.nodes.contains(node) { return .inOrder }
                // The last copy there is, perhaps.
                if row.holders.isEmpty { return .unnamed }
                guard age >= orphanGrace else { return .inOrder }
                return row.holders.allSatisfy(isLive) ? .unnamed : .surplus
            case .condemned: return row.nodes.contains(node) ? .inOrder : .unnamed
            case .authorised(let holders): return holders.contains(node) ? .inOrder : .unnamed
            case .deleted: return .unnamed
            }
        }
    }
}
