import OrderedStorage
import Primitives
import Wire

/// All that the kernel asks of the areas above it. `RowSchema` conforms in `Registry/`.
///
/// The list can't be passed in as a value: decoding a `SlotSection` needs it, and a decoder takes
/// nothing but bytes.
protocol TableRegistry {
    /// Every table of every area.
    static var kinds: [RowKind] { get }

    /// Returns the table of a key outside the `rows` family, where no first byte names it.
    static func kind(ofUnprefixed key: [UInt8], in family: Family) throws(FormatError) -> RowKind
}

/// Finds the table of a row, and validates it. A command that writes a row of no table is rolled
/// back, because an undecodable row would fail every command and query that reads it.
public enum RowSchema {
    /// The tables of the `rows` family, by the first byte of their keys.
    static let kindsByByte: [RowKind?] = (0...UInt8.max).map { byte in
        let kinds = Self.kinds.filter { $0.byte == byte }
        invariant(kinds.count <= 1, "the keys of two tables begin with \(byte)")
        return kinds.first
    }

    /// The first bytes of all keys in the `rows` family.
    public static let firstBytes = Self.kinds.compactMap(\.byte).sorted()

    /// The key of the `AppliedPosition`, from which meta nodes read the durable position.
    public static let appliedKey = Tables.applied.key.bytes

    /// The parser of each table's keys.
    public static var keyParsers: [([UInt8]) throws -> Any] { Self.kinds.map { $0.parseKey } }

    /// Validates a value by decoding it as the type that its key requires.
    ///
    /// - Throws: `FormatError` if the key is of no known kind, or the value can't be decoded or is
    ///   too large for a slot move or a restore.
    public static func check(
        _ value: [UInt8], at key: [UInt8], in family: Family
    ) throws(FormatError) {
        let kind = try self.kind(of: key, in: family)
        try kind.valueType?.validate(value)
        let staysInGroup = kind.valueType != nil && kind.byte != nil && kind.section == nil
        guard value.count <= CatalogLimits.rowValueBytes || staysInGroup else {
            throw .tooLarge(field: "row", size: value.count, limit: CatalogLimits.rowValueBytes)
        }
    }

    /// Returns the table that a key belongs to.
    package static func kind(of key: [UInt8], in family: Family) throws(FormatError) -> RowKind {
        if family.index == CatalogFamilies.heads.index
            || family.index == CatalogFamilies.manifests.index
        {
            return try self.kind(ofUnprefixed: key, in: family)
        }
        guard let byte = key.first, let kind = self.kindsByByte[Int(byte)] else {
            throw .invalid(field: "row kind", offset: 0)
        }
        return kind
    }
}

extension WireMessage {
    /// Decodes a value and drops it. Returning it as `any WireMessage` would allocate a box.
    fileprivate static func validate(_ bytes: [UInt8]) throws(FormatError) {
        _ = try Self(decoding: bytes)
    }
}
