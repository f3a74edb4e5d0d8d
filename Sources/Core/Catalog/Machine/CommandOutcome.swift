package import Primitives
package import Wire

/// The outcome of a command. Each command has an enumeration of its own, inside its type.
///
/// An outcome is encoded as a tag and its fields. Sessions store outcomes, so tags never change.
/// Outcomes with the same meaning have the same tag and the same name in every command. An
/// enumeration without fields has its tags as raw values, and its codec is implemented here.
package protocol CommandOutcome: WireMessage, Equatable {}

extension CommandOutcome where Self: RawRepresentable, Self.RawValue == UInt8 {
    package func encode(into writer: inout ByteWriter) { writer.write(self.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        guard let outcome = Self(rawValue: try reader.read()) else { throw reader.unknownOutcome }
        self = outcome
    }
}

extension ByteReader {
    /// The fault for the tag that was just read, if the command has no such outcome.
    var unknownOutcome: FormatError { .invalid(field: "command result", offset: self.offset - 1) }
}
