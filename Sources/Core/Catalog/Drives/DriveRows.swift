import OrderedStorage
import Primitives
import Wire

enum DriveRows: SlotRowKind {
    static let section: UInt8 = 17
    static let firstByte: CatalogKeys.Kind? = .drive
}

/// The files and folders of drives, keyed by parent and `ItemName.key`. A folder's children form
/// one key range, and renaming a folder doesn't touch its descendants.
enum ItemRows: SlotRowKind {
    static let section: UInt8 = 18
    static let firstByte: CatalogKeys.Kind? = .item
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let item = try Item(decoding: value)
        let drive = try CatalogKeys.drive(ofRow: key)
        try self.check(key, is: CatalogKeys.item(item.location, in: drive))
        return IndexEntries(keys: item.index(in: drive))
    }

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        try Item(decoding: value).expires
    }

    static func expire(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) {
        let item: Item = try CatalogView.decode(value, of: CatalogFamilies.rows, key)
        try entry.tree(of: try DriveView.name(ofRow: key))?.purge(item)
    }
}

/// The location of each item's row, by item number.
enum ItemLocationRows: SlotRowKind {
    static let section: UInt8 = 19
    static let firstByte: CatalogKeys.Kind? = .itemLocation
}

/// The items that were removed from each folder, by change number.
enum ItemTombstoneRows: SlotRowKind {
    static let section: UInt8 = 20
    static let firstByte: CatalogKeys.Kind? = .itemTombstone
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        Lifespan(
            from: try ItemTombstone(decoding: value).time, for: CatalogLimits.itemTombstoneLifetime)
    }

    static func expire(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) {
        let tombstone: ItemTombstone = try CatalogView.decode(value, of: CatalogFamilies.rows, key)
        guard let tree = try entry.tree(of: try DriveView.name(ofRow: key)) else { return }
        tree.drive.changeHorizon = max(tree.drive.changeHorizon, tombstone.change)
        try entry.slotRows.set(Self.self, key, to: nil)
    }
}

/// The old versions of files.
enum FileVersionRows: SlotRowKind {
    static let section: UInt8 = 21
    static let firstByte: CatalogKeys.Kind? = .fileVersion
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let row = SlotRowName(section: SlotSection(of: Self.self), key: key)
        let time = try FileVersion(decoding: value).replaced
        return IndexEntries(
            keys: [CatalogKeys.history(row, since: time, in: try CatalogKeys.drive(ofRow: key))])
    }

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        Lifespan(
            from: try FileVersion(decoding: value).replaced, for: CatalogLimits.historyLifetime)
    }

    static func expire(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) {
        try entry.tree(of: try DriveView.name(ofRow: key))?.allowance.deleteVersion(at: key)
    }
}

/// The location of an item's row, which determines its key.
@Wire enum ItemLocation: WireMessage, Hashable {
    @Tag(1) @Limit(CatalogLimits.itemKeyBytes.upperBound) case child(of: ItemNumber, key: [UInt8])
    @Tag(2) case trash(of: ItemNumber, ItemNumber)
    /// The item is permanently deleted, but its rows haven't all been removed yet.
    @Tag(3) case purged(ItemNumber)
}

extension Item {
    var location: ItemLocation {
        switch self.state {
        case .present: .child(of: self.folder, key: self.name.key)
        case .deleted: .trash(of: self.folder, self.number)
        case .purged: .purged(self.number)
        }
    }

    /// When the item's rows are due for removal, or `nil` if it isn't deleted.
    var expires: Lifespan? {
        switch self.state {
        case .present: nil
        case .deleted(let time, _): Lifespan(from: time, for: CatalogLimits.historyLifetime)
        case .purged: Lifespan(from: Timestamp(milliseconds: 0), for: .zero)
        }
    }

    /// Returns the item's index keys: in its folder's change index and the `ContentIndex`, or in
    /// the drive's trash and history indexes.
    func index(in drive: BucketName) -> [[UInt8]] {
        switch self.state {
        case .present:
            [CatalogKeys.itemChange(self.listedChange, self.number, in: self.folder, drive)]
                + ContentIndex.keys(of: self, in: drive)
        case .deleted(let time, _):
            [
                CatalogKeys.trash(self.number, at: time, in: drive),
                CatalogKeys.history(
                    SlotRowName(
                        section: SlotSection(of: ItemRows.self),
                        key: CatalogKeys.item(self.location, in: drive)), since: time, in: drive),
            ]
        case .purged: []
        }
    }
}

/// A record that an item was moved or deleted from a folder, or left the folder's trash. The change
/// feed and `RewindPlan` read it.
@Wire package struct ItemTombstone: WireMessage, Equatable {
    package let number: ItemNumber
    package let name: ItemName
    package let time: Timestamp
    package let change: VersionID
    /// The `Item.placedChange` of the place that the item left.
    let placed: VersionID
    let isFromTrash: Bool
}

extension CatalogKeys {
    static func drive(_ drive: BucketName) -> [UInt8] {
        Self.key(.drive) { $0.write(bucketPrefix: drive) }
    }

    /// Decodes the drive's name from the key of any of its rows.
    package static func drive(ofRow key: [UInt8]) throws(FormatError) -> BucketName {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        return try reader.readBucketPrefix()
    }

    /// Returns the key prefix of a folder's children, including those in the trash.
    static func items(of folder: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.key(.item) {
            $0.write(bucketPrefix: drive)
            $0.write(folder.rawValue)
        }
    }

    static func children(of folder: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.items(of: folder, in: drive) + [1]
    }

