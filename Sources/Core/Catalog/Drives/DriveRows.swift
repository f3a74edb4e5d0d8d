internal import OrderedStorage
package import Primitives
internal import Wire

enum DriveRows: SlotRowKind {
    static let section: UInt8 = 17
    static let firstByte: CatalogKeys.Kind? = .drive
}

/// The files and folders of drives, by the folder and the key of their names. So the children of a folder
/// are one range, and renaming a folder doesn't touch what is below it.
enum ItemRows: SlotRowKind {
    static let section: UInt8 = 18
    static let firstByte: CatalogKeys.Kind? = .item
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        let item = try Item(decoding: value)
        let drive = try CatalogKeys.drive(ofRow: key)
        try self.check(key, is: CatalogKeys.item(item.place, in: drive))
        return SlotRowTraces(index: item.index(in: drive))
    }

    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try Item(decoding: value).end
    }

    static func finish(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) {
        let item: Item = try CatalogView.decode(value, of: CatalogFamilies.rows, key)
        try entry.tree(of: try DriveView.name(ofRow: key))?.purge(item)
    }
}

/// Where the row of each item is, by its number.
enum ItemPlaceRows: SlotRowKind {
    static let section: UInt8 = 19
    static let firstByte: CatalogKeys.Kind? = .itemPlace
}

/// Which items left a folder, by the number of that change.
enum TombstoneRows: SlotRowKind {
    static let section: UInt8 = 20
    static let firstByte: CatalogKeys.Kind? = .tombstone
    static let leavesTraces = true

    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try Tombstone(decoding: value).time + CatalogLimits.itemTombstoneLifetime
    }

    static func finish(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) {
        let tombstone: Tombstone = try CatalogView.decode(value, of: CatalogFamilies.rows, key)
        guard let tree = try entry.tree(of: try DriveView.name(ofRow: key)) else { return }
        tree.drive.forgotten = max(tree.drive.forgotten, tombstone.change)
        try entry.slotRows.set(Self.self, key, to: nil)
    }
}

/// The versions of files that were replaced.
enum FileVersionRows: SlotRowKind {
    static let section: UInt8 = 21
    static let firstByte: CatalogKeys.Kind? = .fileVersion
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        let row = SlotRowName(section: SlotSection(of: Self.self), key: key)
        let time = try FileVersion(decoding: value).replaced
        return SlotRowTraces(
            index: [CatalogKeys.remains(row, since: time, in: try CatalogKeys.drive(ofRow: key))])
    }

    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try FileVersion(decoding: value).replaced + CatalogLimits.remainsLifetime
    }

    static func finish(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) {
        let version: FileVersion = try CatalogView.decode(value, of: CatalogFamilies.rows, key)
        try entry.tree(of: try DriveView.name(ofRow: key))?.delete(version, key)
    }
}

/// Where an item's row is.
enum ItemPlace: Equatable, Sendable {
    case child(of: ItemNumber, key: [UInt8])
    case trash(of: ItemNumber, ItemNumber)
    /// Of what was deleted for good and still has rows.
    case purged(ItemNumber)
}

extension Item {
    var place: ItemPlace {
        switch self.state {
        case .present: .child(of: self.folder, key: self.name.key)
        case .deleted: .trash(of: self.folder, self.number)
        case .purged: .purged(self.number)
        }
    }

    /// When the item goes by itself.
    var end: Timestamp? {
        switch self.state {
        case .present: nil
        case .deleted(let time, _): time + CatalogLimits.remainsLifetime
        case .purged(let time): time
        }
    }

    /// The item in the order of changes of its folder, or in the drive's trash.
    func index(in drive: BucketName) -> [[UInt8]] {
        switch self.state {
        case .present:
            [CatalogKeys.itemChange(self.listedChange, self.number, in: self.folder, drive)]
        case .deleted(let time, _):
            [
                CatalogKeys.trash(self.number, at: time, in: drive),
                CatalogKeys.remains(
                    SlotRowName(
                        section: SlotSection(of: ItemRows.self),
                        key: CatalogKeys.item(self.place, in: drive)), since: time, in: drive),
            ]
        case .purged: []
        }
    }
}

/// An item that was in a folder once.
package struct Tombstone: Equatable, Sendable {
    package let number: ItemNumber
    package let name: ItemName
    package let time: Timestamp
    package let change: VersionID
}

extension CatalogKeys {
    static func drive(_ drive: BucketName) -> [UInt8] {
        Self.key(.drive) { $0.write(membersOf: drive) }
    }

    /// The drive of any row that belongs to one.
    static func drive(ofRow key: [UInt8]) throws(FormatError) -> BucketName {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        return try reader.readMembers()
    }

    /// What the rows of all items begin with that are in a folder, or were deleted from it.
    static func items(of folder: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.key(.item) {
            $0.write(membersOf: drive)
            $0.write(folder.rawValue)
        }
    }

    static func children(of folder: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.items(of: folder, in: drive) + [1]
    }

    static func item(_ place: ItemPlace, in drive: BucketName) -> [UInt8] {
        switch place {
        case .child(let folder, let key): self.children(of: folder, in: drive) + key
        case .trash(let folder, let number):
            self.key(.item) {
                $0.write(membersOf: drive)
                $0.write(folder.rawValue)
                $0.write(UInt8(2))
                $0.write(number.rawValue)
            }
        case .purged(let number):
            self.key(.item) {
                $0.write(membersOf: drive)
                $0.write(ItemNumber.none.rawValue)
                $0.write(UInt8(3))
                $0.write(number.rawValue)
            }
        }
    }

    static func itemPlace(_ number: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.key(.itemPlace) {
            $0.write(membersOf: drive)
            $0.write(number.rawValue)
        }
    }

