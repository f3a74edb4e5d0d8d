import OrderedStorage
import Primitives
import Wire

/// Looks up a bucket's chunks by MAC. Only referenced chunks are found.
///
/// Only edges of release 0.1.0 send it.
@Wire public struct DeduplicatedChunksQuery: Query {
    public static let rules = QueryRules(tag: 20, mayAnswerFromMemory: true)

    @Label("_") @Limit(CatalogLimits.macsPerQuery)
    public let macs: [ChunkFingerprint]
    @Label("in") public let bucket: BucketName

    public var slot: Slot? { self.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundChunks> {
        var chunks: [ChunkReference?] = []
        for mac in self.macs {
            chunks.append(try view.chunk(mac, in: self.bucket.slot))
        }
        return .found(FoundChunks(chunks))
    }
}

/// The result of a `DeduplicatedChunksQuery`.
@Wire public struct FoundChunks: WireMessage, Equatable {
    /// The chunk for each MAC in order, or `nil` where there is none.
    @Label("_") @Limit(CatalogLimits.macsPerQuery) public let chunks: [ChunkReference?]
}
