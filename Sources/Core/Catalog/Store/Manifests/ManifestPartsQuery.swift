import OrderedStorage
import Primitives
import Wire

/// Returns a manifest's part rows, starting at a part number. The answer has at least one row if
/// any exists, but fewer than `limit` if they are large. If a listed part's row is missing, the
/// manifest is being swept.
@Wire public struct ManifestPartsQuery: Query {
    public static let rules = QueryRules(tag: 16, mayAnswerFromMemory: false)

    @Label("_") public let manifest: ManifestID
    @Label("in") public let bucket: BucketName
    @Label("from") public let first: PartNumber
    @Limit(CatalogLimits.partRowsPerPage) public let limit: Int

    public var slot: Slot? { self.bucket.slot }

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<ManifestPart, PartNumber>> {
        .found(
            try view.parts(
                of: self.manifest, in: self.bucket, from: self.first, limit: self.limit))
    }
}
