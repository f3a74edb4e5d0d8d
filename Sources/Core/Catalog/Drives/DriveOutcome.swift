package import Primitives
internal import Wire

/// A command that writes items for a user. `WriteRules` checks each write against the user's rights.
protocol SubjectCommand: Command {
    var subject: Subject { get }

    /// The outcome of the command if it is rolled back for this reason.
    func outcome(refusedFor reason: DriveRefusal) -> Outcome
}

/// A command that changes the tree of a drive.
protocol DriveCommand: SubjectCommand where Outcome == DriveOutcome {}

extension DriveCommand {
    func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }
}

/// What a command on a drive came to.
package enum DriveOutcome: CommandOutcome {
    /// The item as the command left it.
    case itemChanged(LocatedItem)
    case driveRefused(DriveRefusal)
    /// See `PutObject.Outcome`.
    case bucketReplaced
    case chunkCondemned(ChunkName)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .itemChanged(let item): writer.write(tag: 84) { $0.write(item) }
        case .driveRefused(let refusal): writer.write(tag: 85) { $0.write(refusal.rawValue) }
        case .bucketReplaced: writer.write(UInt8(30))
        case .chunkCondemned(let name): writer.write(tag: 128) { $0.write(name) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 84: self = .itemChanged(try LocatedItem(from: &reader))
        case 85:
            guard let refusal = DriveRefusal(rawValue: try reader.read()) else {
                throw reader.unknownOutcome
            }
            self = .driveRefused(refusal)
        case 30: self = .bucketReplaced
        case 128: self = .chunkCondemned(try ChunkName(from: &reader))
        default: throw reader.unknownOutcome
        }
    }
}

/// Why a drive doesn't change as a user wants. Raw values never change.
package enum DriveRefusal: UInt8, CaseIterable, Sendable {
    /// There is no such drive, or the user may not know that there is one.
    case noSuchDrive = 1
    /// The same of a file or folder.
    case noSuchItem = 2
    /// The path leads through a file, or a file is needed where a folder is.
    case wrongKind = 3
    case nameTaken = 4
    /// The item is not in the state that the request was made for.
    case changed = 5
    /// There would be more than `CatalogLimits.itemDepth` folders above an item.
    case tooDeep = 6
    /// A folder can't be moved into itself.
    case insideItself = 7
    case quotaExceeded = 8
    /// The drive's own folder can't be moved or deleted.
    case isRoot = 9
    /// Only what was deleted can be deleted for good.
    case notDeleted = 10
    /// The bytes came as an upload that has ended meanwhile.
    case noSuchUpload = 11
    /// The user may see the item, and not do this.
    case forbidden = 12
    /// Whoever owns a drive has every right in it already.
    case isOwner = 13
    case limitReached = 14
    /// The folder that an upload was meant for was deleted. Name another one.
    case folderGone = 16
    /// The trash and old versions fill their allowance, and too little of them may be evicted yet.
    case trashFull = 15
}

/// An item, and where it is, as far as one user may know.
package struct LocatedItem: Equatable, Sendable {
    package let item: Item
    /// Of the drive.
    package let owner: OwnerID
    /// What the user may do with the item.
    package let role: DriveRole
    /// Where the path begins: at the drive's root, or at the topmost item that the user may see.
    package let top: ItemNumber
    /// The folders between `top` and the item, from the top down.
    package let folders: [Folder]
    /// Whether neither the item nor a folder above it was deleted.
    package let isPresent: Bool

    package struct Folder: Equatable, Sendable {
        package let number: ItemNumber
        package let name: ItemName
        package let isPresent: Bool
    }

    init(_ item: Item, in folders: [Item], for access: ItemAccess) {
        self.item = item
        self.owner = access.owner
        self.role = access.role
        self.top = access.top
        self.folders = folders.drop { $0.number != access.top }.dropFirst().map {
            Folder(number: $0.number, name: $0.name, isPresent: $0.isPresent)
        }
        self.isPresent = item.isPresent && folders.allSatisfy(\.isPresent)
    }
}

extension LocatedItem {
    /// The item as an uploader may know it, who must not learn that another file has the name.
    package func hidingName(behind asked: ItemName?) -> LocatedItem {
        guard self.role == .uploader, let asked else { return self }
        var item = self.item
        item.name = asked
        return LocatedItem(
            item, in: [], for: .upload(item.number, ownedBy: self.owner))
    }
}

extension LocatedItem: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.write(self.owner)
        writer.write(self.role.rawValue)
        writer.write(self.top.rawValue)
        writer.writeMessages(self.folders)
        writer.write(self.isPresent)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.item = try Item(from: &reader)
        self.owner = try OwnerID(from: &reader)
        self.role = try DriveRole(from: &reader)
        self.top = ItemNumber(rawValue: try reader.read())
        self.folders = try reader.readMessages(field: "folders", limit: CatalogLimits.itemDepth)
        self.isPresent = try reader.readBool()
    }
}

extension LocatedItem.Folder: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.number.rawValue)
        writer.write(self.name)
        writer.write(self.isPresent)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            number: ItemNumber(rawValue: try reader.read()), name: try ItemName(from: &reader),
            isPresent: try reader.readBool())
    }
}

/// What must hold of an item when a command is applied.
package enum ItemPrecondition: Equatable, Sendable {
    case none
    /// No item has the path.
    case absent
    /// Some item has it.
    case present
    /// `Item.revision` is this.
    case revision(VersionID)
    /// `Item.change` is this, so nothing below the item has changed either.
    case change(VersionID)
    /// What clients of S3 ask of the bytes of the file.
    case content(ObjectPrecondition)

    package func holds(for item: Item?) -> Bool {
        switch self {
        case .none: true
        case .absent: item == nil
        case .present: item != nil
        case .revision(let revision): item?.revision == revision
        case .change(let change): item?.change == change
        case .content(let precondition): precondition.holds(for: item?.file?.head)
        }
    }
}

extension ItemPrecondition: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .none: writer.write(UInt8(0))
        case .absent: writer.write(UInt8(1))
        case .revision(let revision): writer.write(tag: 2) { $0.write(revision.rawValue) }
        case .content(let precondition): writer.write(tag: 3) { $0.write(precondition) }
        case .present: writer.write(UInt8(4))
        case .change(let change): writer.write(tag: 5) { $0.write(change.rawValue) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 0: self = .none
        case 1: self = .absent
        case 2: self = .revision(VersionID(rawValue: try reader.read()))
        case 3: self = .content(try ObjectPrecondition(from: &reader))
        case 4: self = .present
        case 5: self = .change(VersionID(rawValue: try reader.read()))
        default: throw .invalid(field: "precondition", offset: at)
        }
    }
}

/// What becomes of folders that a path names and that aren't there. Raw values never change.
package enum MissingFolders: UInt8, CaseIterable, Sendable {
    /// The command is refused.
    case refused = 0
    case made = 1
    /// They are made, and go with the last file in them: clients of S3 know no folders.
    case madeForPath = 2
}

extension MissingFolders {
    init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let folders = Self(rawValue: try reader.read()) else {
            throw .invalid(field: "missing folders", offset: at)
        }
        self = folders
    }
}