    /// What the changes of a folder's children begin with.
    static func itemChanges(of folder: ItemNumber, _ drive: BucketName) -> [UInt8] {
        Self.key(.itemChange) {
            $0.write(membersOf: drive)
            $0.write(folder.rawValue)
        }
    }

    static func itemChange(
        _ change: VersionID, _ number: ItemNumber, in folder: ItemNumber, _ drive: BucketName
    ) -> [UInt8] {
        Self.key(.itemChange) {
            $0.write(membersOf: drive)
            $0.write(folder.rawValue)
            $0.write(change.rawValue)
            $0.write(number.rawValue)
        }
    }

    static func tombstones(from folder: ItemNumber, _ drive: BucketName) -> [UInt8] {
        Self.key(.tombstone) {
            $0.write(membersOf: drive)
            $0.write(folder.rawValue)
        }
    }

    static func tombstone(
        _ change: VersionID, _ number: ItemNumber, from folder: ItemNumber, _ drive: BucketName
    ) -> [UInt8] {
        Self.key(.tombstone) {
            $0.write(membersOf: drive)
            $0.write(folder.rawValue)
            $0.write(change.rawValue)
            $0.write(number.rawValue)
        }
    }

    static func fileVersions(of number: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.key(.fileVersion) {
            $0.write(membersOf: drive)
            $0.write(number.rawValue)
        }
    }

    /// Orders the versions of a file, the latest first.
    static func fileVersion(
        _ version: VersionID, of number: ItemNumber, in drive: BucketName
    ) -> [UInt8] {
        Self.key(.fileVersion) {
            $0.write(membersOf: drive)
            $0.write(number.rawValue)
            $0.writeDescending(version.rawValue)
        }
    }

    static func remains(of drive: BucketName) -> [UInt8] {
        Self.key(.remainsAge) { $0.write(membersOf: drive) }
    }

    /// Orders what was deleted and replaced in a drive, the oldest first.
    static func remains(
        _ row: SlotRowName, since time: Timestamp, in drive: BucketName
    ) -> [UInt8] {
        Self.key(.remainsAge) {
            $0.write(membersOf: drive)
            $0.write(time.milliseconds)
            $0.write(row.section.rawValue)
            $0.writeRaw(row.key)
        }
    }

    /// The row and its time in a key that `remains` made.
    static func remains(ofKey key: [UInt8]) throws(FormatError) -> (SlotRowName, since: Timestamp) {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.readMembers()
        let time = Timestamp(milliseconds: try reader.read())
        guard let section = SlotSection(rawValue: try reader.read()) else {
            throw .invalid(field: "section of a row", offset: 0)
        }
        return (SlotRowName(section: section, key: reader.readRest()), time)
    }

    static func trash(of drive: BucketName) -> [UInt8] {
        Self.key(.driveRemains) { $0.write(membersOf: drive) }
    }

    /// Orders what was deleted in a drive, the latest first.
    static func trash(_ number: ItemNumber, at time: Timestamp, in drive: BucketName) -> [UInt8] {
        Self.key(.driveRemains) {
            $0.write(membersOf: drive)
            $0.writeDescending(time.milliseconds)
            $0.write(number.rawValue)
        }
    }

    static func audit(of drive: BucketName) -> [UInt8] {
        Self.key(.audit) { $0.write(membersOf: drive) }
    }

    /// Orders the entries of a drive, the latest first.
    ///
    /// - Parameter version: of the command that writes the entry.
    /// - Parameter place: among the entries that the command writes.
    static func audit(
        at time: Timestamp, _ version: VersionID, place: UInt16 = 0, in drive: BucketName
    ) -> [UInt8] {
        Self.key(.audit) {
            $0.write(membersOf: drive)
            $0.writeDescending(time.milliseconds)
            $0.writeDescending(version.rawValue)
            $0.write(place)
        }
    }

    static func fileUpload(_ name: UploadName) -> [UInt8] {
        Self.key(.fileUpload) {
            $0.write(membersOf: name.bucket)
            $0.write(name.id.rawValue)
        }
    }
}

extension ItemNumber {
    /// The number that a key of an index ends with.
    init(atEndOf key: [UInt8]) {
        self.init(rawValue: key.suffix(8).reduce(0) { $0 << 8 | UInt64($1) })
    }
}

extension ItemPlace: WireMessage {
    func encode(into writer: inout ByteWriter) {
        switch self {
        case .child(let folder, let key):
            writer.write(tag: 1) {
                $0.write(folder.rawValue)
                $0.writeBytes(key)
            }
        case .trash(let folder, let number):
            writer.write(tag: 2) {
                $0.write(folder.rawValue)
                $0.write(number.rawValue)
            }
        case .purged(let number): writer.write(tag: 3) { $0.write(number.rawValue) }
        }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            let folder = ItemNumber(rawValue: try reader.read())
            self = .child(
                of: folder,
                key: Array(
                    try reader.readBytes(
                        field: "key of a name", limit: CatalogLimits.itemKeyBytes.upperBound)))
        case 2:
            let folder = ItemNumber(rawValue: try reader.read())
            self = .trash(of: folder, ItemNumber(rawValue: try reader.read()))
        case 3: self = .purged(ItemNumber(rawValue: try reader.read()))
        default: throw .invalid(field: "place of an item", offset: at)
        }
    }
}

extension Tombstone: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.number.rawValue)
        writer.write(self.name)
        writer.write(self.time)
        writer.write(self.change.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(
            number: ItemNumber(rawValue: try reader.read()), name: try ItemName(from: &reader),
            time: try reader.readTimestamp(), change: VersionID(rawValue: try reader.read()))
    }
}
