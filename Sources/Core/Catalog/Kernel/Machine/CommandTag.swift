import Primitives

/// The encoding of the number that identifies a command's type.
///
/// Released commands begin with a tag of one byte, which can't change and allows too few types. No
/// release has used the byte 255, so it is an escape: a tag below 255 is one byte, and any other is
/// the escape followed by the tag in two bytes, little-endian. For example, 7 is `07`, and 300 is
/// `ff 2c 01`. A release that predates the escape refuses such a command as unknown.
///
/// Each tag has exactly one encoding. If `ff 07 00` also meant 7, a node of this release would
/// accept bytes that an older node refuses, although both know the command.
public enum CommandTag {
    private static let escape = UInt8.max

    /// Writes a tag as one byte if it is below the escape, and otherwise as three.
    public static func write(_ tag: UInt16, into writer: inout ByteWriter) {
        if tag < UInt16(Self.escape) {
            writer.write(UInt8(tag))
        } else {
            writer.write(Self.escape)
            writer.write(tag)
        }
    }

    /// Returns how many bytes `write` takes.
    static func sizeBytes(of tag: UInt16) -> Int { tag < UInt16(Self.escape) ? 1 : 3 }

    /// Reads a tag, whether or not a command has it.
    ///
    /// - Throws: `FormatError` if the input ends early, or escapes a tag that needs no escape.
    public static func read(from reader: inout ByteReader) throws(FormatError) -> UInt16 {
        let at = reader.offset
        let first = try reader.read(UInt8.self)
        guard first == Self.escape else { return UInt16(first) }
        let tag = try reader.read(UInt16.self)
        guard tag >= UInt16(Self.escape) else { throw .invalid(field: "operation", offset: at) }
        return tag
    }

    /// Returns the bytes with which a command that has this tag begins.
    public static func encoded(_ tag: UInt16) -> [UInt8] {
        var writer = ByteWriter(capacity: 3)
        Self.write(tag, into: &writer)
        return writer.bytes
    }
}
