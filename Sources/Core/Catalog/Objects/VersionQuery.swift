import OrderedStorage
import Primitives
import Wire

/// Returns a specific version of an object.
@Wire package struct VersionQuery: Query {
    package static let rules = QueryRules(tag: 113, mayAnswerFromMemory: false)

    @Label("_") package let version: VersionName
    @Label("of") package let key: ObjectKey
    @Label("in") package let bucket: BucketName
    package let withManifest: Bool

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<FoundVersion> {
        switch try view.version(self.version, of: self.key, in: self.bucket) {
        case .object(let head):
            return .found(
                .object(
                    try FoundObject(head, in: self.bucket, withManifest: self.withManifest, view)))
        case .deleteMarker(let version, let time): return .found(.deleteMarker(version, at: time))
        case nil: return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
        }
    }
}

/// An object version or delete marker.
@Wire package enum FoundVersion: WireMessage, Equatable {
    @Tag(4) case object(FoundObject)
    @Tag(113) case deleteMarker(VersionID, at: Timestamp)
}
