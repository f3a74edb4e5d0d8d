internal import OrderedStorage
internal import Primitives

/// A kind of row that belongs to a slot, and moves with it to another group.
///
/// The kind is declared next to the value of its rows, and has one line in `SlotSection.kinds`.
/// Moving and erasing slots need nothing else.
///
/// A key has the byte of the kind and then the slot. So for each kind, the rows of consecutive
/// slots are one range. All other rows about the contents of a slot are derived from these rows:
/// queues ordered by time, an owner's buckets, the deletions for each store, the number of secrets
/// under each master key. They are called *traces*. The new group makes them again when it imports
/// the rows.
protocol SlotRowKind: Sendable {
    /// The number of the kind in commands and rows, which never changes.
    static var section: UInt8 { get }
    /// The kind that the keys begin with. Nil if the family has only rows of this kind.
    static var firstByte: CatalogKeys.Kind? { get }
    static var family: Family { get }
    /// Whether the rows have traces. If not, the rows of a slot can be erased as one range.
    static var leavesTraces: Bool { get }

    /// The traces of a row.
    ///
    /// - Throws: if the value can't be read, or belongs to another key.
    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces

    /// The log time when the row expires. Nil if it never does. Rows that expire are in the group's
    /// queue for `EndRows`, so their kind must leave traces.
    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp?

    /// Whether the end of a row needs work of the leader, which then queues the row again. `EndRows` leaves such
    /// rows alone.
    static var isEndedByDuty: Bool { get }

    /// Ends a row that has expired, or does a bounded part of the work. Afterwards the row is
    /// deleted, or expires later, or stays in the queue until all work is done.
    static func finish(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError)
}

extension SlotRowKind {
    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? { nil }
    static var isEndedByDuty: Bool { false }

    static func finish(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) { try entry.slotRows.set(Self.self, key, to: nil) }

    static var family: Family { CatalogFamilies.rows }
    static var leavesTraces: Bool { false }

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces { SlotRowTraces() }

    static func check(_ key: [UInt8], is expected: [UInt8]) throws(FormatError) {
        guard key == expected else { throw .invalid(field: "key of a row", offset: 0) }
    }
}

/// What the group's state contains elsewhere because of a row of a slot.
///
/// Commands that import or erase rows also change their traces. So no queue, index or count names a
/// row that doesn't exist, or misses one that does.
struct SlotRowTraces: Equatable {
    /// The keys of rows in the family `rows`. These rows have no value.
    var index: [[UInt8]] = []
    /// A wrapped secret, which the group counts for its master key.
    var secret: [UInt8]?
    /// The repairs that a chunk needs, which the group's ledger counts.
    var repairs = RepairCount()
}
