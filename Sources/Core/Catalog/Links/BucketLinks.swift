import Primitives
import Wire

/// The revocation state of a bucket's signed links, stored in the bucket's row. It tells an edge
/// whether it has to fetch the list of revoked links.
package struct BucketLinks: Equatable, Sendable {
    /// The epoch that a link must carry to be valid. It starts as the bucket's version, and
    /// `RaiseLinkEpoch` replaces it with that command's version. An epoch therefore never recurs,
    /// even in a later bucket of the same name.
    package let epoch: VersionID
    /// The revision of the list of revoked links. It changes whenever the list does.
    package let revision: VersionID
    /// The number of links on the list.
    package let revokedCount: UInt32

    package init(epoch: VersionID, revision: VersionID, revokedCount: UInt32) {
        self.epoch = epoch
        self.revision = revision
        self.revokedCount = revokedCount
    }

    /// Creates the state of a new bucket, or of one whose links were all revoked.
    package init(epoch: VersionID) {
        self.init(epoch: epoch, revision: epoch, revokedCount: 0)
    }
}

/// A link that was revoked before it expired.
package struct RevokedLink: Hashable, Comparable, Sendable {
    /// The link's expiry in seconds since 1970, after which the group can drop the entry.
    package let expirySeconds: Int64
    /// The link's number, from its policy.
    package let number: UInt64

    package init(expirySeconds: Int64, number: UInt64) {
        self.expirySeconds = expirySeconds
        self.number = number
    }

    package static func < (a: Self, b: Self) -> Bool {
        (a.expirySeconds, a.number) < (b.expirySeconds, b.number)
    }
}

/// A snapshot of a bucket's individually revoked links.
package struct RevokedLinks: Equatable, Sendable {
    package let links: BucketLinks
    /// The links, ordered by expiry; at most `CatalogLimits.revokedLinksPerBucket`.
    package let revoked: [RevokedLink]

    package init(links: BucketLinks, revoked: [RevokedLink]) {
        self.links = links
        self.revoked = revoked
    }
}

extension BucketLinks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.epoch.rawValue)
        writer.write(self.revision.rawValue)
        writer.write(self.revokedCount)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            epoch: VersionID(rawValue: try reader.read()),
            revision: VersionID(rawValue: try reader.read()), revokedCount: try reader.read())
    }
}

extension RevokedLink: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.expirySeconds)
        writer.write(self.number)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(expirySeconds: try reader.read(), number: try reader.read())
    }
}

extension RevokedLinks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.links)
        writer.writeMessages(self.revoked)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            links: try BucketLinks(from: &reader),
            revoked: try reader.readMessages(
                field: "revoked links", limit: CatalogLimits.revokedLinksPerBucket))
    }
}
