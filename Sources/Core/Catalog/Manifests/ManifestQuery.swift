import OrderedStorage
import Primitives
import Wire

/// Returns a manifest.
@Wire package struct ManifestQuery: Query {
    package static let rules = QueryRules(tag: 2, mayAnswerFromMemory: true)

    @Label("_") package let manifest: ManifestID
    @Label("in") package let bucket: BucketName

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Manifest> {
        try view.manifest(self.manifest, in: self.bucket).map { .found($0) } ?? .absent
    }
}
