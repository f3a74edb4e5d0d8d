import Primitives
import Wire

/// A file or folder in a drive.
package struct Item: Equatable, Sendable {
    package let number: ItemNumber
    /// The parent folder, or the folder that the item was deleted from.
    package internal(set) var folder: ItemNumber
    package internal(set) var name: ItemName
    package internal(set) var created: Timestamp
    /// When the item itself last changed.
    package internal(set) var updated: Timestamp
    package internal(set) var updatedBy: UserName
    /// The change number of the last change to the item itself. Change numbers are unique within a
    /// drive.
    package internal(set) var revision: VersionID
    /// The change number of the last change to the item or any descendant.
    package private(set) var change: VersionID
    /// The item's position in its parent's change index. It equals `change`, except that it may lag
    /// for a folder, so that a busy folder is rarely reindexed.
    private(set) var listedChange: VersionID
    package internal(set) var content: Content
    package internal(set) var state = State.present
    /// When the item was last moved into a location that more users can see. Its earlier history is
    /// hidden from them.
    var shared: DriveMoment?
    /// When the item was last moved, renamed or restored, or `nil` if it never was.
    var moved: Timestamp?
    /// The change numbers at `created` and `placed`. They order history; times can go back.
    let createdChange: VersionID
    var placedChange: VersionID
    /// A folder's client-defined properties, opaque to the catalog. A file's properties are stored
    /// in its attributes.
    package internal(set) var properties: [UInt8] = []

    /// The data specific to a folder or a file.
    package enum Content: Equatable, Sendable {
        case folder(FolderSums)
        case file(StoredFile)
    }

    /// Whether the item is live, in the trash, or permanently deleted.
    package enum State: Equatable, Sendable {
        case present
        /// In the trash. The item can be restored until it expires.
        case deleted(at: Timestamp, by: UserName)
        /// Permanently deleted. The item's rows are removed incrementally.
        case purged(at: Timestamp)
    }

    /// Creates a new item.
    init(
        _ number: ItemNumber, in folder: ItemNumber, _ name: ItemName, at time: Timestamp,
        by user: UserName, _ change: VersionID, _ content: Content
    ) {
        self.number = number
        self.folder = folder
        self.name = name
        self.created = time
        (self.createdChange, self.placedChange) = (change, change)
        self.updated = time
        self.updatedBy = user
        self.revision = change
        self.change = change
        self.listedChange = change
        self.content = content
    }

    /// Records a change to the item itself.
    mutating func recordChange(_ change: VersionID) {
        self.revision = change
        self.change = change
        self.listedChange = change
    }

    /// Records a change to a descendant.
    mutating func recordChange(below change: VersionID) {
        self.change = change
        if change.entry > self.listedChange.entry + CatalogLimits.changeDelay {
            self.listedChange = change
        }
    }

    /// The size of the file, or the total size of all files below the folder.
    package var bytes: UInt64 {
        switch self.content {
        case .folder(let sums): sums.bytes
        case .file(let file): file.head.size
        }
    }

    package var file: StoredFile? {
        if case .file(let file) = self.content { file } else { nil }
    }

    package var sums: FolderSums? {
        if case .folder(let sums) = self.content { sums } else { nil }
    }

    /// The modification time reported by the client, or else the time when the item was stored.
    package var modified: Timestamp {
        guard let file = self.file else { return self.updated }
        guard let nanoseconds = file.details.modifiedNanoseconds else { return file.head.modified }
        return Timestamp(milliseconds: nanoseconds / 1_000_000)
    }

    /// Who saved the file's content, or who last changed the folder.
    package var author: UserName { self.file?.details.author ?? self.updatedBy }

    package var isFolder: Bool { self.sums != nil }
    package var isPresent: Bool { self.state == .present }

    /// When the item got its current folder, name and state.
    var placed: Timestamp {
        if case .deleted(let time, _) = self.state { time } else { self.moved ?? self.created }
    }

    /// The number of folder levels that the item occupies: 0 for a file, 1 for a folder without
    /// subfolders.
    var height: Int { self.sums.map { $0.height + 1 } ?? 0 }
}

