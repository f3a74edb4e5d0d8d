import Formats
import Primitives

/// An object in a listing.
package struct ListedObject: Hashable, Sendable {
    package let key: String
    package let sizeBytes: UInt64
    /// As the edge wrote it: `2026-01-31T12:00:00.000Z`.
    package let lastModified: String
    package let etag: String
    /// See `DriveFile.contentHash`; nil in listings by S3.
    var contentHash: String?
    /// See `DriveFile.modified`; nil in listings by S3.
    var modified: Timestamp?

    var stamp: FileStamp? {
        FileStamp(
            sizeBytes: self.sizeBytes, modified: self.modified,
            stored: DriveFile.time(self.lastModified))
    }

    package init(key: String, sizeBytes: UInt64, lastModified: String, etag: String) {
        self.key = key
        self.sizeBytes = sizeBytes
        self.lastModified = lastModified
        self.etag = etag
    }
}

/// One page of a bucket's keys (S3's ListObjectsV2).
package struct ListingPage: Equatable, Sendable {
    package var objects: [ListedObject] = []
    /// The common prefixes of keys up to the delimiter.
    package var commonPrefixes: [String] = []
    /// The beginning of the next page; nil on the last.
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
                ListedObject(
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

    /// Keys may have characters that XML does not allow, so listings are requested with
    /// percent-encoded keys.
    static func decode(_ element: XMLElement?, _ isEncoded: Bool) -> String? {
        guard let text = element?.text else { return nil }
        guard isEncoded else { return text }
        // S3 itself writes a space as a plus sign, and a plus sign as %2B.
        let bytes = text.utf8.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
        guard let decoded = PercentCoding.decode(bytes[...]) else { return nil }
        return String(validating: decoded, as: UTF8.self)
    }
}

package struct ListedBucket: Hashable, Sendable {
    package let name: String
    package let created: String
}
