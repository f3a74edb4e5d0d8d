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
        let coder = DocumentCoder(source: json, request: Self.self)
        try self.init(from: coder)
        // A misspelled name is both unknown and missing, and the former says more.
        for name in names where !coder.names.contains(where: name.hasSameBytes) {
            guard !Self.ignoredNames.contains(where: name.hasSameBytes) else { continue }
            throw RequestError.unknown(name, "field", known: coder.names)
        }
        if let missing = coder.missing { throw RequestError("is missing").within(missing) }
    }

    public var json: JSONValue { DocumentCoder(source: .null, request: Self.self).encode(self) }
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
