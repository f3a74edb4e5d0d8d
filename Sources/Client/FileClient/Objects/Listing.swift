import APIDocuments
import Formats
import Primitives

/// An object in a listing.
@Memberwise package struct RemoteObject: Equatable, Sendable {
    package let key: String
    package let sizeBytes: UInt64
    /// The time as formatted by the edge: `2026-01-31T12:00:00.000Z`.
    package let lastModified: String
    package let etag: String
    /// The item in a drive, or `nil` in S3 listings.
    package private(set) var file: FileDocument?

    /// The check of the content hash, or `nil` if the listing has none.
    var check: ContentCheck? {
        self.file?.contentHash.flatMap { ContentCheck($0, sizeBytes: self.sizeBytes) }
    }

    var stamp: SizeAndTime? {
        SizeAndTime(
            sizeBytes: self.sizeBytes, modified: self.file?.modified,
            stored: FileDocument.time(self.lastModified))
    }

    package init(_ file: FileDocument, key: String) {
        self.init(
            key: key, sizeBytes: file.isFolder ? 0 : file.sizeBytes, lastModified: file.updated,
            etag: file.version ?? "", file: file)
    }
}

/// One page of a bucket's keys (S3's ListObjectsV2).
package struct ListingPage: Equatable, Sendable {
    package var objects: [RemoteObject] = []
    /// In a deep listing of a drive, the folders that aren't empty. None follows its contents.
    var folders: [RemoteObject] = []
    /// The common prefixes of keys up to the delimiter.
    package var commonPrefixes: [String] = []
    /// The continuation token, or `nil` on the last page.
    package var next: String?

    package init() {}

    package init?(_ document: XMLElement) {
        guard document.name == "ListBucketResult" else { return nil }
        let isEncoded = document.first("EncodingType")?.text == "url"
        for entry in document.all("Contents") {
            guard let key = Self.decode(entry.first("Key"), isEncoded), !key.isEmpty,
                let size = entry.first("Size").flatMap({ UInt64($0.text) })
            else { return nil }
            self.objects.append(
                RemoteObject(
                    key: key, sizeBytes: size,
                    lastModified: entry.first("LastModified")?.text ?? "",
                    etag: entry.first("ETag")?.text ?? ""))
        }
        for entry in document.all("CommonPrefixes") {
            guard let prefix = Self.decode(entry.first("Prefix"), isEncoded) else { return nil }
            self.commonPrefixes.append(prefix)
        }
        if document.first("IsTruncated")?.text == "true" {
            guard let token = document.first("NextContinuationToken")?.text, !token.isEmpty else {
                return nil
            }
            self.next = token
        }
    }

    /// Decodes a key. Listings are requested percent-encoded, because keys may contain characters
    /// that XML forbids.
    package static func decode(_ element: XMLElement?, _ isEncoded: Bool) -> String? {
        guard let text = element?.text else { return nil }
        guard isEncoded else { return text }
        // Amazon S3 encodes a space as "+", and a plus sign as "%2B".
        guard let decoded = PercentCoding.decodeForm(text.utf8) else { return nil }
        return String(checking: decoded)
    }
}

/// A bucket in the response to `ListBuckets`.
@Memberwise package struct ListedBucket: Hashable, Sendable {
    package let name: String
    package let created: String
}
