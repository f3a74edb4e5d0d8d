import APIDocuments
import Formats
import HTTPSyntax
import Primitives

/// An object's metadata, from a HEAD response.
package struct ObjectMetadata: Sendable {
    package let path: RemotePath
    /// The version, or `nil` for the current one.
    let version: String?
    package let sizeBytes: UInt64
    /// The time in the format of S3 listings, `2026-01-31T12:00:00Z`, or the raw header value if it
    /// is not a valid date.
    package let lastModified: String
    /// The modification time on the machine that uploaded the file if known, and otherwise the
    /// upload time.
    let modified: Timestamp?
    var stamp: SizeAndTime?
    /// The item in a drive, or `nil` in a bucket.
    var file: FileDocument?
    /// See `FileDocument.isDamaged`.
    package var isDamaged = false
    /// Only drives record these.
    let flags: FileFlags
    package let etag: String
    package let contentType: String?
    /// The hexadecimal SHA-256 of the content, or `nil` for a multipart object.
    package let sha256: String?
    /// The other S3 checksums, sorted by algorithm name (such as `crc64nvme`).
    package let checksums: [(algorithm: String, value: String)]
    /// The user metadata (`x-amz-meta-*`) and content headers such as `cache-control`, in response
    /// order.
    package let headers: [(name: String, value: String)]
    /// The verifier for the object's content.
    package internal(set) var check: ContentCheck

    init?(_ path: RemotePath, version: String?, _ head: ResponseHead) {
        guard let size = head.contentLength else { return nil }
        let headers = head.headers
        self.path = path
        self.version = version
        self.sizeBytes = size
        let stored = headers.first("last-modified").flatMap(HTTPDate.parse)
        self.lastModified = stored.map(ISOTime.textInSeconds) ?? headers.text("last-modified") ?? ""
        self.modified =
            headers.first(named: Self.mtimeHeader)
            .map { String(repairing: $0) }
            .flatMap(Timestamp.nanoseconds(ofDecimalSeconds:)).map {
                Timestamp(milliseconds: $0 / 1_000_000)
            } ?? stored
        self.stamp = SizeAndTime(sizeBytes: size, modified: self.modified, stored: stored)
        self.flags = FileFlags(
            isExecutable: headers.text("x-amz-meta-executable") == "true",
            isOwnerOnly: headers.text("x-amz-meta-owner-only") == "true")
        self.etag = headers.text("etag") ?? ""
        self.contentType = headers.text("content-type")
        self.sha256 = headers.text("x-holdfast-sha256")
        self.checksums = Self.algorithms.compactMap { algorithm in
            headers.first(named: "x-amz-checksum-\(algorithm)").map {
                (algorithm, String(repairing: $0))
            }
        }
        self.headers = (0..<headers.count).compactMap { index in
            let name = String(repairing: headers.name(at: index)).lowercased()
            let isKept = name.hasPrefix("x-amz-meta-") || Self.descriptions.contains(name)
            return isKept ? (name, String(repairing: headers.value(at: index))) : nil
        }
        self.check = ContentCheck(declaredBy: headers)
    }

    private static let algorithms = ["crc32", "crc32c", "crc64nvme", "sha1", "sha256"]
    private static let descriptions = [
        "cache-control", "content-disposition", "content-encoding", "content-language", "expires",
    ]

    /// The header that rclone uses for the modification time.
    private static let mtimeHeader = "x-amz-meta-mtime"

    /// Returns the header that stores a file's modification time with its object.
    static func header(modified time: Timestamp) -> (name: String, value: String) {
        (Self.mtimeHeader, time.decimalSeconds)
    }
}