/// The totals of a folder's descendants, excluding deleted ones.
package struct FolderSums: Equatable, Sendable {
    package internal(set) var bytes: UInt64 = 0
    package internal(set) var files: UInt64 = 0
    package internal(set) var folders: UInt64 = 0
    /// A histogram of the heights of direct subfolders, starting at height 1. It gives the folder's
    /// new height when a subfolder is removed.
    var heights: [UInt32] = []
    /// Whether the folder was created only because an S3 key contained its name. S3 has no folders,
    /// so it is deleted along with its last file.
    let isImplicit: Bool

    /// The number of folder levels below this one.
    var height: Int { self.heights.count }
    package var isEmpty: Bool { self.files == 0 && self.folders == 0 }

    package init(isImplicit: Bool = false) { self.isImplicit = isImplicit }

    /// Applies a delta without trapping on overflow: a wrong sum must not crash all voters of a
    /// group at the same entry.
    mutating func add(_ difference: FolderDelta) {
        self.bytes = self.bytes.adding(difference.bytes)
        self.files = self.files.adding(difference.files)
        self.folders = self.folders.adding(difference.folders)
        guard difference.heightBefore != difference.height else { return }
        self.count(height: difference.heightBefore, isAdded: false)
        self.count(height: difference.height, isAdded: true)
    }

    private mutating func count(height: Int, isAdded: Bool) {
        guard height > 0 else { return }
        while self.heights.count < height { self.heights.append(0) }
        let count = self.heights[height - 1]
        self.heights[height - 1] = isAdded ? count &+ 1 : count - min(count, 1)
        while self.heights.last == 0 { self.heights.removeLast() }
    }
}

/// The effect of a change on the sums of its ancestors.
struct FolderDelta {
    var bytes: Int64 = 0
    var files: Int64 = 0
    var folders: Int64 = 0
    /// The previous height of the direct subfolder that changed, or 0 if there was none.
    var heightBefore = 0
    var height = 0

    /// Creates the delta for adding or removing an item.
    init(of item: Item, isAdded: Bool) {
        let sign: Int64 = isAdded ? 1 : -1
        self.bytes = sign * Int64(clamping: item.bytes)
        self.files = sign * Int64(clamping: item.sums?.files ?? 1)
        self.folders = sign * (item.sums.map { Int64(clamping: $0.folders) + 1 } ?? 0)
        if isAdded { self.height = item.height } else { self.heightBefore = item.height }
    }

    /// Creates the delta for a change in a file's size.
    init(from before: UInt64, to bytes: UInt64) {
        self.bytes = Int64(clamping: bytes) - Int64(clamping: before)
    }

    /// Creates an empty delta, which only advances the change numbers.
    init() {}
}

extension UInt64 {
    /// Returns the sum, clamped to the range of `UInt64`.
    func adding(_ difference: Int64) -> UInt64 {
        let (sum, isOver) =
            difference < 0
            ? self.subtractingReportingOverflow(difference.magnitude)
            : self.addingReportingOverflow(difference.magnitude)
        return isOver ? (difference < 0 ? 0 : .max) : sum
    }
}

/// A file's content and its client-supplied metadata.
package struct StoredFile: Equatable, Sendable {
    package let head: ObjectHead
    package internal(set) var details: FileDetails

    package init(head: ObjectHead, details: FileDetails) {
        self.head = head
        self.details = details
    }
}

/// Client-supplied metadata of a file. The catalog stores it without interpreting it.
package struct FileDetails: Equatable, Sendable {
    /// The file's modification time on the client, in nanoseconds since 1970.
    package var modifiedNanoseconds: Int64?
    package var isExecutable = false
    /// Whether the file is a symbolic link. Its content is then the link's target.
    package var isSymbolicLink = false
    /// The SHA-256 of the SHA-256s of each 4 MiB block (Dropbox, "Content hash"), as an edge
    /// computed it. It is `nil` if that would have meant reading a large file back.
    package var contentHash: [UInt8]?
    /// The unverified name of whoever sent the file through a file request, or `nil` if a user
    /// stored it. At most `maxSenderBytes`.
    package var sender: String?
    /// Who saved the content. No client supplies it: the drive fills it in, unless the content was
    /// moved or restored and already has an author.
    package var author: UserName?

    package static let maxSenderBytes = 100

    package init() {}
}

