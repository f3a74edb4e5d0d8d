import Primitives
import Wire

/// The ID of a file or folder within its drive. It is random, and never changes.
public struct ItemNumber: RawRepresentable, Hashable, Comparable, WireMessage,
    CustomStringConvertible
{
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Few enough for JavaScript's numbers, and for a Nextcloud file ID to name the drive too.
    public static let bits: UInt64 = 40

    init(random: UInt64) { self.rawValue = max(random % (1 << Self.bits), Self.root.rawValue + 1) }

    /// The drive's root folder.
    public static let root = ItemNumber(rawValue: 1)
    /// The parent of the root, which is not an item.
    public static let none = ItemNumber(rawValue: 0)

    /// The number in base 36, as it appears in file IDs.
    public var text: String { String(self.rawValue, radix: 36) }

    /// Appends `text`.
    public func append(to text: inout [UInt8]) { text.append(digitsOf: self.rawValue, radix: 36) }

    /// Parses the canonical form that `text` produces. Returns `nil` for anything else, and for 0.
    public init?(text: some StringProtocol) {
        guard let number = UInt64(text, radix: 36), number > 0,
            String(number, radix: 36) == text
        else { return nil }
        self.rawValue = number
    }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { self.text }
}

/// The name of a file or folder: 1 to 255 bytes of UTF-8 without slashes or control characters, and
/// neither `.` nor `..`.
public struct ItemName: Hashable, Sendable, CustomStringConvertible {
    /// The name in its original spelling.
    public let utf8: [UInt8]
    /// The name after NFC normalization and simple case folding. Keys are unique within a folder.
    ///
    /// The edge computes the key, and rows and commands store it, since another release may use a
    /// different version of Unicode.
    public let key: [UInt8]

    /// Returns `nil` if the name is invalid.
    public init?(_ text: String) {
        guard CatalogLimits.itemNameBytes.contains(text.utf8.count) else { return nil }
        self.init(utf8: Array(text.utf8), key: FoldedName.of(text))
    }

    /// Creates a name with a key from `FoldedName`. Returns `nil` if either is invalid.
    init?(utf8: [UInt8], key: [UInt8]) {
        guard CatalogLimits.itemNameBytes.contains(utf8.count),
            CatalogLimits.itemKeyBytes.contains(key.count), ObjectKey.isWellFormed(utf8),
            !utf8.contains(where: { $0 < 0x20 || $0 == 0x7f || $0 == UInt8(ascii: "/") }),
            utf8.count > 2 || !utf8.allSatisfy({ $0 == UInt8(ascii: ".") })
        else { return nil }
        self.utf8 = utf8
        self.key = key
    }

    private init() {
        self.utf8 = []
        self.key = []
    }

    /// The empty name of the root.
    static let root = ItemName()

    public var description: String { String(repairing: self.utf8) }
}

extension ItemName: WireMessage {
    public func encode(into writer: inout ByteWriter) {
        writer.writeBytes(self.utf8)
        // The key is omitted if it equals the name, as it usually does.
        writer.writeOptional(self.key == self.utf8 ? nil : self.key) { $0.writeBytes($1) }
    }

    public func measure(into tally: inout WireTally) {
        // Only the root's name hasn't been validated.
        tally.add(length: self.utf8.count, limit: CatalogLimits.itemNameBytes)
        tally.add(bytes: 1)
        if self.key != self.utf8 { tally.add(length: self.key.count) }
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let utf8 = Array(
            try reader.readBytes(
                field: "name", limit: CatalogLimits.itemNameBytes.upperBound))
        let key = try reader.readOptional { (reader) throws(FormatError) in
            Array(
                try reader.readBytes(
                    field: "name key", limit: CatalogLimits.itemKeyBytes.upperBound))
        }
        guard key != utf8, let name = Self(utf8: utf8, key: key ?? utf8) else {
            throw .invalid(field: "name", offset: at)
        }
        self = name
    }
}

/// A path relative to an item. It need not exist.
@Wire public struct ItemPath: WireMessage, Hashable {
    @Label("from") public private(set) var start: ItemNumber = .root
    /// The path's components. If there are none, the path refers to `start` itself.
    @Label("_") @Limit(CatalogLimits.itemDepth) public private(set) var names: [ItemName] = []
    /// What a write to this path requires of the names that exist. It is never stored.
    public var spelling: Spelling = .anyCase
}

extension ItemPath {
    /// Converts an S3 key to a path from the root, ignoring a trailing slash. Returns `nil` if a
    /// component is invalid or the path is too deep.
    public init?(key: ObjectKey) {
        let text = String(repairing: key.utf8)
        var names: [ItemName] = []
        for word in text.withoutTrailingSlash
            .splitBytes(separator: "/", omittingEmptySubsequences: false)
        {
            guard names.count < CatalogLimits.itemDepth, let name = ItemName(String(word)) else {
                return nil
            }
            names.append(name)
        }
        self.init(names)
    }
}
