import OrderedStorage
import Primitives
import Wire

/// The location of an item's row, which determines its key.
@Wire enum ItemLocation: WireMessage, Hashable {
    @Tag(1) @Limit(CatalogLimits.itemKeyBytes.upperBound) case child(of: ItemNumber, key: [UInt8])
    @Tag(2) case trash(of: ItemNumber, ItemNumber)
    /// The item is permanently deleted, but its rows haven't all been removed yet.
    @Tag(3) case purged(ItemNumber)

    /// Hashes a name as a whole. The derived function would take its bytes one by one.
    func hash(into hasher: inout Hasher) {
        switch self {
        case .child(let folder, let key):
            hasher.combine(folder)
            key.withUnsafeBytes { hasher.combine(bytes: $0) }
        case .trash(_, let number), .purged(let number): hasher.combine(number)
        }
    }
}

extension ItemLocation: KeyFormat {
    private typealias Numbered = Key3<ItemNumber, UInt8, ItemNumber>

    static func write(_ location: Self, to key: inout KeyWriter) {
        switch location {
        case .child(let folder, let name):
            Key3<ItemNumber, UInt8, TrailingBytes>.write((folder, 1, name), to: &key)
        case .trash(let folder, let number): Numbered.write((folder, 2, number), to: &key)
        case .purged(let number): Numbered.write((.none, 3, number), to: &key)
        }
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Self {
        switch try Key2<ItemNumber, UInt8>.read(from: &key) {
        case (let folder, 1): return .child(of: folder, key: key.readRest())
        case (let folder, 2): return .trash(of: folder, try ItemNumber.read(from: &key))
        case (ItemNumber.none, 3): return .purged(try ItemNumber.read(from: &key))
        case _: throw .invalid(field: "row key", offset: 0)
        }
    }
}

extension FileVersion {
    /// Returns the version's key in the history index.
    func indexKey(at key: (drive: BucketName, ItemNumber, VersionID)) -> RowKey<Void> {
        Tables.history[key.drive, self.replaced, Tables.fileVersions[key].name]
    }

    static func expire(_: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        try entry.tree(of: key.fields(in: Tables.fileVersions).0)?.allowance.deleteVersion(at: key)
    }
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
        case .deleted(let time, _):
            Lifespan(
                from: time, for: .days(self.retentionDays ?? CatalogLimits.defaultRetentionDays))
        case .purged: Lifespan(from: Timestamp(milliseconds: 0), for: .zero)
        }
    }

    static func expire(_ item: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        try entry.tree(of: key.fields(in: Tables.items).0)?.purge(item)
    }

    /// Returns the item's index keys: in its folder's change index and those by hash, or in
    /// the drive's trash and history indexes.
    func index(in drive: BucketName) -> [RowKey<Void>] {
        switch self.state {
        case .present:
            [Tables.itemChanges[drive, self.folder, (self.listedChange, self.number)]]
                + ContentIndex.keys(of: self, in: drive)
                + FingerprintIndex.keys(of: self, in: drive)
        case .deleted(let time, _):
            [
                Tables.trash[drive, time, self.number],
                Tables.history[drive, time, Tables.items[drive, self.location].name],
            ]
        case .purged: []
        }
    }
}

/// A record that an item was moved or deleted from a folder, or left the folder's trash. The change
/// feed and `RewindPlan` read it.
@Wire public struct ItemTombstone: WireMessage, Equatable {
    public let number: ItemNumber
    public let name: ItemName
    public let time: Timestamp
    public let change: VersionID
    /// The `Item.placedChange` of the place that the item left.
    let placed: VersionID
    let isFromTrash: Bool

    static func expire(_ row: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        guard let tree = try entry.tree(of: key.fields(in: Tables.tombstones).0) else { return }
        // Without the tombstone, a client with an older cursor would never learn that the item
        // left. The horizon makes it list the whole tree again.
        tree.drive.changeHorizon = max(tree.drive.changeHorizon, row.change)
        try entry.set(key, to: nil)
    }
}

extension ItemNumber {
    /// Decodes the item number from the last 8 bytes of an index key.
    init(atEndOf key: [UInt8]) {
        self.init(rawValue: key.suffix(8).reduce(0) { $0 << 8 | UInt64($1) })
    }
}
