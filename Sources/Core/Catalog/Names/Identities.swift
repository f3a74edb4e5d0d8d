package import Primitives
internal import Wire

/// The owner of buckets and access keys: 1 to 64 visible ASCII characters.
package struct OwnerID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let text: String

    /// Nil if the text is empty, too long, or contains anything but visible ASCII.
    package init?(_ text: String) {
        guard CatalogLimits.ownerBytes.contains(text.utf8.count), text.utf8.isVisible else {
            return nil
        }
        self.text = text
    }

    package static func < (a: Self, b: Self) -> Bool { a.text < b.text }
    package var description: String { self.text }
}

/// The public half of an S3 credential: 3 to 128 visible ASCII characters.
package struct AccessKeyID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let text: String

    /// Nil if the text is too short, too long, or contains anything but visible ASCII.
    package init?(_ text: String) {
        guard CatalogLimits.accessKeyIDBytes.contains(text.utf8.count), text.utf8.isVisible else {
            return nil
        }
        self.text = text
    }

    /// The slot depends on the access key and not on its owner, so access keys are spread over the
    /// groups.
    package var slot: Slot { Slot(hashing: self.text.utf8) }
    package static func < (a: Self, b: Self) -> Bool { a.text < b.text }
    package var description: String { self.text }

    private static let backupPrefix = "HFBACKUP-"

    /// The identity of a key that an operator makes for the time of a backup.
    ///
    /// - Parameter random: distinguishes it from others.
    package static func forBackup(random: [UInt8]) -> Self {
        guard let id = Self(Self.backupPrefix + Hex.encode(random)) else {
            brokenInvariant("a prefix and digits name an access key")
        }
        return id
    }

    /// Whether the key is for a backup. Only operators can make such a key, and it opens the drive of a user who
    /// is disabled, too.
    package var isForBackup: Bool { self.text.hasPrefix(Self.backupPrefix) }

    /// Begins the keys that operators create. Users' keys have hexadecimal digits after `HF`.
    package static let operatorPrefix = "HFOP"

    /// Whether an operator created the key. Such a key may create buckets.
    package var isFromOperator: Bool {
        self.isForBackup || self.text.hasPrefix(Self.operatorPrefix)
    }
}

/// An entity tag without its quotes (RFC 9110 §8.8.3). For S3 this is the MD5 in hexadecimal. For a
/// multipart object, a dash and the number of parts follow.
package struct ObjectETag: Hashable, Sendable, CustomStringConvertible {
    package let text: String

    /// Nil if the text is empty, longer than 64 bytes, or contains a quote or anything but visible
    /// ASCII.
    package init?(_ text: String) {
        guard CatalogLimits.etagBytes.contains(text.utf8.count), text.utf8.isVisible,
            !text.utf8.contains(UInt8(ascii: "\""))
        else { return nil }
        self.text = text
    }

    package var description: String { self.text }
}

/// The incarnation of a process, which group 0 gives to no other process. It is part of the names
/// of the process's chunks, and identifies the process's session in each group.
package struct SessionID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible
{
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { String(self.rawValue, radix: 16) }
}

/// A version of an object: the index of the log entry that made it, and the place of the command in
/// that entry. Of two versions in a bucket, the later one is greater.
package struct VersionID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible
{
    package static let ordinalBits: UInt64 = 16

    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// - Parameter base: what is added to the index, so that versions still increase after the slot
    ///   moved to this group.
    package init(index: LogIndex, ordinal: Int, base: UInt64 = 0) {
        self.rawValue = (index.rawValue + base) << Self.ordinalBits | UInt64(ordinal)
    }

    /// Greater than every ordinal.
    private static let numberedBit: UInt64 = 1 << (Self.ordinalBits - 1)

    /// How many versions one entry can make.
    static let maxPerEntry = Int(Self.numberedBit)

    /// Whether the version was made while its bucket kept versions. Clients name such a version by
    /// its number. A key has at most one other version, which S3 calls `null`.
    package var isNumbered: Bool { self.rawValue & Self.numberedBit != 0 }

    package var numbered: VersionID { VersionID(rawValue: self.rawValue | Self.numberedBit) }

    /// Orders the versions of a key. No two versions have the same place.
    var place: UInt64 { self.rawValue & ~Self.numberedBit }

    /// Identifies the log entry that made the version. Later entries have greater numbers.
    var entry: UInt64 { self.rawValue >> Self.ordinalBits }

    /// Smaller than every version of this entry and of as many before it.
    func before(entries count: UInt64) -> VersionID {
        let first = (self.entry - min(self.entry, count)) << Self.ordinalBits
        return VersionID(rawValue: first - min(first, 1))
    }

    /// Greater than every version that the entry made.
    static func last(ofEntry entry: UInt64) -> VersionID {
        VersionID(rawValue: entry << Self.ordinalBits | (Self.numberedBit - 1))
    }

    package static func < (a: Self, b: Self) -> Bool { a.place < b.place }
    package var description: String { String(self.rawValue, radix: 16) }
}

/// Identifies a manifest within its bucket, by the version that first used it.
package struct ManifestID: RawRepresentable, Hashable, Comparable, Sendable,
    CustomStringConvertible
{
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { String(self.rawValue, radix: 16) }
}

extension String.UTF8View {
    /// Whether the text is visible ASCII, without control characters and blanks.
    fileprivate var isVisible: Bool { self.allSatisfy { $0 > 0x20 && $0 < 0x7f } }
}

extension OwnerID: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeString(self.text) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let text = try reader.readString(field: "owner", bounds: CatalogLimits.ownerBytes)
        guard let owner = Self(text) else { throw .invalid(field: "owner", offset: at) }
        self = owner
    }
}

extension AccessKeyID: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeString(self.text) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let text = try reader.readString(
            field: "access key", bounds: CatalogLimits.accessKeyIDBytes)
        guard let id = Self(text) else { throw .invalid(field: "access key", offset: at) }
        self = id
    }
}

extension ObjectETag: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeString(self.text) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let text = try reader.readString(field: "entity tag", bounds: CatalogLimits.etagBytes)
        guard let tag = Self(text) else { throw .invalid(field: "entity tag", offset: at) }
        self = tag
    }
}
