package import Primitives
package import Wire

/// The outcome of a command, usually an enum nested in the command's type.
///
/// An outcome is encoded as a tag followed by its fields. Sessions store outcomes, so tags never
/// change. Equivalent outcomes have the same tag and name in every command. An enum without
/// associated values uses its tags as raw values and gets its codec from the extension below.
package protocol CommandOutcome: WireMessage, Equatable {}

extension CommandOutcome where Self: RawRepresentable, Self.RawValue == UInt8 {
    package func encode(into writer: inout ByteWriter) { writer.write(self.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        guard let outcome = Self(rawValue: try reader.read()) else { throw reader.unknownOutcome }
        self = outcome
    }
}

extension ByteReader {
    /// The error for an unknown outcome tag that was just read.
    var unknownOutcome: FormatError { .invalid(field: "command result", offset: self.offset - 1) }
}
