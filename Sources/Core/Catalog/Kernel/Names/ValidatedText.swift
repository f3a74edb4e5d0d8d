import Primitives
import Wire

/// A short name that is encoded as its text, and validated again when it is decoded.
public protocol ValidatedText: WireMessage {
    var text: String { get }
    /// Returns `nil` if the text is invalid or too long.
    init?(_ text: String)
}

extension ValidatedText {
    private static var maxEncodedBytes: Int { 1_024 }

    public func encode(into writer: inout ByteWriter) { writer.writeString(self.text) }

    public func measure(into tally: inout WireTally) {
        tally.add(length: self.text.utf8.count, limit: Self.maxEncodedBytes)
        tally.require(Self(self.text) != nil)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let text = try reader.readString(field: "name", limit: Self.maxEncodedBytes)
        guard let name = Self(text) else { throw .invalid(field: "\(Self.self)", offset: at) }
        self = name
    }
}
