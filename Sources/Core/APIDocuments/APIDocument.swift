// APIDocuments declares the JSON requests and responses of the files API, for both the server and
// its clients. `ops/reference/openapi.yaml` explains their members, and `APIDocumentsTests` checks
// that the two agree. Start with `APIDocument` for responses, and `RequestDocument` for requests.
// Only `FileDocument` is coded by hand, for speed.
import Formats
import Primitives

/// A JSON object with a member for each stored property, in the same order.
///
/// Names are in snake case, so `fileID` is `file_id`. Every member is required, and `nil` is
/// `null`, unless the property is `@Omittable`. Times are strings in the format of RFC 3339.
public protocol APIDocument: JSONConvertible {}

extension APIDocument {
    public init?(json: JSONValue) {
        guard case .object = json else { return nil }
        do { try self.init(from: DocumentCoder(source: json)) } catch { return nil }
    }

    public var json: JSONValue { DocumentCoder(source: .null).encode(self) }
}

/// A type that implements `json` by hand. It is `Codable` only so that documents can contain it.
public protocol CustomJSON: JSONConvertible {}

extension CustomJSON {
    public init(from decoder: any Decoder) { unsupported() }
    public func encode(to encoder: any Encoder) { unsupported() }
}

private func unsupported() -> Never {
    brokenInvariant("a document is a struct of JSONConvertible properties, coded through `json`")
}

/// Visits a document's properties through its synthesized `Codable` conformance. The values
/// convert themselves, so it supports only one flat container.
final class DocumentCoder: Encoder, Decoder {
    let source: JSONValue
    /// The document's type, if it is a request.
    let request: (any RequestDocument.Type)?
    var members: [JSONValue.Member] = []
    /// The members that a request has asked for, and the first required one that it lacks.
    var names: [String] = []
    var missing: String?
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    init(source: JSONValue, request: (any RequestDocument.Type)? = nil) {
        (self.source, self.request) = (source, request)
    }

    func encode(_ document: some Encodable) -> JSONValue {
        do { try document.encode(to: self) } catch { unsupported() }
        return .object(self.members)
    }

    func container<Key>(keyedBy: Key.Type) -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(PropertyCoder(coder: self))
    }

    func container<Key>(keyedBy: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(PropertyCoder(coder: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer { unsupported() }
    func unkeyedContainer() -> any UnkeyedDecodingContainer { unsupported() }
    func singleValueContainer() -> any SingleValueEncodingContainer { unsupported() }
    func singleValueContainer() -> any SingleValueDecodingContainer { unsupported() }
}

private struct PropertyCoder<Key: CodingKey>: KeyedEncodingContainerProtocol,
    KeyedDecodingContainerProtocol
{
    private struct InvalidMember: Error {}

    let coder: DocumentCoder
    var codingPath: [any CodingKey] { [] }

    private func name(_ key: Key) -> String {
        guard self.coder.request?.isSnakeCase != false else { return key.stringValue }
        var (name, isInAcronym) = ([UInt8](), false)
        name.reserveCapacity(32)
        for byte in key.stringValue.utf8 {
            let isUppercase = (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
            if isUppercase, !isInAcronym { name.append(UInt8(ascii: "_")) }
            name.append(byte | 0x20)
            isInAcronym = isUppercase
        }
        return String(repairing: name)
    }

    private func add(_ value: some JSONConvertible, _ key: Key) {
        value.add(to: &self.coder.members, as: self.name(key))
    }

    func encode(_ value: some Encodable, forKey key: Key) {
        guard let value = value as? any JSONConvertible else { unsupported() }
        self.add(value, key)
    }

    func encodeNil(forKey key: Key) { if self.coder.request == nil { self.add(String?.none, key) } }
    private func add(ifPresent value: (some JSONConvertible)?, _ key: Key) {
        if let value { self.add(value, key) } else { self.encodeNil(forKey: key) }
    }

    func encodeIfPresent(_ value: String?, forKey key: Key) { self.add(ifPresent: value, key) }
    func encodeIfPresent(_ value: Int?, forKey key: Key) { self.add(ifPresent: value, key) }
    func encodeIfPresent(_ value: UInt64?, forKey key: Key) { self.add(ifPresent: value, key) }
    func encodeIfPresent(_ value: Double?, forKey key: Key) { self.add(ifPresent: value, key) }
    func encodeIfPresent(_ value: (some Encodable)?, forKey key: Key) {
        if let value { self.encode(value, forKey: key) } else { self.encodeNil(forKey: key) }
    }

    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        guard let type = type as? any JSONConvertible.Type else { unsupported() }
        let name = self.name(key)
        let value =
            self.coder.request == nil
            ? type.init(member: name, of: self.coder.source) : try self.read(type, name)
        guard let value = value as? Value else { throw InvalidMember() }
        return value
    }

    /// Decodes a request's member. A missing one gets a blank value, so that decoding goes on to
    /// learn the other names.
    private func read<Value: JSONConvertible>(_ type: Value.Type, _ name: String) throws -> Value {
        if self.coder.names.last != name { self.coder.names.append(name) }
        if let json = self.coder.source[name],
            json != .null || type is any ExpressibleByNilLiteral.Type
        {
            do { return try Value(request: json) } catch let error as RequestError {
                throw error.within(name)
            }
        }
        self.coder.missing = self.coder.missing ?? name
        for blank: JSONValue in ["0", false, []] {
            if let value = Value(json: blank) { return value }
        }
        throw RequestError("is missing").within(name)
    }

    func decodeIfPresent<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value? {
        guard self.contains(key) else { return nil }
        // For a double optional, null is a value.
        if self.decodeNil(forKey: key), !(type is any ExpressibleByNilLiteral.Type) { return nil }
        return .some(try self.decode(type, forKey: key))
    }

    /// A response claims every key, so that a missing member isn't taken for `null`.
    func contains(_ key: Key) -> Bool {
        guard self.coder.request != nil else { return true }
        let name = self.name(key)
        self.coder.names.append(name)
        return self.coder.source[name] != nil
    }

    func decodeNil(forKey key: Key) -> Bool { self.coder.source[self.name(key)] == .null }

    var allKeys: [Key] { unsupported() }
    func superEncoder() -> any Encoder { unsupported() }
    func superDecoder() -> any Decoder { unsupported() }
    func superEncoder(forKey: Key) -> any Encoder { unsupported() }
    func superDecoder(forKey: Key) -> any Decoder { unsupported() }
    func nestedUnkeyedContainer(forKey: Key) -> any UnkeyedEncodingContainer { unsupported() }
    func nestedUnkeyedContainer(forKey: Key) -> any UnkeyedDecodingContainer { unsupported() }
    func nestedContainer<Inner>(keyedBy: Inner.Type, forKey: Key) -> KeyedEncodingContainer<Inner> {
        unsupported()
    }
    func nestedContainer<Inner>(keyedBy: Inner.Type, forKey: Key) -> KeyedDecodingContainer<Inner> {
        unsupported()
    }
}
