import OrderedStorage
import Primitives
import Wire

/// Returns a bucket's individually revoked links.
@Wire package struct RevokedLinksQuery: Query {
    package static let rules = QueryRules(tag: 96, mayAnswerFromMemory: false)

    @Label("of") package let bucket: BucketName

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<RevokedLinks> {
        guard let bucket = try view.bucket(self.bucket) else { return .noSuchBucket }
        let revoked = try view.revokedLinks(
            of: self.bucket, limit: CatalogLimits.revokedLinksPerBucket)
        return .found(RevokedLinks(links: bucket.links, revoked: revoked))
    }
}
