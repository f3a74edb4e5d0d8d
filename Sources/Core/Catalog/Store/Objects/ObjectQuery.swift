import OrderedStorage
import Primitives
import Wire

/// Returns an object's current version, optionally with its manifest.
@Wire public struct ObjectQuery: Query {
    public static let rules = QueryRules(tag: 1, mayAnswerFromMemory: true)

    @Label("_") public let key: ObjectKey
    @Label("in") public let bucket: BucketName
    public let withManifest: Bool

    public var slot: Slot? { self.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundObject> {
        guard let head = try view.head(self.key, in: self.bucket) else {
            return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
        }
        return .found(try FoundObject(head, in: self.bucket, withManifest: self.withManifest, view))
    }
}

/// An object version, with its manifest if requested.
@Wire public struct FoundObject: WireMessage, Equatable {
    public let head: ObjectHead
    /// `nil` if it wasn't requested, or virus scanning withholds the content.
    public let manifest: Manifest?
    /// The verdict on the file that this is, or is derived from. `nil` if there is none.
    public internal(set) var scan: ScanStatus?
    /// Kept apart from `manifest`, so that code that knows nothing of verdicts can't read it.
    var withheldManifest: Manifest?

    public init(_ head: ObjectHead, _ manifest: Manifest?) {
        self.head = head
        self.manifest = manifest
    }

    init(
        _ head: ObjectHead, in bucket: BucketName, withManifest: Bool, _ view: CatalogView
    ) throws(StoreError) {
        guard withManifest else {
            self.init(head, nil)
            return
        }
        guard let manifest = try view.manifest(head.manifest, in: bucket) else {
            throw .corrupt("manifest \(head.manifest) of bucket \(bucket) is missing")
        }
        self.init(head, manifest)
    }
}