extension Item: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.number.rawValue)
        writer.write(self.folder.rawValue)
        writer.writeOptional(self.number == .root ? nil : self.name) { $0.write($1) }
        writer.write(self.created)
        writer.write(self.createdChange.rawValue)
        writer.write(self.placedChange.rawValue)
        writer.write(self.updated)
        writer.write(self.updatedBy)
        writer.write(self.revision.rawValue)
        writer.write(self.change.rawValue)
        switch self.content {
        case .folder(let sums): writer.write(tag: 1) { $0.write(sums) }
        case .file(let file):
            writer.write(tag: 2) {
                $0.write(file.head)
                $0.write(file.details)
            }
        }
        switch self.state {
        case .present: writer.write(UInt8(0))
        case .deleted(let time, let user):
            writer.write(tag: 1) {
                $0.write(time)
                $0.write(user)
            }
        case .purged(let time): writer.write(tag: 2) { $0.write(time) }
        }
        writer.writeOptionalMessage(self.shared)
        writer.write(self.listedChange.rawValue)
        writer.writeBytes(self.properties)
        writer.writeOptional(self.moved) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.number = ItemNumber(rawValue: try reader.read())
        self.folder = ItemNumber(rawValue: try reader.read())
        let name: ItemName? = try reader.readOptionalMessage()
        guard name != nil || self.number == .root else {
            throw .invalid(field: "item name", offset: reader.offset - 1)
        }
        self.name = name ?? .root
        self.created = try reader.readTimestamp()
        self.createdChange = VersionID(rawValue: try reader.read())
        self.placedChange = VersionID(rawValue: try reader.read())
        self.updated = try reader.readTimestamp()
        self.updatedBy = try UserName(from: &reader)
        self.revision = VersionID(rawValue: try reader.read())
        self.change = VersionID(rawValue: try reader.read())
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self.content = .folder(try FolderSums(from: &reader))
        case 2:
            let head = try ObjectHead(from: &reader)
            self.content = .file(
                StoredFile(head: head, details: try FileDetails(from: &reader)))
        default: throw .invalid(field: "item", offset: at)
        }
        switch try reader.read(UInt8.self) {
        case 0: self.state = .present
        case 1:
            self.state = .deleted(
                at: try reader.readTimestamp(), by: try UserName(from: &reader))
        case 2: self.state = .purged(at: try reader.readTimestamp())
        default: throw .invalid(field: "item state", offset: at)
        }
        self.shared = try reader.readOptionalMessage()
        self.listedChange = VersionID(rawValue: try reader.read())
        self.properties = Array(
            try reader.readBytes(field: "properties", limit: CatalogLimits.folderPropertyBytes))
        if try reader.readBool() { self.moved = try reader.readTimestamp() }
    }
}

extension FolderSums: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bytes)
        writer.write(self.files)
        writer.write(self.folders)
        writer.writeArray(self.heights) { $0.write($1) }
        writer.write(self.isImplicit)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.bytes = try reader.read()
        self.files = try reader.read()
        self.folders = try reader.read()
        self.heights = try reader.readArray(
            field: "heights", limit: CatalogLimits.itemDepth
        ) { (reader) throws(FormatError) in try reader.read() }
        self.isImplicit = try reader.readBool()
    }
}

extension FileDetails: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.modifiedNanoseconds) { $0.write($1) }
        writer.write(self.isExecutable)
        writer.write(self.isSymbolicLink)
        writer.writeOptional(self.contentHash) { $0.writeBytes($1) }
        writer.writeOptional(self.sender) { $0.writeString($1) }
        writer.writeOptionalMessage(self.author)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.modifiedNanoseconds = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
        self.isExecutable = try reader.readBool()
        self.isSymbolicLink = try reader.readBool()
        self.contentHash = try reader.readSHA256()
        self.sender = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readString(field: "sender", limit: Self.maxSenderBytes)
        }
        self.author = try reader.readOptionalMessage()
    }
}
