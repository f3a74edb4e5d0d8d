import OrderedStorage
import Primitives
import Wire

/// Identifies a `Table` of slot rows in commands and rows.
public struct SlotSection: RawRepresentable, Hashable, Comparable, CaseIterable, WireMessage {
    /// All kinds in order of their section numbers, which start at 1 and have no gaps.
    private static let kinds = RowSchema.kinds.filter { $0.section != nil }
        .sorted { SlotSection(of: $0) < SlotSection(of: $1) }

    public let rawValue: UInt8

    /// Returns `nil` if this release has no such kind.
    public init?(rawValue: UInt8) {
        guard (1...Self.kinds.count).contains(Int(rawValue)) else { return nil }
        self.rawValue = rawValue
    }

    init(of kind: RowKind) {
        guard let section = kind.section else { brokenInvariant("the table must belong to slots") }
        self.rawValue = section
    }

    public static let first = SlotSection(of: kinds[0])
    public static let allCases = kinds.enumerated().map { place, kind in
        invariant(kind.section == UInt8(place + 1), "section \(place + 1) is missing or repeated")
        return SlotSection(of: kind)
    }

    var kind: RowKind { Self.kinds[Int(self.rawValue) - 1] }

    public var family: Family { self.kind.family }
    var isIndexed: Bool { self.kind.isIndexed }
    public var next: SlotSection? { SlotSection(rawValue: self.rawValue + 1) }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }

    /// Returns the key range of this section's rows in the given slots.
    public func keys(of slots: SlotRange) -> KeyRange { self.kind.keys(of: slots) }
}

/// Identifies a slot row by section and key.
@Wire @Memberwise public struct SlotRowName: WireMessage, Hashable, Comparable {
    public let section: SlotSection
    @Limit(CatalogLimits.rowKeyBytes) public let key: [UInt8]

    /// Returns `nil` for an index entry, or a row of the group itself.
    public init?(key: [UInt8], in family: Family) {
        let found = Self.sections.first { $0.family == family && $0.keys.contains(key) }
        guard let found else { return nil }
        self.init(section: found.section, key: key)
    }

    private static let sections = SlotSection.allCases.map {
        (section: $0, family: $0.family, keys: $0.keys(of: .all))
    }

    public static func < (a: Self, b: Self) -> Bool {
        a.section == b.section ? KeyOrder.precedes(a.key, b.key) : a.section < b.section
    }

    func belongs(to slots: SlotRange) -> Bool { self.section.keys(of: slots).contains(self.key) }
}

extension SlotRowName: KeyFormat {
    static func write(_ row: Self, to key: inout KeyWriter) {
        Key2<SlotSection, TrailingBytes>.write((row.section, row.key), to: &key)
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Self {
        Self(section: try SlotSection.read(from: &key), key: key.readRest())
    }

    /// Returns the typed key, or `nil` if the row is in another table.
    func key<Key, Value>(in table: Table<Key, Value>) -> RowKey<Value>? {
        self.section == table.section ? RowKey(kind: table.kind, bytes: self.key) : nil
    }
}

extension WriteBatch {
    /// Returns the rows in `slots` that the batch writes or deletes, in order.
    ///
    /// Range deletions are ignored. They are used only for command streams, and for slots that the
    /// group doesn't own.
    public func slotRows(of slots: SlotRange) -> [SlotRowName] {
        let ranges = SlotSection.allCases.map { ($0, $0.family, $0.keys(of: slots)) }
        return self.changes.compactMap { change in
            let (family, key): (Family, [UInt8])
            switch change {
            case .put(let changed, let name, _), .delete(let changed, let name):
                (family, key) = (changed, name)
            case .deleteRange: return nil
            }
            return ranges.first { $0.1 == family && $0.2.contains(key) }.map {
                SlotRowName(section: $0.0, key: key)
            }
        }
    }
}
