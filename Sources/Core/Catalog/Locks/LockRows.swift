import OrderedStorage
import Primitives
import Wire

/// The locks of each locked item, keyed by the item numbers on its path.
///
/// Moving or deleting an item releases the locks on it and below it (RFC 4918 §7.6), so a key never
/// changes, and the locks of a subtree are one key range.
enum LockRows: SlotRowKind {
    static let section: UInt8 = 40
    static let firstByte: CatalogKeys.Kind? = .itemLocks
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        let locks = try ItemLocks(decoding: value).locks
        return locks.min { $0.expires < $1.expires }?.lifespan.stamped(locks.map(\.refreshed).max())
    }

    static func expire(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) {
        guard let tree = try entry.tree(of: try DriveView.name(ofRow: key)) else {
            return try entry.slotRows.set(Self.self, key, to: nil)
        }
        try tree.locks.update(key) { $0 }
    }
}

/// The locks on one item: one exclusive lock, or several shared ones. Some may have expired.
@Wire struct ItemLocks: WireMessage {
    @Limit(CatalogLimits.locksPerItem) let locks: [Lock]
}

extension CatalogKeys {
    /// Returns the key of an item's locks, which is also the prefix of its descendants' locks.
    ///
    /// - Parameter items: The item's ancestors from the root down, followed by the item.
    static func locks(on items: some Sequence<Item>, in drive: BucketName) -> [UInt8] {
        Self.key(.itemLocks) { writer in
            writer.write(bucketPrefix: drive)
            for item in items { writer.write(item.number.rawValue) }
        }
    }
}
