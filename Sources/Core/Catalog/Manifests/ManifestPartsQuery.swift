import OrderedStorage
import Primitives
import Wire

/// Returns a manifest's part rows, starting at a part number. The answer has at least one row if
/// any exists, but fewer than `limit` if they are large. If a listed part's row is missing, the
/// manifest is being swept.
@Wire package struct ManifestPartsQuery: Query {
    package static let rules = QueryRules(tag: 16, mayAnswerFromMemory: false)

    @Label("_") package let manifest: ManifestID
    @Label("in") package let bucket: BucketName
    @Label("from") package let first: PartNumber
    @Limit(CatalogLimits.partRowsPerPage) package let limit: Int

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<ManifestPart, PartNumber>> {
        .found(
            try view.parts(
                of: self.manifest, in: self.bucket, from: self.first, limit: self.limit))
    }
}
