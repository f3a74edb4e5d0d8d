import HTTPSyntax
import Primitives

/// The properties of an object.
package struct ObjectFacts: Sendable {
    package let path: RemotePath
    /// Nil: the current one.
    let version: String?
    package let sizeBytes: UInt64
    /// As S3 listings write it: `2026-01-31T12:00:00Z`. If the edge's text is no date, that text.
    package let lastModified: String
    /// When the file was modified on the machine that it came from, if that is known. Otherwise when the object was
    /// stored.
    let modified: Timestamp?
    let stamp: FileStamp?
    /// Whether somebody may run the file. Only drives know it.
    let isExecutable: Bool
    package let etag: String
    package let contentType: String?
    /// Of the whole content, in hexadecimal; nil for an object in parts.
    package let sha256: String?
    /// S3's other checksums by their algorithm (`crc64nvme`), in the order of these names.
    package let checksums: [(algorithm: String, value: String)]
    /// The user's metadata (`x-amz-meta-…`) and fields that describe the content (`cache-control`),
    /// in the order of the response.
    package let headers: [(name: String, value: String)]
    /// The check for the object's bytes.
    package internal(set) var check: ContentCheck

    init?(_ path: RemotePath, version: String?, _ head: ResponseHead) {
        guard let size = head.statedLength else { return nil }
        let headers = head.headers
        self.path = path
        self.version = version
        self.sizeBytes = size
        let stored = headers.first("last-modified").flatMap(HTTPDate.parse)
        self.lastModified = stored.map(Self.text) ?? headers.text("last-modified") ?? ""
        self.modified =
            headers.first(named: Self.modifiedField)
            .map { String(decoding: $0, as: UTF8.self) }
            .flatMap(Timestamp.nanoseconds(ofDecimalSeconds:)).map {
                Timestamp(milliseconds: $0 / 1_000_000)
            } ?? stored
        self.stamp = FileStamp(sizeBytes: size, modified: self.modified, stored: stored)
        self.isExecutable = Self.isExecutable(headers)
        self.etag = headers.text("etag") ?? ""
        self.contentType = headers.text("content-type")
        self.sha256 = headers.text("x-holdfast-sha256")
        self.checksums = Self.algorithms.compactMap { algorithm in
            headers.first(named: "x-amz-checksum-\(algorithm)").map {
                (algorithm, String(decoding: $0, as: UTF8.self))
            }
        }
        self.headers = (0..<headers.count).compactMap { index in
            let name = String(decoding: headers.name(at: index), as: UTF8.self).lowercased()
            let isKept = name.hasPrefix("x-amz-meta-") || Self.descriptions.contains(name)
            return isKept ? (name, String(decoding: headers.value(at: index), as: UTF8.self)) : nil
        }
        self.check = ContentCheck(announcedBy: headers)
    }

    private static let algorithms = ["crc32", "crc32c", "crc64nvme", "sha1", "sha256"]
    private static let descriptions = [
        "cache-control", "content-disposition", "content-encoding", "content-language", "expires",
    ]

    /// As rclone has it.
    private static let modifiedField = "x-amz-meta-mtime"

    static func isExecutable(_ headers: Headers) -> Bool {
        headers.text("x-amz-meta-executable") == "true"
    }

    /// The field that gives an object the modification time of its file.
    static func field(modified time: Timestamp) -> (name: String, value: String) {
        (Self.modifiedField, time.decimalSeconds)
    }

    static func text(_ time: Timestamp) -> String {
        let calendar = CalendarTime(time)
        func two(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
        return "\(calendar.year)-\(two(calendar.month))-\(two(calendar.day))"
            + "T\(two(calendar.hour)):\(two(calendar.minute)):\(two(calendar.second))Z"
    }
}
