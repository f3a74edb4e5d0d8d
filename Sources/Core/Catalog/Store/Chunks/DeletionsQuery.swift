import OrderedStorage
import Primitives
import Wire

/// Returns one page of the chunks that a node must delete.
@Wire public struct DeletionsQuery: Query {
    public static let rules = QueryRules(tag: 128, mayAnswerFromMemory: false)

    public let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    public let after: ChunkKey?
    @Limit(1...CatalogLimits.chunksPerSweep) public let limit: Int
    /// Whether the node's disk is full, in which case leaders shorten the grace period.
    public let isDiskFull: Bool
    /// Whether the node asks the leader to send it its `HoldingsBatch`es.
    public private(set) var wantsHoldings = false

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<DeletionPage> {
        .found(try view.deletions(self))
    }
}

/// One page of the chunks that a node must delete.
@Wire public struct DeletionPage: WireMessage, Equatable {
    public let chunks: Page<ChunkKey, ChunkKey>
    /// Whether the node also has pending copies; see `PendingCopiesQuery`.
    public private(set) var hasPendingCopies = false
}

/// A group's answer about one chunk.
@Wire public enum ChunkState: WireMessage, Equatable {
    /// The group doesn't own the chunk's slot.
    @Tag(1) case slotNotOwned
    /// The chunk has no row: it was never referenced, or its tombstone was purged.
    @Tag(2) case absent
    @Tag(3) case present(ChunkRow)
}
