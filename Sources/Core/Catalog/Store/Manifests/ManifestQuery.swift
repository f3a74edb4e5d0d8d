import OrderedStorage
import Primitives
import Wire

/// Returns a manifest.
@Wire public struct ManifestQuery: Query {
    public static let rules = QueryRules(tag: 2, mayAnswerFromMemory: true)

    @Label("_") public let manifest: ManifestID
    @Label("in") public let bucket: BucketName

    public var slot: Slot? { self.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Manifest> {
        QueryResult(try view.manifest(self.manifest, in: self.bucket))
    }
}
