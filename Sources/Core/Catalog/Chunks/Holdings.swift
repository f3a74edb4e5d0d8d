import OrderedStorage
import Primitives
import Wire

/// A request for one page of the live chunks that list a node as a holder.
@Wire public struct ListHoldings: WireMessage, Equatable {
    public let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    public let after: ChunkKey?
    /// The number of rows to scan, whether or not they list the node. At most
    /// `CatalogLimits.chunksPerSweep`.
    @Limit(CatalogLimits.chunksPerSweep) public let limit: Int
}

public typealias HoldingsPage = Page<ChunkKey, ChunkKey>
