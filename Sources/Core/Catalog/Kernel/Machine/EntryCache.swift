import OrderedStorage

/// What an area remembers while one log entry is evaluated: rows that commands read repeatedly, or
/// changes that are cheaper to write once. `OpenEntry.cache` creates it on first use.
///
/// A cache needs no undo, because a rollback discards the whole `OpenEntry`. Each method does
/// nothing by default.
protocol EntryCache: AnyObject {
    init()

    /// Drops what it has read of a section, one of whose rows `SlotRows` has just changed.
    func forget(_ section: SlotSection)

    /// Writes the changes that take versions. The entry calls it before it turns to a slot with
    /// other versions, and before `flush`.
    func settle() throws(StoreError)

    /// Writes the remaining changes at the end, after any that `settle` has added.
    func flush(to entry: OpenEntry)
}

extension EntryCache {
    func forget(_ section: SlotSection) {}
    func settle() throws(StoreError) {}
    func flush(to entry: OpenEntry) {}
}
