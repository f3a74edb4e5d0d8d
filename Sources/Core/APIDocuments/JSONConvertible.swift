import Formats
import Primitives

/// A document, or the value of one of its members.
public protocol JSONConvertible: Codable, Sendable {
    /// Returns `nil` if a value has the wrong type or is missing. Unknown members are ignored.
    init?(json: JSONValue)
    var json: JSONValue { get }

    /// Decodes a value in a request.
    ///
    /// - Throws: `RequestError`.
    init(request json: JSONValue) throws
    /// What a valid value is, such as `a string`.
    static var expectation: String { get }

    // Only property wrappers implement these two.
    init?(member name: String, of object: JSONValue)
    func add(to members: inout [JSONValue.Member], as name: String)
}

extension JSONConvertible {
    public static var expectation: String { "an object" }

    public init(request json: JSONValue) throws {
        guard let value = Self(json: json) else {
            throw RequestError("must be \(Self.expectation)")
        }
        self = value
    }

    public init?(member name: String, of object: JSONValue) {
        guard let json = object[name] else { return nil }
        self.init(json: json)
    }

    public func add(to members: inout [JSONValue.Member], as name: String) {
        members.append(.init(name, self.json))
    }
}

extension String: JSONConvertible {
    public static let expectation = "a string"
    public var json: JSONValue { .text(self) }
    public init?(json: JSONValue) {
        if case .text(let text) = json { self = text } else { return nil }
    }
}

extension Bool: JSONConvertible {
    public static let expectation = "true or false"
    public var json: JSONValue { .bool(self) }
    public init?(json: JSONValue) {
        if case .bool(let flag) = json { self = flag } else { return nil }
    }
}

extension Int: JSONConvertible {
    public var json: JSONValue { .integer(self) }
    public init?(json: JSONValue) {
        if case .number(let digits) = json { self.init(digits) } else { return nil }
    }
}

extension Double: JSONConvertible {
    public var json: JSONValue { .number("\(self)") }
    public init?(json: JSONValue) {
        if case .number(let digits) = json { self.init(digits) } else { return nil }
    }
}

/// A size is sent as a string if JavaScript can't represent it exactly.
extension UInt64: JSONConvertible {
    public static let expectation = "a whole number"
    public var json: JSONValue { self <= 1 << 53 ? .number(String(self)) : .text(String(self)) }
    public init?(json: JSONValue) {
        if case .number(let digits) = json { self.init(digits) } else { self.init(json.text ?? "") }
    }
}

extension Optional: JSONConvertible where Wrapped: JSONConvertible {
    public static var expectation: String { Wrapped.expectation }
    public var json: JSONValue { self?.json ?? .null }
    public init?(json: JSONValue) {
        self = Wrapped(json: json)
        guard self != nil || json == .null else { return nil }
    }
}

extension Array: JSONConvertible where Element: JSONConvertible {
    public var json: JSONValue { .array(self.map { $0.json }) }
    public init?(json: JSONValue) {
        guard case .array(let values) = json else { return nil }
        self = values.compactMap { Element(json: $0) }
        guard self.count == values.count else { return nil }
    }

    public init(request json: JSONValue) throws {
        guard case .array(let values) = json else { throw RequestError("must be an array") }
        self = try values.enumerated().map { index, value in
            do { return try Element(request: value) } catch let error as RequestError {
                throw error.within(entry: index)
            }
        }
    }
}

/// A member that is left out if it is `nil`.
@propertyWrapper @Memberwise public struct Omittable<Value: JSONConvertible>: CustomJSON {
    public var wrappedValue: Value?

    public var json: JSONValue { self.wrappedValue.json }
    public init(json: JSONValue) { self.wrappedValue = Value(json: json) }

    public init?(member name: String, of object: JSONValue) {
        guard let json = object[name] else { return }
        guard let value = Value(json: json) else { return nil }
        self.wrappedValue = value
    }

    public func add(to members: inout [JSONValue.Member], as name: String) {
        self.wrappedValue?.add(to: &members, as: name)
    }
}

/// A document whose members are part of the enclosing one, as with OpenAPI's `allOf`.
@propertyWrapper @Memberwise public struct Flattened<Value: APIDocument>: CustomJSON {
    public var wrappedValue: Value

    public var json: JSONValue { self.wrappedValue.json }
    public init?(member name: String, of object: JSONValue) { self.init(json: object) }
    public init?(json: JSONValue) {
        guard let value = Value(json: json) else { return nil }
        self.wrappedValue = value
    }

    public func add(to members: inout [JSONValue.Member], as name: String) {
        if case .object(let own) = self.json { members += own }
    }
}

/// An object with arbitrary names, in order.
@Memberwise public struct NamedValues<Value: JSONConvertible>: CustomJSON {
    @Label("_") public let pairs: [(String, Value)]

    public var json: JSONValue { .object(self.pairs.map { .init($0, $1.json) }) }
    public init?(json: JSONValue) {
        guard case .object(let members) = json else { return nil }
        self.pairs = members.compactMap { pair in Value(json: pair.value).map { (pair.name, $0) } }
        guard self.pairs.count == members.count else { return nil }
    }
}

/// A document that the API lists as `{"<listName>": […]}`.
public protocol ListedDocument: APIDocument {
    static var listName: String { get }
}

/// A response that consists of one list.
@Memberwise public struct DocumentList<Element: ListedDocument>: CustomJSON {
    @Label("_") public let elements: [Element]

    public var json: JSONValue { [Element.listName: self.elements.json] }
    public init?(json: JSONValue) {
        guard let elements = [Element](member: Element.listName, of: json) else { return nil }
        self.elements = elements
    }
}

/// A page of a list. The last one has no cursor.
public protocol PagedDocument: APIDocument {
    var nextCursor: String? { get }
}

/// A response that consists of one page of a list.
public struct DocumentPage<Element: ListedDocument>: CustomJSON, PagedDocument {
    public let elements: [Element]
    public let nextCursor: String?

    public init(_ elements: [Element], nextCursor: String?) {
        self.elements = elements
        self.nextCursor = nextCursor
    }

    public init?(json: JSONValue) {
        let cursor: JSONValue = json["next_cursor"] ?? JSONValue.null
        guard let list = DocumentList<Element>(json: json),
            json.names?.contains("next_cursor") == true,
            cursor == JSONValue.null || cursor.text != nil
        else { return nil }
        self.init(list.elements, nextCursor: cursor.text)
    }

    public var json: JSONValue {
        [Element.listName: self.elements.json, "next_cursor": self.nextCursor.json]
    }
}

/// The result for one entry of a request that has many.
public enum EntryResult<Value: APIDocument>: CustomJSON {
    case success(Value)
    case failure(ProblemDocument)

    public var json: JSONValue {
        switch self {
        case .success(let value): value.json
        case .failure(let problem): ["problem": problem.json]
        }
    }

    public init?(json: JSONValue) {
        let failure = json["problem"].map { ProblemDocument(json: $0).map(Self.failure) }
        guard let result = failure ?? Value(json: json).map(Self.success) else { return nil }
        self = result
    }
}
