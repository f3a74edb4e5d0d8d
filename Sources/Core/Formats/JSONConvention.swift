/// The rules by which the stored properties of a `Codable` type become the members of an object.
///
/// The compiler's `Codable` conformance lists a type's properties, but not how JSON spells them,
/// and our formats disagree on that. With `let fileID: String? = nil`, a file of the sync agent has
/// `{}`, and a response of the files API has `{"file_id": null}`. So there is one encoder and one
/// decoder, which walk the properties and ask a convention about each.
public protocol JSONConvention {
    /// Whether members are sorted by name. Otherwise they have the order of the properties.
    var sortsMembers: Bool { get }

    /// Returns the name of a property's member.
    func name(of property: String) -> String

    /// Adds the members that stand for a property, which may be none or several.
    func add(
        _ value: (some Encodable)?, as name: String, to members: inout [JSONValue.Member]) throws

    /// Returns whether to decode an optional property. Otherwise it is `nil`.
    func hasMember(_ name: String, in object: JSONValue) -> Bool

    /// Decodes a property. Its member may be missing.
    func decode<Value: Decodable>(
        _ type: Value.Type, from name: String, in object: JSONValue
    ) throws -> Value
}

extension JSONValue {
    /// Encodes a value with the names of its properties, sorted, and without those that are `nil`.
    ///
    /// - Throws: An error if the value contains a floating-point number, which is unsupported.
    public init(encoding value: some Encodable) throws {
        switch value {
        case let text as String: self = .text(text)
        case let flag as Bool: self = .bool(flag)
        case let number as any BinaryInteger: self = .number("\(number)")
        case is any BinaryFloatingPoint: throw Mismatch()
        default: self = try JSONValue(encoding: value, by: PlainConvention())
        }
    }

    /// Decodes what `init(encoding:)` writes. Returns `nil` if a member is missing or has the wrong
    /// type.
    public func decode<Value: Decodable>(as type: Value.Type) -> Value? {
        do { return try self.read(type) } catch { return nil }
    }

    /// A value has no JSON form, or a member is missing or has the wrong type.
    struct Mismatch: Error {}

    func read<Value: Decodable>(_ type: Value.Type) throws -> Value {
        var found: Any?
        if type == String.self {
            found = self.text
        } else if type == Bool.self {
            if case .bool(let flag) = self { found = flag }
        } else if let number = type as? any (LosslessStringConvertible & Numeric).Type {
            if case .number(let digits) = self { found = number.init(digits) }
        } else {
            return try self.decode(as: type, by: PlainConvention())
        }
        guard let value = found as? Value else { throw Mismatch() }
        return value
    }
}

/// The convention of the command line's output, the admin API and the sync agent's files.
private struct PlainConvention: JSONConvention {
    let sortsMembers = true

    func name(of property: String) -> String { property }

    func add(_ value: (some Encodable)?, as name: String, to members: inout [JSONValue.Member])
        throws
    {
        if let value { members.append(.init(name, try JSONValue(encoding: value))) }
    }

    func hasMember(_ name: String, in object: JSONValue) -> Bool { object[name] != nil }

    func decode<Value: Decodable>(
        _ type: Value.Type, from name: String, in object: JSONValue
    ) throws -> Value {
        guard let member = object[name] else { throw JSONValue.Mismatch() }
        return try member.read(type)
    }
}
