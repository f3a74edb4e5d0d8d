// APIDocuments declares the endpoints of the files API, and their JSON requests and responses, for
// both the server and its clients. `ops/reference/openapi.yaml` explains them, and
// `APIDocumentsTests` checks that the two agree. Start with `API` for endpoints, `APIDocument` for
// responses, and `RequestDocument` for requests. Only `FileDocument` is coded by hand, for speed.
import Formats
import Primitives

/// A JSON object with a member for each stored property, in the same order.
///
/// Names are in snake case, so `fileID` is `file_id`. Every member is required, and `nil` is
/// `null`, unless the property is `@Omittable`. Times are strings in the format of RFC 3339.
public protocol APIDocument: JSONConvertible {}

extension APIDocument {
    public init?(json: JSONValue) {
        do { self = try json.decode(as: Self.self, by: ResponseConvention()) } catch { return nil }
    }

    public var json: JSONValue { ResponseConvention().encode(self) }
}

/// A type that implements `json` by hand. It is `Codable` only so that documents can contain it.
public protocol CustomJSON: JSONConvertible {}

extension CustomJSON {
    public init(from decoder: any Decoder) { notADocument() }
    public func encode(to encoder: any Encoder) { notADocument() }
}

func notADocument() -> Never {
    brokenInvariant("a document is a struct of JSONConvertible properties, coded through `json`")
}

/// What requests and responses have in common: members keep their order, and each property's value
/// converts itself, as a `JSONConvertible`.
protocol DocumentConvention: JSONConvention {
    /// Whether a property that is `nil` becomes null. Otherwise it is left out.
    var writesNull: Bool { get }
}

extension DocumentConvention {
    var sortsMembers: Bool { false }

    func encode(_ document: some Encodable) -> JSONValue {
        do { return try JSONValue(encoding: document, by: self) } catch { notADocument() }
    }

    func add(_ value: (some Encodable)?, as name: String, to members: inout [JSONValue.Member]) {
        if let value {
            guard let value = value as? any JSONConvertible else { notADocument() }
            value.add(to: &members, as: name)
        } else if self.writesNull {
            members.append(.init(name, .null))
        }
    }

    /// Converts a property's name. A run of capitals is one word, so `fileID` is `file_id`.
    func snakeCase(_ property: String) -> String {
        var (name, isInAcronym) = ([UInt8](), false)
        name.reserveCapacity(32)
        for byte in property.utf8 {
            let isUppercase = (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
            if isUppercase, !isInAcronym { name.append(UInt8(ascii: "_")) }
            name.append(byte | 0x20)
            isInAcronym = isUppercase
        }
        return String(repairing: name)
    }
}

private struct ResponseConvention: DocumentConvention {
    private struct InvalidMember: Error {}

    let writesNull = true

    func name(of property: String) -> String { self.snakeCase(property) }

    /// Always decodes, so that a missing member is an error instead of being taken for null.
    func hasMember(_ name: String, in object: JSONValue) -> Bool { true }

    func decode<Value: Decodable>(
        _ type: Value.Type, from name: String, in object: JSONValue
    ) throws -> Value {
        guard let type = type as? any JSONConvertible.Type else { notADocument() }
        guard let value = type.init(member: name, of: object) as? Value else {
            throw InvalidMember()
        }
        return value
    }
}
