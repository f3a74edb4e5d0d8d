import Primitives

/// A location in the cluster: a bucket, drive or shared folder, and an optional key or prefix.
package struct RemotePath: Hashable, Sendable, CustomStringConvertible {
    /// The APIs through which a path is reachable.
    package enum Home: Sendable {
        /// A bucket, reachable over S3.
        case bucket
        /// The signed-in user's drive, reachable over S3 and the files API.
        case ownDrive
        /// Another user's or a team's drive, or a folder by ID, reachable only over the files API.
        case sharedDrive
    }

    package let bucket: String
    /// The key, which is empty for the bucket itself.
    package let key: String
    /// The kind of location, as resolved by `PathResolver`.
    package var home = Home.bucket

    /// The maximum length of an S3 key, in UTF-8 bytes.
    package static let keyLimitBytes = 1024

    package init(bucket: String, key: String = "") {
        self.bucket = bucket
        self.key = key
    }

    /// Parses `BUCKET` or `BUCKET/KEY`. A shared folder uses its ID, such as `bob:1k9x`, as the
    /// bucket. Returns `nil` if the bucket name is invalid (Amazon S3, "Bucket naming rules") or
    /// the key is too long.
    package init?(_ text: String) {
        let parts = text.utf8.split(
            separator: .slash, maxSplits: 1, omittingEmptySubsequences: false)
        let bucket = parts[0]
        let key = parts.count > 1 ? parts[1] : "".utf8[...]
        let words = bucket.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        let isName = (3...63).contains(words[0].count) && words[0].allSatisfy(Self.isBucketNameByte)
        let isID = words.count == 2 && !words[1].isEmpty && words[1].allSatisfy(Self.isFileIDByte)
        guard isName, words.count == 1 || isID, key.count <= Self.keyLimitBytes else { return nil }
        self.init(bucket: String(Substring(bucket)), key: String(Substring(key)))
        if isID { self.home = .sharedDrive }
    }

    /// Compares keys bytewise, because canonically equivalent keys name different objects.
    package static func == (a: Self, b: Self) -> Bool {
        a.bucket == b.bucket && a.key.utf8.elementsEqual(b.key.utf8) && a.home == b.home
    }

    private static func isFileIDByte(_ byte: UInt8) -> Bool {
        Self.isBucketNameByte(byte) && byte != UInt8(ascii: "-") && byte != UInt8(ascii: ".")
    }

    private static func isBucketNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"),
            UInt8(ascii: "-"), UInt8(ascii: "."):
            true
        default: false
        }
    }

    /// The prefix of all keys in this folder, which is empty for the whole bucket.
    package var folderPrefix: String {
        self.key.isEmpty || self.key.utf8.last == .slash ? self.key : self.key + "/"
    }

    /// Whether the key ends in a slash.
    package var isFolder: Bool { self.key.utf8.last == .slash }

    package var isBucket: Bool { self.key.isEmpty }

    package func with(key: String) -> RemotePath {
        var path = RemotePath(bucket: self.bucket, key: key)
        path.home = self.home
        return path
    }

    package var withoutTrailingSlash: RemotePath {
        self.with(key: String(self.key.withoutTrailingSlash))
    }

    /// The path as S3 serves it, or `nil` in a shared drive. It is for what the files API can't do:
    /// copies from and to buckets, and multipart uploads of unknown size.
    var overS3: RemotePath? {
        self.home == .sharedDrive ? nil : RemotePath(bucket: self.bucket, key: self.key)
    }

    package var description: String {
        self.key.isEmpty ? self.bucket : "\(self.bucket)/\(self.key)"
    }
}

extension UInt8 {
    /// The path separator. Paths and keys are split bytewise, because Swift merges a slash and a
    /// following combining mark into one `Character`.
    static let slash = UInt8(ascii: "/")
}
