import OrderedStorage
import Primitives
import Wire

/// Returns a specific version of an object.
@Wire public struct VersionQuery: Query {
    public static let rules = QueryRules(tag: 113, mayAnswerFromMemory: false)

    @Label("_") public let version: VersionName
    @Label("of") public let key: ObjectKey
    @Label("in") public let bucket: BucketName
    public let withManifest: Bool

    public var slot: Slot? { self.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundVersion> {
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
@Wire public enum FoundVersion: WireMessage, Equatable {
    @Tag(4) case object(FoundObject)
    @Tag(113) case deleteMarker(VersionID, at: Timestamp)
}
