// Formats reads and writes the document formats of the APIs, strictly and within limits, because
// the input is untrusted. Start with `JSONValue` for JSON, `XMLElement` and `XMLWriter` for XML,
// and `MultipartDecoder` for multipart bodies. `TarWriter` and `ZipLayout` in `Archives/` write
// archives incrementally, `Readable/` finds the text of mail and HTML, and `Words/` finds words for
// search. Nothing here performs I/O.

import Primitives

/// A JSON value (RFC 8259).
public enum JSONValue: Equatable, Sendable {
    case null
    case bool(Bool)
    /// A number in its textual form, so that no precision is lost.
    case number(String)
    case text(String)
    case array([JSONValue])
    /// An object's members, in document order.
    case object([Member])
    /// An object that a `JSONObjectWriter` has encoded, without its braces. It can only be written,
    /// and no parser returns it.
    case encodedObject([UInt8])

    @Memberwise public struct Member: Equatable, Sendable {
        @Label("_") public let name: String
        @Label("_") public let value: JSONValue
    }

    public static func integer(_ value: some BinaryInteger) -> JSONValue {
        .number(String(value))
    }

    /// Returns the named member, or `nil` if it is absent or this is not an object.
    public subscript(_ name: String) -> JSONValue? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.name.hasSameBytes(as: name) }?.value
    }

    /// The names of an object's members, or `nil` for other values.
    public var names: [String]? {
        if case .object(let members) = self { members.map(\.name) } else { nil }
    }

    public var text: String? {
        if case .text(let text) = self { text } else { nil }
    }

    /// Returns the number as an integer, or `nil` if it has a fraction or exponent, or doesn't fit.
    public func integer<Integer: FixedWidthInteger>(as type: Integer.Type) -> Integer? {
        if case .number(let digits) = self { Integer(digits) } else { nil }
    }
}

extension JSONValue: ExpressibleByDictionaryLiteral, ExpressibleByArrayLiteral,
    ExpressibleByStringLiteral, ExpressibleByBooleanLiteral
{
    public init(dictionaryLiteral members: (String, JSONValue)...) {
        self = .object(members.map { Member($0, $1) })
    }

    public init(arrayLiteral elements: JSONValue...) { self = .array(elements) }
    public init(stringLiteral text: String) { self = .text(text) }
    public init(booleanLiteral value: Bool) { self = .bool(value) }
}
