import Primitives
import Wire

/// The outcome of a command that changes a drive.
@Wire public enum DriveOutcome: CommandOutcome {
    /// The command succeeded. Carries the item's new state.
    @Tag(84) case itemChanged(LocatedItem)
    @Tag(85) case driveRefused(DriveRefusal)
    /// See `PutObject.Outcome`.
    @Tag(30) case bucketReplaced
    @Tag(128) case chunkMarkedForDeletion(ChunkName)
}

/// An item and its path, limited to what one user may see.
@Wire public struct LocatedItem: WireMessage, Equatable {
    public internal(set) var item: Item
    /// The drive's owner.
    public let owner: OwnerID
    /// The user's effective role on the item.
    public let role: DriveRole
    /// The start of the path: the drive's root, or the topmost item that the user may see.
    public let top: ItemNumber
    /// The folders strictly between `top` and the item, from the top down.
    @Limit(CatalogLimits.itemDepth) public internal(set) var folders: [Folder]
    /// Whether neither the item nor any of its ancestors is deleted.
    public let isPresent: Bool
    /// Whether the path already had a file. Only a `PutFile` with conditions sets it.
    public internal(set) var isReplacement = false

    @Wire public struct Folder: WireMessage, Equatable {
        public let number: ItemNumber
        public let name: ItemName
        public let isPresent: Bool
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
    public func maskingName(as requested: ItemName?) -> LocatedItem {
        guard self.role == .uploader, let requested else { return self }
        var item = self.item
        item.name = requested
        return LocatedItem(item, in: [], for: .upload(item.number, ownedBy: self.owner))
    }
}

/// A condition on an item that is checked when a command is applied.
public enum ItemPrecondition: Equatable, Sendable {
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

    public func holds(for item: Item?) -> Bool {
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

/// Written by hand, since a derived decoder wouldn't limit how deeply `at` nests.
extension ItemPrecondition: WireMessage {
    public func encode(into writer: inout ByteWriter) {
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

    public func measure(into tally: inout WireTally) {
        tally.add(bytes: 1)
        switch self {
        case .none, .absent, .present: break
        case .revision(let id), .change(let id), .version(let id): id.measure(into: &tally)
        case .content(let precondition): precondition.measure(into: &tally)
        case .at(let folder, let name, let other):
            folder.measure(into: &tally)
            name.measure(into: &tally)
            other.measure(into: &tally)
            if case .at = other { tally.require(false) }
        }
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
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
public enum MissingFolders: UInt8, CaseIterable, WireMessage {
    /// The command is refused.
    case refused = 0
    case created = 1
    /// They are created as implicit folders: see `FolderSums.isImplicit`.
    case implicit = 2
}
