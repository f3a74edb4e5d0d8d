import Formats
import Primitives

/// A document, or the value of one of its members.
package protocol JSONConvertible: Codable, Sendable {
    /// Returns `nil` if a value has the wrong type or is missing. Unknown members are ignored.
    init?(json: JSONValue)
    var json: JSONValue { get }

    // Only property wrappers implement these two.
    init?(member name: String, of object: JSONValue)
    func add(to members: inout [JSONValue.Member], as name: String)
}

extension JSONConvertible {
    package init?(member name: String, of object: JSONValue) {
        guard let json = object[name] else { return nil }
        self.init(json: json)
    }

    package func add(to members: inout [JSONValue.Member], as name: String) {
        members.append(.init(name, self.json))
    }
}

extension String: JSONConvertible {
    package var json: JSONValue { .text(self) }
    package init?(json: JSONValue) {
        if case .text(let text) = json { self = text } else { return nil }
    }
}

extension Bool: JSONConvertible {
    package var json: JSONValue { .bool(self) }
    package init?(json: JSONValue) {
        if case .bool(let flag) = json { self = flag } else { return nil }
    }
}

extension Int: JSONConvertible {
    package var json: JSONValue { .integer(self) }
    package init?(json: JSONValue) {
        if case .number(let digits) = json { self.init(digits) } else { return nil }
    }
}

extension Double: JSONConvertible {
    package var json: JSONValue { .number("\(self)") }
    package init?(json: JSONValue) {
        if case .number(let digits) = json { self.init(digits) } else { return nil }
    }
}

/// A size is sent as a string if JavaScript can't represent it exactly.
extension UInt64: JSONConvertible {
    package var json: JSONValue { self <= 1 << 53 ? .number(String(self)) : .text(String(self)) }
    package init?(json: JSONValue) {
        if case .number(let digits) = json { self.init(digits) } else { self.init(json.text ?? "") }
    }
}

extension Optional: JSONConvertible where Wrapped: JSONConvertible {
    package var json: JSONValue { self?.json ?? .null }
    package init?(json: JSONValue) {
        self = Wrapped(json: json)
        guard self != nil || json == .null else { return nil }
    }
}

extension Array: JSONConvertible where Element: JSONConvertible {
    package var json: JSONValue { .array(self.map { $0.json }) }
    package init?(json: JSONValue) {
        guard case .array(let values) = json else { return nil }
        self = values.compactMap { Element(json: $0) }
        guard self.count == values.count else { return nil }
    }
}

/// A member that is left out if it is `nil`.
@propertyWrapper @Memberwise package struct Omittable<Value: JSONConvertible>: CustomJSON {
    package var wrappedValue: Value?

    package var json: JSONValue { self.wrappedValue.json }
    package init(json: JSONValue) { self.wrappedValue = Value(json: json) }

    package init?(member name: String, of object: JSONValue) {
        guard let json = object[name] else { return }
        guard let value = Value(json: json) else { return nil }
        self.wrappedValue = value
    }

    package func add(to members: inout [JSONValue.Member], as name: String) {
        self.wrappedValue?.add(to: &members, as: name)
    }
}

/// A document whose members are part of the enclosing one, as with OpenAPI's `allOf`.
@propertyWrapper @Memberwise package struct Flattened<Value: APIDocument>: CustomJSON {
    package var wrappedValue: Value

    package var json: JSONValue { self.wrappedValue.json }
    package init?(member name: String, of object: JSONValue) { self.init(json: object) }
    package init?(json: JSONValue) {
        guard let value = Value(json: json) else { return nil }
        self.wrappedValue = value
    }

    package func add(to members: inout [JSONValue.Member], as name: String) {
        if case .object(let own) = self.json { members += own }
    }
}

/// An object with arbitrary names, in order.
@Memberwise package struct NamedValues<Value: JSONConvertible>: CustomJSON {
    @Label("_") package let pairs: [(String, Value)]

    package var json: JSONValue { .object(self.pairs.map { .init($0, $1.json) }) }
    package init?(json: JSONValue) {
        guard case .object(let members) = json else { return nil }
        self.pairs = members.compactMap { pair in Value(json: pair.value).map { (pair.name, $0) } }
        guard self.pairs.count == members.count else { return nil }
    }
}

/// A document that the API lists as `{"<listName>": […]}`.
package protocol ListedDocument: APIDocument {
    static var listName: String { get }
}

/// A response that consists of one list.
@Memberwise package struct DocumentList<Element: ListedDocument>: CustomJSON {
    @Label("_") package let elements: [Element]

    package var json: JSONValue { [Element.listName: self.elements.json] }
    package init?(json: JSONValue) {
        guard let elements = [Element](member: Element.listName, of: json) else { return nil }
        self.elements = elements
    }
}

/// A page of a list. The last one has no cursor.
package protocol PagedDocument: APIDocument {
    var nextCursor: String? { get }
}

/// The result for one entry of a request that has many.
package enum EntryResult<Value: APIDocument>: CustomJSON {
    case success(Value)
    case failure(ProblemDocument)

    package var json: JSONValue {
        switch self {
        case .success(let value): value.json
        case .failure(let problem): ["problem": problem.json]
        }
    }

    package init?(json: JSONValue) {
        let failure = json["problem"].map { ProblemDocument(json: $0).map(Self.failure) }
        guard let result = failure ?? Value(json: json).map(Self.success) else { return nil }
        self = result
    }
}
