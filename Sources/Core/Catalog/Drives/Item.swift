package import Primitives
internal import Wire

/// A file or folder of a drive, as its row has it.
package struct Item: Equatable, Sendable {
    package let number: ItemNumber
    /// The folder that it is in, or was deleted from.
    package internal(set) var folder: ItemNumber
    package internal(set) var name: ItemName
    package let created: Timestamp
    /// The last change of the item itself, and who made it.
    package internal(set) var updated: Timestamp
    package internal(set) var updatedBy: UserName
    /// The last change of the item itself. No two changes of a drive have the same number.
    package internal(set) var revision: VersionID
    /// The last change of the item or of anything below it.
    package private(set) var change: VersionID
    /// The change by which the folder above lists the item: `change`, or for a folder an earlier one. A folder that many
    /// writes change is seldom moved in that list.
    private(set) var listedChange: VersionID
    package internal(set) var content: Content
    package internal(set) var state = State.present
    /// When the item was last moved to where more users may see it. They don't see what it was before.
    var shared: DriveMoment?
    /// What clients have said of a folder, in a form that they agree on. Those of a file are with its bytes.
    package internal(set) var properties: [UInt8] = []

    package enum Content: Equatable, Sendable {
        case folder(FolderSums)
        case file(StoredFile)
    }

    package enum State: Equatable, Sendable {
        case present
        /// In the trash of its folder. It can be restored until its time is over.
        case deleted(at: Timestamp, by: UserName)
        /// Deleted for good, and its rows go piece by piece.
        case purged(at: Timestamp)
    }

    /// An item that was just made.
    init(
        _ number: ItemNumber, in folder: ItemNumber, _ name: ItemName, at time: Timestamp,
        by user: UserName, _ change: VersionID, _ content: Content
    ) {
        self.number = number
        self.folder = folder
        self.name = name
        self.created = time
        self.updated = time
        self.updatedBy = user
        self.revision = change
        self.change = change
        self.listedChange = change
        self.content = content
    }

    /// Notes a change of the item itself.
    mutating func note(_ change: VersionID) {
        self.revision = change
        self.change = change
        self.listedChange = change
    }

    /// Notes a change of something below the folder.
    mutating func note(below change: VersionID) {
        self.change = change
        if change.entry > self.listedChange.entry + CatalogLimits.changeDelay {
            self.listedChange = change
        }
    }

    /// The bytes of the file, or of all files below the folder.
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

    package var isFolder: Bool { self.sums != nil }
    package var isPresent: Bool { self.state == .present }

    /// How many levels of folders it needs: 0 for a file, 1 for a folder without folders.
    var height: Int { self.sums.map { $0.height + 1 } ?? 0 }
}

