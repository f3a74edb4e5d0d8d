import Formats
import Primitives

/// A file or folder in a drive, as the files API describes it.
package struct DriveFile: Equatable, Sendable {
    /// Such as `ada:1k9x`. It never changes.
    package let id: String
    /// Begins with the name of the drive, or with the id of the topmost folder that the user may
    /// see.
    package let path: String
    package let name: String
    package let isFolder: Bool
    /// Of a folder: of everything in it. 0 for a user who may only add files.
    package let sizeBytes: UInt64
    /// The number of files in a folder; 1 for a file.
    package let fileCount: Int
    /// The number of folders in a folder.
    package let folderCount: Int
    /// The user or team whose drive it is in.
    package let owner: String
    /// When it was last changed, as the edge wrote it: `2026-01-31T12:00:00.000Z`.
    package let updated: String
    /// Whether it is in the trash, or in a folder that is.
    package let isDeleted: Bool
    /// The present version of a file; nil for a folder.
    package let version: String?
    /// The SHA-256 of the SHA-256s of each 4 MiB, in hexadecimal; nil if it is unknown.
    package let contentHash: String?
    /// When a file was modified on the machine that it came from; nil for a folder.
    let modified: Timestamp?

    /// Nil if a member is missing.
    init?(_ value: JSONValue) {
        guard let id = value["id"]?.text, let path = value["path"]?.text,
            let kind = value["kind"]?.text
        else { return nil }
        self.id = id
        self.path = path
        self.name = value["name"]?.text ?? ""
        self.isFolder = kind == "folder"
        self.sizeBytes = value["size"].flatMap(Self.size) ?? 0
        self.fileCount =
            self.isFolder ? value["files"].flatMap(Self.size).map { Int(clamping: $0) } ?? 0 : 1
        self.folderCount = value["folders"].flatMap(Self.size).map { Int(clamping: $0) } ?? 0
        self.owner = value["owner"]?.text ?? ""
        self.updated = value["updated_at"]?.text ?? ""
        self.isDeleted = value["status"]?.text == "deleted"
        self.version = value["version_id"]?.text
        self.contentHash = value["content_hash"]?.text
        self.modified = Self.time(value["modified_at"]?.text)
    }

    static func time(_ text: String?) -> Timestamp? {
        text.flatMap(ISOTime.nanoseconds).map { Timestamp(milliseconds: $0 / 1_000_000) }
    }

    /// A number, or a text if a script could not hold it exactly.
    static func size(_ value: JSONValue) -> UInt64? {
        value.integer(as: UInt64.self) ?? value.text.flatMap { UInt64($0) }
    }

    /// Whether it is a folder without files and folders.
    var isEmptyFolder: Bool { self.isFolder && self.fileCount == 0 && self.folderCount == 0 }

    /// The path in the form that bucket and key have.
    package var remotePath: RemotePath {
        let words = self.path.splitBytes(separator: "/", maxSplits: 1)
        var path = RemotePath(
            bucket: words.first.map(String.init) ?? "",
            key: words.count > 1 ? String(words[1]) : "")
        if path.bucket.contains(":") { path.home = .sharedDrive }
        return path
    }
}

/// A path in a drive as a user writes it: `ada/photos/a.jpg`, or `ada:1k9x/a.jpg` from a folder's
/// id on.
package struct DrivePath: Sendable {
    private let words: [String]

    package init(_ text: String) { self.words = text.splitBytes(separator: "/").map(String.init) }

    /// Whether it is the id of a file or folder alone.
    package var isID: Bool { self.words.count == 1 && self.words[0].contains(":") }

    /// The drive that it leads into; nil for an empty path.
    package var drive: String? {
        self.words.first?.split(separator: ":", omittingEmptySubsequences: false).first.map {
            String($0)
        }
    }

    /// The path of the folder that it is in; empty for a drive.
    var parent: String { self.words.dropLast().joined(separator: "/") }

    /// The names from `folder` down to this path: none if they are the same. Nil if this path is
    /// not in it. As in drives, names that differ only in case are one name.
    package func names(below folder: DrivePath) -> [String]? {
        guard folder.words.count <= self.words.count else { return nil }
        let isBelow = zip(folder.words, self.words).allSatisfy {
            FoldedName.of($0) == FoldedName.of($1)
        }
        return isBelow ? Array(self.words[folder.words.count...]) : nil
    }
}
