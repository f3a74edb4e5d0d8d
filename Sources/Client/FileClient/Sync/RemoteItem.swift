import APIDocuments
import Formats
import Primitives

/// Where an item is in a drive.
@Memberwise package struct RemotePlace: Equatable, Sendable {
    /// The item number of the folder that contains the item.
    package var parent: UInt64
    package var name: String
    /// The folders that a move of an atomic batch creates between `parent` and the item.
    package var newFolders: [String] = []
}

/// What a drive stores about a file besides its content.
@Memberwise package struct FileAttributes: Equatable, Sendable {
    /// The modification time, since the Unix epoch.
    package var modifiedNanoseconds: Int64
    package var isExecutable: Bool = false
    package var isOwnerOnly: Bool = false
    /// Whether the file is a symbolic link, in which case its content is the link's target.
    package var isSymbolicLink: Bool = false
}

/// The totals of everything below a folder, without the folder itself.
@Memberwise package struct FolderTotals: Equatable, Sendable {
    package var files: UInt64 = 0
    package var folders: UInt64 = 0
    package var bytes: UInt64 = 0
}

/// A file or folder in a drive.
@Memberwise package struct RemoteItem: Equatable, Sendable {
    /// A file's current version.
    @Memberwise package struct File: Equatable, Sendable {
        package var version: String
        package var sizeBytes: UInt64
        /// The API's `content_hash`, or `nil` if the server doesn't have it.
        package var contentHash: [UInt8]?
        package var attributes: FileAttributes
    }

    /// Identifies the item within its drive, across moves and new versions.
    package var number: UInt64
    package var place: RemotePlace
    /// The current version, or `nil` if the item is a folder.
    package var file: File?
    /// The number of the last change to the item or to anything below it.
    package var change: ChangeNumber
    package var updated: Timestamp
    package var updatedBy: String
    package var isOwnerOnlyFolder: Bool = false

    /// Whether the item has left the share since the snapshot that was read. Only its number,
    /// parent and size are real, and whether it is a folder.
    package var isPlaceholder: Bool { self.change == .zero }
}

extension FolderTotals {
    /// Decodes the totals in a folder's document. Returns `nil` if it has none.
    init?(_ folder: FileDocument) {
        guard let files = folder.size(.files), let folders = folder.size(.folders),
            let bytes = folder.size(.size)
        else { return nil }
        self.init(files: files, folders: folders, bytes: bytes)
    }
}

extension RemoteItem {
    /// The members of a file document that an item needs.
    static let fields =
        "id,kind,name,parent_id,size,change,updated_at,uploaded_by,version_id,content_hash,"
        + "modified_at,executable,owner_only"

    /// Decodes the API's file document. Returns `nil` if a required member is missing.
    ///
    /// The topmost folder that the user can see has the parent 0.
    init?(_ item: FileDocument) {
        guard let number = Self.number(in: item.id), let name = item[.name],
            let change = item.change, let updated = FileDocument.time(item.updated)
        else { return nil }
        self.init(
            number: number,
            place: RemotePlace(parent: Self.number(in: item[.parentID]) ?? 0, name: name),
            file: nil, change: change, updated: updated, updatedBy: item[.uploadedBy] ?? "")
        self.isOwnerOnlyFolder = item.isFolder && item.isOwnerOnly
        guard !item.isFolder else { return }
        guard let version = item.version, let size = item.size(.size),
            let modified = item[.modifiedAt].flatMap(ISOTime.nanoseconds)
        else { return nil }
        self.file = File(
            version: version, sizeBytes: size,
            contentHash: item.contentHash.flatMap { Hex.decode($0) },
            attributes: FileAttributes(
                modifiedNanoseconds: modified, isExecutable: item.isExecutable,
                isOwnerOnly: item.isOwnerOnly, isSymbolicLink: item[.kind] == "link"))
    }

    /// Returns the item number in an ID such as `ada:1k9x`.
    static func number(in id: String?) -> UInt64? {
        id?.splitBytes(separator: ":").last.flatMap { UInt64($0, radix: 36) }
    }
}

/// The target of a conditional write.
package enum Destination: Equatable, Sendable {
    /// A new file, if the name is free.
    case new(RemotePlace)
    /// A new version of a file, if its current version is `replacing`.
    case version(of: UInt64, replacing: String)
}
