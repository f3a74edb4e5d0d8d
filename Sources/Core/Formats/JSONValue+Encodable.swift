extension JSONValue {
    /// Encodes an `Encodable` value, with object members sorted by name.
    ///
    /// - Throws: An error if the value contains a floating-point number, which is unsupported.
    public init(encoding value: some Encodable) throws {
        let node = JSONNode()
        try node.write(value)
        self = node.value
    }

    /// The value contains a floating-point number.
    fileprivate struct Unsupported: Error {}
}

/// A value under construction. It is a class because `Encodable` writes through references.
private final class JSONNode {
    private var single = JSONValue.null
    private var members: [(name: String, node: JSONNode)]?
    private var elements: [JSONNode]?

    var elementCount: Int { self.elements?.count ?? 0 }

    var value: JSONValue {
        if let members = self.members {
            return .object(
                members.sorted { $0.name < $1.name }.map {
                    JSONValue.Member($0.name, $0.node.value)
                })
        }
        if let elements = self.elements { return .array(elements.map(\.value)) }
        return self.single
    }

    func write(_ value: some Encodable) throws {
        switch value {
        case let text as String: self.single = .text(text)
        case let flag as Bool: self.single = .bool(flag)
        case let number as any BinaryInteger: self.single = .number("\(number)")
        case is any BinaryFloatingPoint: throw JSONValue.Unsupported()
        default: try value.encode(to: JSONValueEncoder(node: self))
        }
    }

    func beginObject() { if self.members == nil { self.members = [] } }
    func beginArray() { if self.elements == nil { self.elements = [] } }

    func addMember(_ name: String) -> JSONNode {
        let node = JSONNode()
        self.members?.append((name, node))
        return node
    }

    func addElement() -> JSONNode {
        let node = JSONNode()
        self.elements?.append(node)
        return node
    }
}

private struct JSONValueEncoder: Encoder, SingleValueEncodingContainer {
    let node: JSONNode
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        self.node.beginObject()
        return KeyedEncodingContainer(JSONMembersEncoder<Key>(node: self.node))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        self.node.beginArray()
        return JSONElementsEncoder(node: self.node)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    /// Does nothing, since a new node is already null.
    func encodeNil() {}
    func encode<Value: Encodable>(_ value: Value) throws { try self.node.write(value) }
}

private struct JSONMembersEncoder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let node: JSONNode
    var codingPath: [any CodingKey] { [] }

    func encodeNil(forKey key: Key) { _ = self.node.addMember(key.stringValue) }

    func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
        try self.node.addMember(key.stringValue).write(value)
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> {
        self.encoder(for: key).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
        self.encoder(for: key).unkeyedContainer()
    }

    func superEncoder() -> any Encoder {
        JSONValueEncoder(node: self.node.addMember("super"))
    }

    func superEncoder(forKey key: Key) -> any Encoder { self.encoder(for: key) }

    private func encoder(for key: Key) -> JSONValueEncoder {
        JSONValueEncoder(node: self.node.addMember(key.stringValue))
    }
}

private struct JSONElementsEncoder: UnkeyedEncodingContainer {
    let node: JSONNode
    var codingPath: [any CodingKey] { [] }
    var count: Int { self.node.elementCount }

    func encodeNil() { _ = self.node.addElement() }

    func encode<Value: Encodable>(_ value: Value) throws {
        try self.node.addElement().write(value)
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type
    ) -> KeyedEncodingContainer<Nested> {
        JSONValueEncoder(node: self.node.addElement()).container(keyedBy: type)
    }

    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
        JSONValueEncoder(node: self.node.addElement()).unkeyedContainer()
    }

    func superEncoder() -> any Encoder { JSONValueEncoder(node: self.node.addElement()) }
}
