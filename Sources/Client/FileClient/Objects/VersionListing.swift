import Formats
import Primitives

/// A version or a delete marker in a listing.
@Memberwise package struct RemoteVersion: Hashable, Sendable {
    package let key: String
    package let version: String
    package let isLatest: Bool
    package let isDeleted: Bool
    package let sizeBytes: UInt64
    /// The time as formatted by the edge: `2026-01-31T12:00:00.000Z`.
    package let lastModified: String
}

/// One page of a bucket's versions (S3's ListObjectVersions), sorted by key and then newest first.
package struct VersionListingPage: Equatable, Sendable {
    package struct Cursor: Equatable, Sendable {
        let key: String
        let version: String
    }

    package private(set) var versions: [RemoteVersion] = []
    /// The position of the next page, or `nil` on the last page.
    package private(set) var next: Cursor?

    package init?(_ document: XMLElement) {
        guard document.name == "ListVersionsResult" else { return nil }
        let isEncoded = document.first("EncodingType")?.text == "url"
        for entry in document.children where ["Version", "DeleteMarker"].contains(entry.name) {
            guard let key = ListingPage.decode(entry.first("Key"), isEncoded), !key.isEmpty,
                let version = entry.first("VersionId")?.text
            else { return nil }
            self.versions.append(
                RemoteVersion(
                    key: key, version: version, isLatest: entry.first("IsLatest")?.text == "true",
                    isDeleted: entry.name == "DeleteMarker",
                    sizeBytes: entry.first("Size").flatMap { UInt64($0.text) } ?? 0,
                    lastModified: entry.first("LastModified")?.text ?? ""))
        }
        guard document.first("IsTruncated")?.text == "true" else { return }
        guard let key = ListingPage.decode(document.first("NextKeyMarker"), isEncoded),
            let version = document.first("NextVersionIdMarker")?.text
        else { return nil }
        self.next = Cursor(key: key, version: version)
    }
}
