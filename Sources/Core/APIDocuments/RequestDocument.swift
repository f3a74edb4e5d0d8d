import Formats
import Primitives

/// The JSON body of a request, or an object in it. Clients encode it, and the server decodes it.
///
/// An optional property may be missing or null, and is left out if it is `nil`. A double optional
/// tells the two apart, as PATCH needs: `nil` is missing, and `.some(nil)` is null. A member that
/// has no property is an error.
public protocol RequestDocument: JSONConvertible {
    /// Whether an empty body stands for `{}`.
    static var isOptional: Bool { get }
    /// Whether names are in snake case, as in an `APIDocument`, or else those of the properties.
    static var isSnakeCase: Bool { get }
    /// The members that are accepted although they have no property.
    static var ignoredNames: [String] { get }
}

extension RequestDocument {
    public static var isOptional: Bool { false }
    public static var isSnakeCase: Bool { true }
    public static var ignoredNames: [String] { [] }

    public init?(json: JSONValue) {
        do { try self.init(request: json) } catch { return nil }
    }

    public init(request json: JSONValue) throws {
        guard let names = json.names else { throw RequestError("must be an object") }
        let convention = RequestConvention(isSnakeCase: Self.isSnakeCase)
        self = try json.decode(as: Self.self, by: convention)
        // A misspelled name is both unknown and missing, and the former says more.
        for name in names where !convention.names.contains(where: name.hasSameBytes) {
            guard !Self.ignoredNames.contains(where: name.hasSameBytes) else { continue }
            throw RequestError.unknown(name, "field", known: convention.names)
        }
        if let missing = convention.missing { throw RequestError("is missing").within(missing) }
    }

    public var json: JSONValue { RequestConvention(isSnakeCase: Self.isSnakeCase).encode(self) }
}

/// Codes one object of a request. While it decodes, it learns the names of the declared members,
/// which `Codable` reveals in no other way.
private final class RequestConvention: DocumentConvention {
    let writesNull = false
    private let isSnakeCase: Bool
    /// The members that the document has asked for, and the first required one that is missing.
    private(set) var names: [String] = []
    private(set) var missing: String?

    init(isSnakeCase: Bool) { self.isSnakeCase = isSnakeCase }

    func name(of property: String) -> String {
        self.isSnakeCase ? self.snakeCase(property) : property
    }

    func hasMember(_ name: String, in object: JSONValue) -> Bool {
        self.names.append(name)
        return object[name] != nil
    }

    func decode<Value: Decodable>(
        _ type: Value.Type, from name: String, in object: JSONValue
    ) throws -> Value {
        // For an optional property, `hasMember` has just added the name.
        if self.names.last != name { self.names.append(name) }
        guard let type = type as? any JSONConvertible.Type,
            let value = try self.read(type, from: name, in: object) as? Value
        else { notADocument() }
        return value
    }

    /// A missing member gets a blank value, so that decoding goes on to learn the other names.
    private func read<Value: JSONConvertible>(
        _ type: Value.Type, from name: String, in object: JSONValue
    ) throws -> Value {
        if let json = object[name], json != .null || type is any ExpressibleByNilLiteral.Type {
            do { return try Value(request: json) } catch let error as RequestError {
                throw error.within(name)
            }
        }
        self.missing = self.missing ?? name
        for blank: JSONValue in ["0", false, []] {
            if let value = Value(json: blank) { return value }
        }
        throw RequestError("is missing").within(name)
    }
}

/// Why a request doesn't match its declaration.
public struct RequestError: Error, Equatable {
    private static let maxNameBytes = 128

    /// The place of the value, such as `changes[2].if_at.name`.
    private var path = ""
    /// The part of `path` within the innermost array entry, such as `if_at.name`.
    public private(set) var field = ""
    private var isFieldComplete = false
    private let problem: String

    public var message: String { "\(self.path) \(self.problem)" }

    /// - Parameter problem: The rest of a sentence about the value, such as `must be a string`.
    init(_ problem: String) { self.problem = problem }

    /// - Parameter kind: `field` or `parameter`.
    public static func unknown(_ name: String, _ kind: String, known: [String]) -> Self {
        let hint = known.isEmpty ? "There are none" : "Use only \(known.joined(separator: ", "))"
        return Self("is not a \(kind) of this request. \(hint)")
            .within(name.prefix(bytes: Self.maxNameBytes))
    }

    func within(_ name: String) -> Self {
        var error = self.prefixed(name)
        if !self.isFieldComplete {
            error.field = self.field.isEmpty ? name : "\(name).\(self.field)"
        }
        return error
    }

    func within(entry index: Int) -> Self {
        var error = self.prefixed("[\(index)]")
        error.isFieldComplete = !self.field.isEmpty
        return error
    }

    private func prefixed(_ step: String) -> Self {
        var error = self
        error.path =
            step + (self.path.isEmpty || self.path.hasBytePrefix("[") ? "" : ".") + self.path
        return error
    }
}

/// An array of strings, for which a client may send a single string.
@Memberwise public struct StringList: CustomJSON {
    public static let expectation = "a string, or an array of strings"
    @Label("_") public let values: [String]

    public var json: JSONValue { self.values.json }
    public init?(json: JSONValue) {
        guard let values = json.text.map({ [$0] }) ?? [String](json: json) else { return nil }
        self.values = values
    }
}

/// The bodies of the files API's requests. `ops/reference/openapi.yaml` explains their fields.
public enum Requests {
    /// The body of a request that needs none. Some libraries send `{}` anyway.
    public struct Empty: RequestDocument {
        public static let isOptional = true
    }
}
