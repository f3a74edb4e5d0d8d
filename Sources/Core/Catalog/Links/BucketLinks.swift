import Primitives
import Wire

/// The revocation state of a bucket's signed links, stored in the bucket's row. It tells an edge
/// whether it has to fetch the list of revoked links.
@Wire @Memberwise package struct BucketLinks: WireMessage, Equatable {
    /// The epoch that a link must carry to be valid. It starts as the bucket's version, and
    /// `RaiseLinkEpoch` replaces it with that command's version. An epoch therefore never recurs,
    /// even in a later bucket of the same name.
    package let epoch: VersionID
    /// The revision of the list of revoked links. It changes whenever the list does.
    package let revision: VersionID
    /// The number of links on the list.
    package let revokedCount: UInt32

    /// Creates the state of a new bucket, or of one whose links were all revoked.
    package init(epoch: VersionID) {
        self.init(epoch: epoch, revision: epoch, revokedCount: 0)
    }
}

/// A link that was revoked before it expired.
@Wire package struct RevokedLink: WireMessage, Hashable, Comparable {
    /// The link's expiry in seconds since 1970, after which the group can drop the entry.
    package let expirySeconds: Int64
    /// The link's number, from its policy.
    package let number: UInt64

    package static func < (a: Self, b: Self) -> Bool {
        (a.expirySeconds, a.number) < (b.expirySeconds, b.number)
    }
}

/// A snapshot of a bucket's individually revoked links.
@Wire package struct RevokedLinks: WireMessage, Equatable {
    package let links: BucketLinks
    /// The links, ordered by expiry.
    @Limit(CatalogLimits.revokedLinksPerBucket) package let revoked: [RevokedLink]
}
