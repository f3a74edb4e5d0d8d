import OrderedStorage
import Primitives
import Wire

/// The locks on one item: one exclusive lock, or several shared ones. Some may have expired.
@Wire struct ItemLocks: WireMessage {
    @Limit(CatalogLimits.locksPerItem) let locks: [Lock]

    var lifespan: Lifespan? {
        let first = self.locks.min { $0.expires < $1.expires }
        return first?.lifespan.stamped(self.locks.map(\.refreshed).max())
    }

    /// Returns the end of the key of an item's locks, with which those of its descendants begin.
    ///
    /// - Parameter items: The item's ancestors from the root down, followed by the item.
    static func path(_ items: some Sequence<Item>) -> [UInt8] {
        items.reduce(into: KeyWriter()) { $0.write($1.number.rawValue) }.key
    }

    func indexKeys(in drive: BucketName) -> [RowKey<Void>] {
        self.locks.map {
            Tables.claims[drive, $0.holder, (.lock, $0.token.bytes, UInt128($0.item.rawValue))]
        }
    }

    static func expire(_: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        guard let tree = try entry.tree(of: key.fields(in: Tables.locks).0) else {
            return try entry.set(key, to: nil)
        }
        try tree.locks.update(key) { $0 }
    }
}
