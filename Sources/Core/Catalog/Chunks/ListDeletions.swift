import OrderedStorage
import Primitives
import Wire

/// A request for one page of the chunks that a node must delete.
@Wire package struct ListDeletions: WireMessage, Equatable {
    package let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    package let after: ChunkKey?
    @Limit(1...CatalogLimits.chunksPerSweep) package let limit: Int
    /// Whether the node's disk is full, in which case leaders shorten the grace period.
    package let isDiskFull: Bool
}

/// One page of the chunks that a node must delete.
@Wire package struct DeletionPage: WireMessage, Equatable {
    package let chunks: Page<ChunkKey, ChunkKey>
    /// Whether the node also has pending copies; see `PendingCopiesQuery`.
    package private(set) var hasPendingCopies = false
}

/// A group's answer about one chunk.
@Wire package enum ChunkState: WireMessage, Equatable {
    /// The group doesn't own the chunk's slot.
    @Tag(1) case slotNotOwned
    /// The chunk has no row: it was never referenced, or its tombstone was purged.
    @Tag(2) case absent
    @Tag(3) case present(ChunkRow)
}
