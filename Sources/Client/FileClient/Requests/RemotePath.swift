import Primitives

/// A bucket with a key, a prefix of keys, or neither. Or a drive, or a folder that is shared, with a path in it.
package struct RemotePath: Hashable, Sendable, CustomStringConvertible {
    /// How edges reach a path.
    package enum Home: Sendable {
        /// Over S3.
        case bucket
        /// Over S3 and the files API. It belongs to the user who is signed in.
        case ownDrive
        /// Only over the files API: the drive of another user or a team, or a folder by its id.
        case sharedDrive
    }

    package let bucket: String
    /// Empty for the bucket itself.
    package let key: String
    /// `FileClient.located` finds it out.
    package var home = Home.bucket

    /// S3's limit for a key, in bytes of UTF-8.
    package static let keyLimitBytes = 1024

    package init(bucket: String, key: String = "") {
        self.bucket = bucket
        self.key = key
    }

    /// Reads `BUCKET` or `BUCKET/KEY`. Nil if the bucket's name is not valid (Amazon S3, "Bucket
    /// naming rules") or the key is too long. A folder that is shared has its id in place of a name: `bob:1k9x`.
    package init?(_ text: String) {
        let parts = text.utf8.split(
            separator: .slash, maxSplits: 1, omittingEmptySubsequences: false)
        let bucket = parts[0]
        let key = parts.count > 1 ? parts[1] : "".utf8[...]
        let words = bucket.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        let isName = (3...63).contains(words[0].count) && words[0].allSatisfy(Self.mayNameBucket)
        let isID = words.count == 2 && !words[1].isEmpty && words[1].allSatisfy(Self.mayNumberFile)
        guard isName, words.count == 1 || isID, key.count <= Self.keyLimitBytes else { return nil }
        self.init(bucket: String(Substring(bucket)), key: String(Substring(key)))
        if isID { self.home = .sharedDrive }
    }

    /// Compares keys by their bytes. In a bucket, two Unicode spellings of a key name two objects.
    package static func == (a: Self, b: Self) -> Bool {
        a.bucket == b.bucket && a.key.utf8.elementsEqual(b.key.utf8) && a.home == b.home
    }

    private static func mayNumberFile(_ byte: UInt8) -> Bool {
        Self.mayNameBucket(byte) && byte != UInt8(ascii: "-") && byte != UInt8(ascii: ".")
    }

    private static func mayNameBucket(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"),
            UInt8(ascii: "-"), UInt8(ascii: "."):
            true
        default: false
        }
    }

    /// The prefix of all keys in this folder; empty for the whole bucket.
    package var folderPrefix: String {
        self.key.isEmpty || self.key.utf8.last == .slash ? self.key : self.key + "/"
    }

    /// Whether the key names a folder and cannot name an object in it.
    package var isFolder: Bool { self.key.utf8.last == .slash }

    package var isBucket: Bool { self.key.isEmpty }

    package func with(key: String) -> RemotePath {
        var path = RemotePath(bucket: self.bucket, key: key)
        path.home = self.home
        return path
    }

    package var description: String {
        self.key.isEmpty ? self.bucket : "\(self.bucket)/\(self.key)"
    }
}

extension UInt8 {
    /// Paths and keys are split by bytes: in Swift, a slash with an accent is another character,
    /// but to the file system it is still a slash.
    static let slash = UInt8(ascii: "/")
}
