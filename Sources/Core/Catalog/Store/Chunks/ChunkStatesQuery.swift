import OrderedStorage
import Primitives
import Wire

/// Returns the state of each given chunk, in the same order.
@Wire public struct ChunkStatesQuery: Query {
    public static let rules = QueryRules(tag: 129, mayAnswerFromMemory: false)

    @Label("_") @Limit(CatalogLimits.chunksPerSweep) public let chunks: [ChunkKey]

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[ChunkState]> {
        .found(try self.chunks.map(view.state))
    }
}
