import Primitives
import Wire

/// The owner of buckets and access keys: 1 to 64 visible ASCII characters.
public struct OwnerID: Hashable, Comparable, ValidatedText, CustomStringConvertible {
    public let text: String

    /// Returns `nil` if the text is empty, too long, or not visible ASCII.
    public init?(_ text: String) {
        guard CatalogLimits.ownerBytes.contains(text.utf8.count), text.isVisible else {
            return nil
        }
        self.text = text
    }

    /// Creates the ID of a user or team, whose name is always a valid one.
    init(of user: UserName) { self.text = user.text }

    public static func < (a: Self, b: Self) -> Bool { a.text < b.text }
    public var description: String { self.text }
}

/// The public half of an S3 credential: 3 to 128 visible ASCII characters.
public struct AccessKeyID: Hashable, Comparable, ValidatedText, CustomStringConvertible {
    public let text: String

    /// Returns `nil` if the text is too short, too long, or not visible ASCII.
    public init?(_ text: String) {
        guard CatalogLimits.accessKeyIDBytes.contains(text.utf8.count), text.isVisible else {
            return nil
        }
        self.text = text
    }

    /// The key's slot. It is independent of the owner, which spreads access keys over the groups.
    public var slot: Slot { Slot(hashing: self.text.utf8) }
    public static func < (a: Self, b: Self) -> Bool { a.text < b.text }
    public var description: String { self.text }

    /// The prefix of keys that operators create. Users' keys have hexadecimal digits after `HF`.
    public static let operatorPrefix = "HFOP"

    /// Whether an operator created the key. Such a key may create buckets.
    public var isFromOperator: Bool { self.text.hasPrefix(Self.operatorPrefix) }
}

/// An ETag without its quotes (RFC 9110 §8.8.3). For S3 it is the MD5 in hexadecimal, followed for
/// a multipart object by a dash and the number of parts.
public struct ObjectETag: Hashable, ValidatedText, CustomStringConvertible {
    public let text: String

    /// Returns `nil` if the text is empty, longer than 64 bytes, not visible ASCII, or contains a
    /// quote.
    public init?(_ text: String) {
        guard CatalogLimits.etagBytes.contains(text.utf8.count), text.isVisible,
            !text.containsByte("\"")
        else { return nil }
        self.text = text
    }

    public var description: String { self.text }
}

/// Identifies a process's command stream in a group. It is drawn at random.
public struct CommandStreamID: RawRepresentable, Hashable, Comparable, WireMessage,
    CustomStringConvertible
{
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { String(self.rawValue, radix: 16) }
}

/// The version of an object: the index of the log entry that created it, the command's ordinal in
/// that entry, and the entry's history ID. Versions increase monotonically within a bucket.
public struct VersionID: RawRepresentable, Hashable, Comparable, WireMessage,
    CustomStringConvertible
{
    public static let ordinalBits: UInt64 = 16

    /// The index and the ordinal. A cluster that is restored from a snapshot repeats positions.
    public let position: UInt64
    /// The random number that the leader drew for the log entry.
    public let history: UInt64

    public init(position: UInt64, history: UInt64 = 0) {
        (self.position, self.history) = (position, history)
    }

    public var rawValue: UInt128 { UInt128(self.position) << 64 | UInt128(self.history) }
    public init(rawValue: UInt128) {
        self.init(position: UInt64(rawValue >> 64), history: UInt64(truncatingIfNeeded: rawValue))
    }

    /// Creates the version of a command.
    ///
    /// - Parameter base: An offset for the index, so that versions keep increasing after a slot has
    ///   moved to this group.
    public init(index: LogIndex, ordinal: Int, base: UInt64 = 0, history: UInt64 = 0) {
        self.position = (index.rawValue + base) << Self.ordinalBits | UInt64(ordinal)
        self.history = history
    }

    /// A flag above all ordinals: see `isNumbered`.
    private static let numberedBit: UInt64 = 1 << (Self.ordinalBits - 1)

    /// The maximum number of versions that one log entry can create.
    static let maxPerEntry = Int(Self.numberedBit)

    /// Whether the version was created with versioning enabled, so that clients refer to it by
    /// number. A key has at most one unnumbered version, which S3 calls `null`.
    public var isNumbered: Bool { self.position & Self.numberedBit != 0 }

    public var numbered: VersionID {
        VersionID(position: self.position | Self.numberedBit, history: self.history)
    }

    /// The version's unique position in the order of versions, which ignores `isNumbered`.
    var place: UInt64 { self.position & ~Self.numberedBit }

    /// The log entry that created the version. Later entries have greater numbers.
    var entry: UInt64 { self.position >> Self.ordinalBits }

    var firstOfEntry: VersionID {
        VersionID(position: self.entry << Self.ordinalBits, history: self.history)
    }

    /// Returns a version lower than all versions of this entry and of the `count` entries before
    /// it.
    func before(entries count: UInt64) -> VersionID {
        let first = (self.entry - min(self.entry, count)) << Self.ordinalBits
        return VersionID(position: first - min(first, 1), history: .max)
    }

    /// Returns an upper bound on the versions that an entry created.
    static func last(ofEntry entry: UInt64) -> VersionID {
        VersionID(position: entry << Self.ordinalBits | (Self.numberedBit - 1), history: .max)
    }

    public static func < (a: Self, b: Self) -> Bool { (a.place, a.history) < (b.place, b.history) }

    /// `rawValue` in hexadecimal. The standard library takes 2 µs to format a `UInt128`, which
    /// would be a tenth of the time of a listing.
    public var description: String {
        var text: [UInt8] = []
        text.reserveCapacity(32)
        self.append(to: &text)
        return String(repairing: text)
    }

    /// Appends `description`.
    public func append(to text: inout [UInt8]) {
        if self.position > 0 { text.append(digitsOf: self.position, radix: 16) }
        text.append(digitsOf: self.history, radix: 16, width: self.position > 0 ? 16 : 1)
    }
}

/// Identifies a manifest within its bucket, by the version that first used it.
public struct ManifestID: RawRepresentable, Hashable, Comparable, WireMessage,
    CustomStringConvertible
{
    public let version: VersionID
    public init(_ version: VersionID) { self.version = version }
    public var rawValue: UInt128 { self.version.rawValue }
    public init(rawValue: UInt128) { self.init(VersionID(rawValue: rawValue)) }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { self.version.description }
}

extension String {
    /// Whether the text is printable ASCII without spaces.
    fileprivate var isVisible: Bool { self.withBytes { $0.allSatisfy { $0 > 0x20 && $0 < 0x7f } } }
}
