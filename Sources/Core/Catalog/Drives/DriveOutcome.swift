import Primitives
import Wire

/// A command that writes items on behalf of a user. `WriteRules` checks each write against the
/// user's permissions.
protocol SubjectCommand: ScopedCommand {}

/// A command that changes the tree of a drive.
protocol DriveCommand: SubjectCommand where Outcome == DriveOutcome {}

extension DriveCommand {
    func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }
}

/// The outcome of a command that changes a drive.
package enum DriveOutcome: CommandOutcome {
    /// The command succeeded. Carries the item's new state.
    case itemChanged(LocatedItem)
    case driveRefused(DriveRefusal)
    /// See `PutObject.Outcome`.
    case bucketReplaced
    case chunkMarkedForDeletion(ChunkName)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .itemChanged(let item): writer.write(tag: 84) { $0.write(item) }
        case .driveRefused(let refusal): writer.write(tag: 85) { $0.write(refusal.rawValue) }
        case .bucketReplaced: writer.write(UInt8(30))
        case .chunkMarkedForDeletion(let name): writer.write(tag: 128) { $0.write(name) }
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
        case 128: self = .chunkMarkedForDeletion(try ChunkName(from: &reader))
        default: throw reader.unknownOutcome
        }
    }
}

/// An item and its path, limited to what one user may see.
package struct LocatedItem: Equatable, Sendable {
    package let item: Item
    /// The drive's owner.
    package let owner: OwnerID
    /// The user's effective role on the item.
    package let role: DriveRole
    /// The start of the path: the drive's root, or the topmost item that the user may see.
    package let top: ItemNumber
    /// The folders strictly between `top` and the item, from the top down.
    package let folders: [Folder]
    /// Whether neither the item nor any of its ancestors is deleted.
    package let isPresent: Bool
    /// Whether the path already had a file. Only the outcome of `SaveFile` sets it.
    package internal(set) var isReplacement = false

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
    /// Returns the item as an uploader may see it: under the requested name, which hides that the
    /// file was renamed to avoid a conflict. Other roles get it unchanged.
    package func maskingName(as requested: ItemName?) -> LocatedItem {
        guard self.role == .uploader, let requested else { return self }
        var item = self.item
        item.name = requested
        return LocatedItem(
            item, in: [], for: .upload(item.number, ownedBy: self.owner))
    }
}

extension LocatedItem: WireMessage {
    private static let isPresentBit: UInt8 = 1
    private static let isReplacementBit: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.write(self.owner)
        writer.write(self.role.rawValue)
        writer.write(self.top.rawValue)
        writer.writeMessages(self.folders)
        writer.write(
            (self.isPresent ? Self.isPresentBit : 0)
                | (self.isReplacement ? Self.isReplacementBit : 0))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.item = try Item(from: &reader)
        self.owner = try OwnerID(from: &reader)
        self.role = try DriveRole(from: &reader)
        self.top = ItemNumber(rawValue: try reader.read())
        self.folders = try reader.readMessages(field: "folders", limit: CatalogLimits.itemDepth)
        let at = reader.offset
        let bits = try reader.read(UInt8.self)
        guard bits <= Self.isPresentBit | Self.isReplacementBit else {
            throw .invalid(field: "item flags", offset: at)
        }
        self.isPresent = bits & Self.isPresentBit != 0
        self.isReplacement = bits & Self.isReplacementBit != 0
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

/// A condition on an item that is checked when a command is applied.
package enum ItemPrecondition: Equatable, Sendable {
    case none
    /// The item doesn't exist.
    case absent
    /// The item exists.
    case present
    /// `Item.revision` has this value.
    case revision(VersionID)
    /// `Item.change` has this value, so none of the item's descendants has changed either.
    case change(VersionID)
    /// An S3 condition on the file's content.
    case content(ObjectPrecondition)
    /// The file's current version is this one. Moves and changes of metadata don't affect it.
    case version(VersionID)
    /// The item has exactly this name in this folder, and meets another condition, which isn't
    /// `at`.
    indirect case at(ItemNumber, ItemName, and: ItemPrecondition)

    package func holds(for item: Item?) -> Bool {
        switch self {
        case .none: true
        case .absent: item == nil
        case .present: item != nil
        case .revision(let revision): item?.revision == revision
        case .change(let change): item?.change == change
        case .content(let precondition): precondition.holds(for: item?.file?.head)
        case .version(let version): item?.file?.head.version == version
        case .at(let folder, let name, let other):
            item?.folder == folder && item?.name == name && other.holds(for: item)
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
        case .version(let version): writer.write(tag: 6) { $0.write(version.rawValue) }
        case .at(let folder, let name, let other):
            writer.write(tag: 7) {
                $0.write(folder.rawValue)
                $0.write(name)
                $0.write(other)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(from: &reader, isNested: false)
    }

    private init(from reader: inout ByteReader, isNested: Bool) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 0: self = .none
        case 1: self = .absent
        case 2: self = .revision(VersionID(rawValue: try reader.read()))
        case 3: self = .content(try ObjectPrecondition(from: &reader))
        case 4: self = .present
        case 5: self = .change(VersionID(rawValue: try reader.read()))
        case 6: self = .version(VersionID(rawValue: try reader.read()))
        case 7 where !isNested:
            let folder = ItemNumber(rawValue: try reader.read())
            let name = try ItemName(from: &reader)
            self = .at(folder, name, and: try Self(from: &reader, isNested: true))
        default: throw .invalid(field: "precondition", offset: at)
        }
    }
}

/// How a command treats missing parent folders. Raw values are stored and never change.
package enum MissingFolders: UInt8, CaseIterable, Sendable {
    /// The command is refused.
    case refused = 0
    case created = 1
    /// They are created as implicit folders: see `FolderSums.isImplicit`.
    case implicit = 2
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
