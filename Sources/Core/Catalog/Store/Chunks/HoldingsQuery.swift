import OrderedStorage
import Primitives
import Wire

/// Returns one page of the live chunks and fragments that list a node as a holder, or can't be read
/// and list it as a `FormerHolder`.
@Wire public struct HoldingsQuery: Query {
    public static let rules = QueryRules(tag: 132, mayAnswerFromMemory: false)

    public let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    public let after: ChunkKey?
    /// The number of rows to scan, whether or not they list the node. At most
    /// `CatalogLimits.chunksPerSweep`.
    @Limit(CatalogLimits.chunksPerSweep) public let limit: Int

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<HoldingsPage> {
        .found(try view.holdings(self))
    }
}

public typealias HoldingsPage = Page<ChunkKey, ChunkKey>

/// One store's share of one step of a leader's scan of all chunk rows.
@Wire public struct HoldingsBatch: WireMessage, Equatable {
    /// The number of rows per step.
    public static let maxChunks = 4_096

    public let group: GroupID
    /// The previous batch's `next`, or `nil` for the first.
    public let after: ChunkKey?
    /// The last row that was scanned, or `nil` for the last batch.
    public let next: ChunkKey?
    /// During a conversion, a store may hold both a chunk and one of its fragments.
    @Limit(2 * HoldingsBatch.maxChunks) public let chunks: [ChunkKey]
}
