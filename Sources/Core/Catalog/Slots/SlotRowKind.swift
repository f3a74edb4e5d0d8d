import OrderedStorage
import Primitives

/// A kind of row that belongs to a slot and moves with it between groups.
///
/// Declare the kind next to its value type, and add a line to `SlotSection.kinds`,
/// `CatalogKeys.Kind` and `RowSchema`.
///
/// Keys consist of the kind's byte followed by the slot, so each kind's rows for consecutive slots
/// form one range. Everything else about a slot's contents is an *index entry* derived from these
/// rows: time-ordered queues, buckets by owner, deletions by store, and counts of secrets by master
/// key. The new group rebuilds the index entries on import.
protocol SlotRowKind: Sendable {
    /// The kind's number in commands and rows. It never changes.
    static var section: UInt8 { get }
    /// The first byte of the keys, or `nil` if the family holds only this kind.
    static var firstByte: CatalogKeys.Kind? { get }
    static var family: Family { get }
    /// Whether the rows have index entries. If not, a slot's rows can be erased as one range.
    static var isIndexed: Bool { get }

    /// Returns a row's index entries.
    ///
    /// - Throws: `FormatError` if the value can't be decoded or doesn't match the key.
    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries

    /// Returns the row's lifespan, or `nil` if it never expires. The expiry queue is an index, so a
    /// kind whose rows expire must set `isIndexed`.
    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan?

    /// Whether a leader duty handles expired rows and requeues them, so that `ExpireRows` skips
    /// them.
    static var isExpiredByDuty: Bool { get }

    /// Expires a row, or does a bounded part of that work. Afterwards the row is deleted, has a
    /// later expiry, or stays queued for the remaining work.
    static func expire(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError)

    /// Rewrites or deletes a row whose `Lifespan.stamp` is in the future. By default it expires.
    static func restamp(_ key: [UInt8], _ value: [UInt8], in entry: OpenEntry) throws(StoreError)
}

/// The log time for which a row is kept. It ends once both the date and the row's age say so.
struct Lifespan {
    let start: Timestamp
    let end: Timestamp
    /// The row's latest stamp, if it must be corrected when log time goes back to before that.
    var stamp: Timestamp?
}

extension Lifespan {
    init(from start: Timestamp, for lifetime: Duration) {
        self.init(start: start, end: start + lifetime)
    }

    init(until end: Timestamp, for lifetime: Duration) {
        self.init(start: end + lifetime * -1, end: end)
    }

    func stamped(_ stamp: Timestamp? = nil) -> Self {
        Self(start: self.start, end: self.end, stamp: stamp ?? self.start)
    }
}

extension SlotRowKind {
    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? { nil }
    static var isExpiredByDuty: Bool { false }

    static func expire(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) { try entry.slotRows.set(Self.self, key, to: nil) }

    static func restamp(_ key: [UInt8], _ value: [UInt8], in entry: OpenEntry) throws(StoreError) {
        try self.expire(key, value, in: entry)
    }

    static var family: Family { CatalogFamilies.rows }
    static var isIndexed: Bool { false }

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries { IndexEntries() }

    static func check(_ key: [UInt8], is expected: [UInt8]) throws(FormatError) {
        guard key == expected else { throw .invalid(field: "row key", offset: 0) }
    }
}

/// The index entries and aggregates derived from one slot row.
///
/// Commands that import or erase a row update them too, so no queue, index or count includes a
/// missing row or omits an existing one.
struct IndexEntries: Equatable {
    /// The keys of empty rows in the `rows` family.
    var keys: [[UInt8]] = []
    /// A wrapped secret, which is counted under its master key.
    var secret: [UInt8]?
    /// A chunk's outstanding repairs, which are counted in the ledger.
    var repairs = RepairCount()
}
