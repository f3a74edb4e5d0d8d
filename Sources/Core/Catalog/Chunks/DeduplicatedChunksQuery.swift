import OrderedStorage
import Primitives
import Wire

/// Looks up a bucket's chunks by fingerprint. Only referenced chunks are found.
@Wire package struct DeduplicatedChunksQuery: Query {
    package static let rules = QueryRules(tag: 20, mayAnswerFromMemory: true)

    @Label("_") @Limit(CatalogLimits.fingerprintsPerQuery)
    package let fingerprints: [ChunkFingerprint]
    @Label("in") package let bucket: BucketName

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<FoundChunks> {
        var chunks: [ChunkReference?] = []
        for fingerprint in self.fingerprints {
            chunks.append(try view.chunk(fingerprint, in: self.bucket.slot))
        }
        return .found(FoundChunks(chunks))
    }
}

/// The result of a `DeduplicatedChunksQuery`.
@Wire package struct FoundChunks: WireMessage, Equatable {
    /// The chunk for each fingerprint in order, or `nil` where there is none.
    @Label("_") @Limit(CatalogLimits.fingerprintsPerQuery) package let chunks: [ChunkReference?]
}
