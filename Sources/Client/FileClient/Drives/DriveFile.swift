import Formats
import Primitives

/// A file or folder in a drive, as the files API describes it.
package struct DriveFile: Equatable, Sendable {
    /// The permanent ID, such as `ada:1k9x`.
    package let id: String
    /// The path, starting with the drive's name or the ID of the topmost folder visible to the
    /// user.
    package let path: String
    package let name: String
    package let isFolder: Bool
    /// The size, including all contents for a folder. It is 0 for a user who can only upload.
    package let sizeBytes: UInt64
    /// The number of files in a folder, or 1 for a file.
    package let fileCount: Int
    /// The number of folders in a folder.
    package let folderCount: Int
    /// The user or team that owns the drive.
    package let owner: String
    /// The time of the last change, as formatted by the edge: `2026-01-31T12:00:00.000Z`.
    package let updated: String
    /// When the current version was stored, in the same format, or `nil` for a folder.
    let uploaded: String?
    /// Whether the item or one of its ancestors is in the trash.
    package let isDeleted: Bool
    /// A file's current version, or `nil` for a folder.
    package let version: String?
    /// The hexadecimal SHA-256 of the SHA-256s of all 4 MiB blocks, or `nil` if unknown.
    package let contentHash: String?
    /// The modification time on the machine that uploaded the file, or `nil` for a folder.
    let modified: Timestamp?
    let isExecutable: Bool

    /// Returns `nil` if a required member is missing.
    init?(_ value: JSONValue) {
        guard let id = value["id"]?.text, let path = value["path"]?.text,
            let kind = value["kind"]?.text
        else { return nil }
        self.id = id
        self.path = path
        self.name = value["name"]?.text ?? ""
        self.isFolder = kind == "folder"
        self.sizeBytes = value["size"].flatMap(Self.size) ?? 0
        self.fileCount = self.isFolder ? Self.count(value["files"]) : 1
        self.folderCount = Self.count(value["folders"])
        self.owner = value["owner"]?.text ?? ""
        self.uploaded = value["uploaded_at"]?.text
        self.updated = value["updated_at"]?.text ?? ""
        self.isDeleted = value["status"]?.text == "deleted"
        self.version = value["version_id"]?.text
        self.contentHash = value["content_hash"]?.text
        self.modified = Self.time(value["modified_at"]?.text)
        self.isExecutable = value["executable"] == .bool(true)
    }

    static func time(_ text: String?) -> Timestamp? {
        text.flatMap(ISOTime.nanoseconds).map { Timestamp(milliseconds: $0 / 1_000_000) }
    }

    /// Decodes a size, which is sent as a string if JavaScript can't represent it exactly.
    static func size(_ value: JSONValue) -> UInt64? {
        value.integer(as: UInt64.self) ?? value.text.flatMap { UInt64($0) }
    }

    /// Decodes a number of items, limited so that adding such numbers cannot overflow.
    private static func count(_ value: JSONValue?) -> Int {
        Int(UInt32(clamping: value.flatMap(Self.size) ?? 0))
    }

    var isEmptyFolder: Bool { self.isFolder && self.fileCount == 0 && self.folderCount == 0 }

    /// The path as a bucket and a key.
    package var remotePath: RemotePath {
        let words = self.path.splitBytes(separator: "/", maxSplits: 1)
        var path = RemotePath(
            bucket: words.first.map(String.init) ?? "",
            key: words.count > 1 ? String(words[1]) : "")
        if path.bucket.contains(":") { path.home = .sharedDrive }
        return path
    }
}

/// A path in a drive as typed by a user: `ada/photos/a.jpg`, or `ada:1k9x/a.jpg` relative to a
/// folder ID.
package struct DrivePath: Sendable {
    private let words: [String]

    package init(_ text: String) { self.words = text.splitBytes(separator: "/").map(String.init) }

    /// Whether the path is just an item ID.
    package var isID: Bool { self.words.count == 1 && self.words[0].contains(":") }

    /// The drive's name, or `nil` for an empty path.
    package var drive: String? {
        self.words.first?.split(separator: ":", omittingEmptySubsequences: false).first.map {
            String($0)
        }
    }

    /// The parent folder's path, which is empty for a drive.
    var parent: String { self.words.dropLast().joined(separator: "/") }

    /// Returns this path's components relative to `folder`, or `nil` if it is not at or below it.
    /// Like drives, the comparison ignores case.
    package func names(below folder: DrivePath) -> [String]? {
        guard folder.words.count <= self.words.count else { return nil }
        let isBelow = zip(folder.words, self.words).allSatisfy {
            FoldedName.of($0) == FoldedName.of($1)
        }
        return isBelow ? Array(self.words[folder.words.count...]) : nil
    }
}