    static func item(_ location: ItemLocation, in drive: BucketName) -> [UInt8] {
        switch location {
        case .child(let folder, let key): self.children(of: folder, in: drive) + key
        case .trash(let folder, let number):
            self.key(.item) {
                $0.write(bucketPrefix: drive)
                $0.write(folder.rawValue)
                $0.write(UInt8(2))
                $0.write(number.rawValue)
            }
        case .purged(let number):
            self.key(.item) {
                $0.write(bucketPrefix: drive)
                $0.write(ItemNumber.none.rawValue)
                $0.write(UInt8(3))
                $0.write(number.rawValue)
            }
        }
    }

    static func itemLocation(_ number: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.key(.itemLocation) {
            $0.write(bucketPrefix: drive)
            $0.write(number.rawValue)
        }
    }

    /// Returns the key prefix of a folder's change index.
    static func itemChanges(of folder: ItemNumber, _ drive: BucketName) -> [UInt8] {
        Self.key(.itemChange) {
            $0.write(bucketPrefix: drive)
            $0.write(folder.rawValue)
        }
    }

    static func itemChange(
        _ change: VersionID, _ number: ItemNumber, in folder: ItemNumber, _ drive: BucketName
    ) -> [UInt8] {
        Self.key(.itemChange) {
            $0.write(bucketPrefix: drive)
            $0.write(folder.rawValue)
            $0.write(change.rawValue)
            $0.write(number.rawValue)
        }
    }

    static func itemTombstones(from folder: ItemNumber, _ drive: BucketName) -> [UInt8] {
        Self.key(.itemTombstone) {
            $0.write(bucketPrefix: drive)
            $0.write(folder.rawValue)
        }
    }

    static func itemTombstone(
        _ change: VersionID, _ number: ItemNumber, from folder: ItemNumber, _ drive: BucketName
    ) -> [UInt8] {
        Self.key(.itemTombstone) {
            $0.write(bucketPrefix: drive)
            $0.write(folder.rawValue)
            $0.write(change.rawValue)
            $0.write(number.rawValue)
        }
    }

    static func fileVersions(of number: ItemNumber, in drive: BucketName) -> [UInt8] {
        Self.key(.fileVersion) {
            $0.write(bucketPrefix: drive)
            $0.write(number.rawValue)
        }
    }

    /// Returns the key of an old version. A file's versions sort newest first.
    static func fileVersion(
        _ version: VersionID, of number: ItemNumber, in drive: BucketName
    ) -> [UInt8] {
        Self.key(.fileVersion) {
            $0.write(bucketPrefix: drive)
            $0.write(number.rawValue)
            $0.writeDescending(version.rawValue)
        }
    }

    /// Returns the keys of the versions of the same file that are older than the one at `key`.
    static func fileVersions(after key: [UInt8]) -> KeyRange {
        KeyRange(start: key + [0], end: KeyRange(prefix: Array(key.dropLast(16))).end)
    }

    static func history(of drive: BucketName) -> [UInt8] {
        Self.key(.historyByAge) { $0.write(bucketPrefix: drive) }
    }

    /// Returns a key in the history index, which lists a drive's trash and old versions, oldest
    /// first.
    static func history(
        _ row: SlotRowName, since time: Timestamp, in drive: BucketName
    ) -> [UInt8] {
        Self.key(.historyByAge) {
            $0.write(bucketPrefix: drive)
            $0.write(time.milliseconds)
            $0.write(row.section.rawValue)
            $0.writeRaw(row.key)
        }
    }

    /// Decodes the row name and the time from a key in the history index.
    package static func history(ofKey key: [UInt8]) throws(FormatError) -> (
        SlotRowName, since: Timestamp
    ) {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.readBucketPrefix()
        let time = Timestamp(milliseconds: try reader.read())
        guard let section = SlotSection(rawValue: try reader.read()) else {
            throw .invalid(field: "row section", offset: 0)
        }
        return (SlotRowName(section: section, key: reader.readRest()), time)
    }

    static func trash(of drive: BucketName) -> [UInt8] {
        Self.key(.trashByAge) { $0.write(bucketPrefix: drive) }
    }

    /// Returns a key in the trash index, which lists a drive's deleted items, newest first.
    static func trash(_ number: ItemNumber, at time: Timestamp, in drive: BucketName) -> [UInt8] {
        Self.key(.trashByAge) {
            $0.write(bucketPrefix: drive)
            $0.writeDescending(time.milliseconds)
            $0.write(number.rawValue)
        }
    }

    static func audit(of drive: BucketName) -> [UInt8] {
        Self.key(.audit) { $0.write(bucketPrefix: drive) }
    }

    /// Returns the key of an audit entry. A drive's entries sort newest first.
    ///
    /// - Parameters:
    ///   - version: The version of the command that writes the entry.
    ///   - ordinal: Distinguishes the entries that one command writes.
    static func audit(
        at time: Timestamp, _ version: VersionID, ordinal: UInt16 = 0, in drive: BucketName
    ) -> [UInt8] {
        Self.key(.audit) {
            $0.write(bucketPrefix: drive)
            $0.writeDescending(time.milliseconds)
            $0.writeDescending(version.position)
            $0.write(ordinal)
        }
    }

    static func fileUpload(_ name: UploadName) -> [UInt8] {
        Self.key(.fileUpload) {
            $0.write(bucketPrefix: name.bucket)
            $0.write(name.id.rawValue)
        }
    }
}

extension ItemNumber {
    /// Decodes the item number from the last 8 bytes of an index key.
    init(atEndOf key: [UInt8]) {
        self.init(rawValue: key.suffix(8).reduce(0) { $0 << 8 | UInt64($1) })
    }
}
