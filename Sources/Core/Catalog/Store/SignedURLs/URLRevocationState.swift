import Primitives
import Wire

/// The revocation state of a bucket's URLs, stored in the bucket's row. It tells an edge
/// whether it has to fetch the list of revoked URLs.
@Wire @Memberwise public struct URLRevocationState: WireMessage, Equatable {
    /// The epoch that a signed URL must carry to be valid. It starts as the bucket's version, and
    /// `RaiseURLEpoch` replaces it with that command's version. An epoch therefore never recurs,
    /// even in a later bucket of the same name.
    public let epoch: VersionID
    /// The revision of the list of revoked URLs. It changes whenever the list does.
    public let revision: VersionID
    /// The number of signed URLs on the list.
    public let revokedCount: UInt32

    /// Creates the state of a new bucket, or of one whose URLs were all revoked.
    public init(epoch: VersionID) {
        self.init(epoch: epoch, revision: epoch, revokedCount: 0)
    }
}

/// A signed URL that was revoked before it expired.
@Wire public struct RevokedURL: WireMessage, Hashable, Comparable {
    /// The URL's expiry in seconds since 1970, after which the group can drop the entry.
    public let expirySeconds: Int64
    /// The URL's number, from its policy.
    public let number: UInt64

    public static func < (a: Self, b: Self) -> Bool {
        (a.expirySeconds, a.number) < (b.expirySeconds, b.number)
    }
}

/// A snapshot of a bucket's individually revoked URLs.
@Wire public struct RevokedURLs: WireMessage, Equatable {
    public let revocations: URLRevocationState
    /// The URLs, ordered by expiry.
    @Limit(CatalogLimits.revokedURLsPerBucket) public let revoked: [RevokedURL]
}