/// What is below a folder, without what was deleted.
package struct FolderSums: Equatable, Sendable {
    package internal(set) var bytes: UInt64 = 0
    package internal(set) var files: UInt64 = 0
    package internal(set) var folders: UInt64 = 0
    /// How many folders directly in this one have which height, from 1 on. So the folder knows its own height
    /// when one of them leaves.
    var heights: [UInt32] = []
    /// The folder was made for the path of a file and goes with the last one. Clients of S3 know no folders.
    let isForPath: Bool

    /// Levels of folders below this one.
    var height: Int { self.heights.count }
    package var isEmpty: Bool { self.files == 0 && self.folders == 0 }

    package init(isForPath: Bool = false) { self.isForPath = isForPath }

    /// A wrong sum must not stop all voters of a group at the same entry, so nothing here can overflow.
    mutating func add(_ difference: FolderDifference) {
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

/// What a change below a folder adds to its sums.
struct FolderDifference {
    var bytes: Int64 = 0
    var files: Int64 = 0
    var folders: Int64 = 0
    /// Of the direct subfolder that changed; 0: there was none.
    var heightBefore = 0
    var height = 0

    /// An item comes, or goes.
    init(of item: Item, isAdded: Bool) {
        let sign: Int64 = isAdded ? 1 : -1
        self.bytes = sign * Int64(clamping: item.bytes)
        self.files = sign * Int64(clamping: item.sums?.files ?? 1)
        self.folders = sign * (item.sums.map { Int64(clamping: $0.folders) + 1 } ?? 0)
        if isAdded { self.height = item.height } else { self.heightBefore = item.height }
    }

    /// A file gets other bytes.
    init(from before: UInt64, to bytes: UInt64) {
        self.bytes = Int64(clamping: bytes) - Int64(clamping: before)
    }

    /// Only the change is to be marked.
    init() {}
}

extension UInt64 {
    /// The sum, or the nearest number that there is.
    func adding(_ difference: Int64) -> UInt64 {
        let (sum, isOver) =
            difference < 0
            ? self.subtractingReportingOverflow(difference.magnitude)
            : self.addingReportingOverflow(difference.magnitude)
        return isOver ? (difference < 0 ? 0 : .max) : sum
    }
}

/// The bytes of a file, and what its client said of it.
package struct StoredFile: Equatable, Sendable {
    package let head: ObjectHead
    package let details: FileDetails

    package init(head: ObjectHead, details: FileDetails) {
        self.head = head
        self.details = details
    }
}

/// What a client says of a file. Nothing is decided by it.
package struct FileDetails: Equatable, Sendable {
    /// When the file was last modified on its device, in nanoseconds since 1970.
    package var modifiedNanoseconds: Int64?
    package var isExecutable = false
    /// The bytes of the file are the target of the link.
    package var isSymbolicLink = false
    /// The SHA-256 of the SHA-256s of each 4 MiB of the file, where it was written in such blocks (Dropbox,
    /// "Content hash").
    package var contentHash: [UInt8]?

    package init() {}
}

extension Item: WireMessage {
    /// Version 1 ends before the listed change and the properties: the listed change is the last one, and there are no
    /// properties.
    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        let isPlain = self.listedChange == self.change && self.properties.isEmpty
        writer.write(isPlain ? 1 : Self.formatVersion)
        writer.write(self.number.rawValue)
        writer.write(self.folder.rawValue)
        writer.writeOptional(self.number == .root ? nil : self.name) { $0.write($1) }
        writer.write(self.created)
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
        guard !isPlain else { return }
        writer.write(self.listedChange.rawValue)
        writer.writeBytes(self.properties)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.formatVersion)
        self.number = ItemNumber(rawValue: try reader.read())
        self.folder = ItemNumber(rawValue: try reader.read())
        self.name = try reader.readOptionalMessage() ?? .root
        self.created = try reader.readTimestamp()
        self.updated = try reader.readTimestamp()
        self.updatedBy = try UserName(from: &reader)
        self.revision = VersionID(rawValue: try reader.read())
        self.change = VersionID(rawValue: try reader.read())
        self.listedChange = self.change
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
        default: throw .invalid(field: "state of an item", offset: at)
        }
        self.shared = try reader.readOptionalMessage()
        guard version == Self.formatVersion else { return }
        self.listedChange = VersionID(rawValue: try reader.read())
        self.properties = Array(
            try reader.readBytes(field: "properties", limit: CatalogLimits.folderPropertyBytes))
    }
}

extension FolderSums: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bytes)
        writer.write(self.files)
        writer.write(self.folders)
        writer.writeArray(self.heights) { $0.write($1) }
        writer.write(self.isForPath)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.bytes = try reader.read()
        self.files = try reader.read()
        self.folders = try reader.read()
        self.heights = try reader.readArray(
            field: "heights", limit: CatalogLimits.itemDepth
        ) { (reader) throws(FormatError) in try reader.read() }
        self.isForPath = try reader.readBool()
    }
}

extension FileDetails: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.modifiedNanoseconds) { $0.write($1) }
        writer.write(self.isExecutable)
        writer.write(self.isSymbolicLink)
        writer.writeOptional(self.contentHash) { $0.writeBytes($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.modifiedNanoseconds = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
        self.isExecutable = try reader.readBool()
        self.isSymbolicLink = try reader.readBool()
        self.contentHash = try reader.readSHA256()
    }
}
