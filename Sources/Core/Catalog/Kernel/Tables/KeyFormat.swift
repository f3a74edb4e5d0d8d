import OrderedStorage
import Primitives

/// How a field is written in a key. Keys sort by their fields, from left to right.
///
/// Most types are their own format. One without a fixed size or a terminator must come last.
protocol KeyFormat: Sendable {
    associatedtype Field = Self
    static func write(_ field: Field, to key: inout KeyWriter)
    static func read(from key: inout KeyReader) throws(FormatError) -> Field
}

extension KeyFormat {
    static func valid<Value>(_ field: Value?) throws(FormatError) -> Value {
        guard let field else { throw .invalid(field: "row key", offset: 0) }
        return field
    }
}

/// The key of a table with a single row.
enum NoKey: KeyFormat {
    static func write(_ field: Void, to key: inout KeyWriter) {}
    static func read(from key: inout KeyReader) {}
}

// MARK: Several fields

/// A key of two or three fields.
protocol CompoundKey: KeyFormat {
    associatedtype A: KeyFormat
    associatedtype B: KeyFormat
    associatedtype C: KeyFormat = NoKey
}

enum Key2<A: KeyFormat, B: KeyFormat>: CompoundKey {
    typealias Field = (A.Field, B.Field)

    static func write(_ field: Field, to key: inout KeyWriter) {
        A.write(field.0, to: &key)
        B.write(field.1, to: &key)
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Field {
        (try A.read(from: &key), try B.read(from: &key))
    }
}

/// Three fields. A longer key has a `Key2` as its last field.
enum Key3<A: KeyFormat, B: KeyFormat, C: KeyFormat>: CompoundKey {
    typealias Field = (A.Field, B.Field, C.Field)

    static func write(_ field: Field, to key: inout KeyWriter) {
        Key2<A, B>.write((field.0, field.1), to: &key)
        C.write(field.2, to: &key)
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Field {
        (try A.read(from: &key), try B.read(from: &key), try C.read(from: &key))
    }
}

// MARK: Numbers

/// A field that is written as a big-endian integer.
protocol KeyNumber: KeyFormat where Field == Self {
    associatedtype Number: FixedWidthInteger
    var keyNumber: Number { get }
    init?(keyNumber: Number)
}

extension KeyNumber {
    static func write(_ field: Self, to key: inout KeyWriter) { key.write(field.keyNumber) }
    static func read(from key: inout KeyReader) throws(FormatError) -> Self {
        try Self.valid(Self(keyNumber: try key.read()))
    }
}

extension FixedWidthInteger {
    var keyNumber: Self { self }
    init?(keyNumber: Self) { self = keyNumber }
}

extension RawRepresentable where RawValue: FixedWidthInteger {
    var keyNumber: RawValue { self.rawValue }
    init?(keyNumber: RawValue) { self.init(rawValue: keyNumber) }
}

extension UInt8: KeyNumber {}
extension UInt16: KeyNumber {}
extension UInt64: KeyNumber {}
extension UInt128: KeyNumber {}
extension Int64: KeyNumber {}
extension ItemNumber: KeyNumber {}
extension ManifestID: KeyNumber {}
extension NodeID: KeyNumber {}
extension CommandStreamID: KeyNumber {}
extension Slot: KeyNumber {}
extension SlotSection: KeyNumber {}
extension UploadID: KeyNumber {}
extension VersionID: KeyNumber {}

extension Timestamp: KeyNumber {
    var keyNumber: Int64 { self.milliseconds }
    init?(keyNumber: Int64) { self.init(milliseconds: keyNumber) }
}

/// A number that sorts from highest to lowest.
enum Descending<Field: KeyNumber>: KeyFormat {
    static func write(_ field: Field, to key: inout KeyWriter) { key.write(~field.keyNumber) }
    static func read(from key: inout KeyReader) throws(FormatError) -> Field {
        try Self.valid(Field(keyNumber: try key.readDescending()))
    }
}

// MARK: Bytes

/// The rest of the key.
enum TrailingBytes: KeyFormat {
    static func write(_ field: [UInt8], to key: inout KeyWriter) { key.writeRaw(field) }
    static func read(from key: inout KeyReader) -> [UInt8] { key.readRest() }
}

/// Bytes with a terminator.
enum EscapedBytes: KeyFormat {
    static func write(_ field: [UInt8], to key: inout KeyWriter) { key.writeEscaped(field) }
    static func read(from key: inout KeyReader) throws(FormatError) -> [UInt8] {
        try key.readEscaped()
    }
}

/// A hash of 32 bytes.
enum HashBytes: KeyFormat {
    static func write(_ field: [UInt8], to key: inout KeyWriter) { key.writeRaw(field) }
    static func read(from key: inout KeyReader) throws(FormatError) -> [UInt8] {
        try key.readRaw(32)
    }
}

// MARK: Names

/// A field that is written as UTF-8. Its text never contains a zero byte.
protocol KeyText: SendableMetatype {
    var text: String { get }
    init?(_ text: String)
}

/// A name that determines a slot.
protocol SlottedText: KeyText {
    var slot: Slot { get }
}

extension OwnerID: KeyText {}
extension AccessKeyID: SlottedText {}
extension EmailAddress: SlottedText {}
extension UserName: SlottedText {}

/// A name as the rest of the key.
enum Trailing<Field: KeyText>: KeyFormat {
    static func write(_ field: Field, to key: inout KeyWriter) {
        var text = field.text
        text.withUTF8 { key.writeRaw($0) }
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Field {
        try Self.valid(Field(String(repairing: key.readRest())))
    }
}

/// A name with a terminator.
enum Escaped<Field: KeyText>: KeyFormat {
    /// The two bytes with which `KeyWriter.writeEscaped` ends a string.
    private static var terminator: UInt16 { 0x0001 }

    /// Writes what `writeEscaped` would, without looking for the zero bytes that no name has.
    static func write(_ field: Field, to key: inout KeyWriter) {
        Trailing<Field>.write(field, to: &key)
        key.write(Self.terminator)
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Field {
        try Self.valid(Field(String(repairing: try key.readEscaped())))
    }
}

/// A name's slot, and then the name.
enum Slotted<Name: KeyFormat>: KeyFormat where Name.Field: SlottedText {
    static func write(_ field: Name.Field, to key: inout KeyWriter) {
        Key2<Slot, Name>.write((field.slot, field), to: &key)
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Name.Field {
        let (slot, name) = try Key2<Slot, Name>.read(from: &key)
        return try Self.valid(name.slot == slot ? name : nil)
    }
}

extension BucketName: SlottedText {}

/// The start of the key of every row in a bucket or drive.
typealias InBucket = Slotted<Escaped<BucketName>>
/// A key that is only a name.
typealias ByName<Name: SlottedText> = Slotted<Trailing<Name>>
