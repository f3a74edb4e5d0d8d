package import Primitives
internal import Wire

/// The part of a bucket's row that is about its links. It tells an edge which links are revoked, or
/// that the edge must ask for the list of revoked links.
package struct BucketLinks: Equatable, Sendable {
    /// A link is valid only if it carries exactly this epoch. The first epoch is the bucket's
    /// version. `RaiseLinkEpoch` replaces it with the version of that command. So an epoch never
    /// returns, not even in a later bucket of the same name.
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

    /// For a new bucket, or one whose links were all revoked.
    package init(epoch: VersionID) {
        self.init(epoch: epoch, revision: epoch, revokedCount: 0)
    }
}

/// A link that was revoked before it expired.
package struct RevokedLink: Hashable, Comparable, Sendable {
    /// When the link expires, in seconds since 1970. After that the group can forget it.
    package let expirySeconds: Int64
    /// The number that the link's policy contains.
    package let number: UInt64

    package init(expirySeconds: Int64, number: UInt64) {
        self.expirySeconds = expirySeconds
        self.number = number
    }

    package static func < (a: Self, b: Self) -> Bool {
        (a.expirySeconds, a.number) < (b.expirySeconds, b.number)
    }
}

/// The links of a bucket that were revoked one by one, as they were at one moment.
package struct RevokedLinks: Equatable, Sendable {
    package let links: BucketLinks
    /// In the order in which they expire, at most `CatalogLimits.revokedLinksPerBucket`.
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
