import OrderedStorage
import Primitives
import Wire

/// Returns a bucket's individually revoked URLs.
@Wire public struct RevokedURLsQuery: Query {
    public static let rules = QueryRules(tag: 96, mayAnswerFromMemory: false)

    @Label("of") public let bucket: BucketName

    public var slot: Slot? { self.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<RevokedURLs> {
        guard let bucket = try view.bucket(self.bucket) else { return .noSuchBucket }
        let revoked = try view.revokedURLs(
            of: self.bucket, limit: CatalogLimits.revokedURLsPerBucket)
        return .found(RevokedURLs(revocations: bucket.revocations, revoked: revoked))
    }
}
