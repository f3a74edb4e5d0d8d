import OrderedStorage
import Primitives
import Wire

/// Returns a bucket's individually revoked URLs.
@Wire package struct RevokedURLsQuery: Query {
    package static let rules = QueryRules(tag: 96, mayAnswerFromMemory: false)

    @Label("of") package let bucket: BucketName

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<RevokedURLs> {
        guard let bucket = try view.bucket(self.bucket) else { return .noSuchBucket }
        let revoked = try view.revokedURLs(
            of: self.bucket, limit: CatalogLimits.revokedURLsPerBucket)
        return .found(RevokedURLs(revocations: bucket.revocations, revoked: revoked))
    }
}
