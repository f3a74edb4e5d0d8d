import OrderedStorage
import Primitives
import Wire

/// Returns a bucket's individually revoked links.
package struct RevokedLinksQuery: Query {
    package static let rules = QueryRules(tag: 96, answerTag: 96, mayAnswerFromMemory: false)

    package let bucket: BucketName
    package init(of bucket: BucketName) { self.bucket = bucket }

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

extension RevokedLinksQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.bucket) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try BucketName(from: &reader))
    }
}
