extension JSONValue {
    /// A Swift value as its `Encodable` describes it, with members in the order of their names.
    ///
    /// Throws for fractions, which nothing here has.
    package init(encoding value: some Encodable) throws {
        let place = JSONPlace()
        try place.write(value)
        self = place.value
    }

    /// What `Encodable` cannot describe.
    fileprivate struct Unsupported: Error {}
}

/// Where one value of a document is put together. `Encodable` writes to an encoder by reference.
private final class JSONPlace {
    private var single = JSONValue.null
    private var members: [(name: String, place: JSONPlace)]?
    private var elements: [JSONPlace]?

    var elementCount: Int { self.elements?.count ?? 0 }

    var value: JSONValue {
        if let members = self.members {
            return .object(
                members.sorted { $0.name < $1.name }.map {
                    JSONValue.Member($0.name, $0.place.value)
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
        default: try value.encode(to: JSONValueEncoder(place: self))
        }
    }

    func beginObject() { if self.members == nil { self.members = [] } }
    func beginArray() { if self.elements == nil { self.elements = [] } }

    func addMember(_ name: String) -> JSONPlace {
        let place = JSONPlace()
        self.members?.append((name, place))
        return place
    }

    func addElement() -> JSONPlace {
        let place = JSONPlace()
        self.elements?.append(place)
        return place
    }
}

private struct JSONValueEncoder: Encoder, SingleValueEncodingContainer {
    let place: JSONPlace
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        self.place.beginObject()
        return KeyedEncodingContainer(JSONMembersEncoder<Key>(place: self.place))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        self.place.beginArray()
        return JSONElementsEncoder(place: self.place)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    /// A new place is null.
    func encodeNil() {}
    func encode<Value: Encodable>(_ value: Value) throws { try self.place.write(value) }
}

private struct JSONMembersEncoder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let place: JSONPlace
    var codingPath: [any CodingKey] { [] }

    func encodeNil(forKey key: Key) { _ = self.place.addMember(key.stringValue) }

    func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
        try self.place.addMember(key.stringValue).write(value)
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
        JSONValueEncoder(place: self.place.addMember("super"))
    }

    func superEncoder(forKey key: Key) -> any Encoder { self.encoder(for: key) }

    private func encoder(for key: Key) -> JSONValueEncoder {
        JSONValueEncoder(place: self.place.addMember(key.stringValue))
    }
}

private struct JSONElementsEncoder: UnkeyedEncodingContainer {
    let place: JSONPlace
    var codingPath: [any CodingKey] { [] }
    var count: Int { self.place.elementCount }

    func encodeNil() { _ = self.place.addElement() }

    func encode<Value: Encodable>(_ value: Value) throws {
        try self.place.addElement().write(value)
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type
    ) -> KeyedEncodingContainer<Nested> {
        JSONValueEncoder(place: self.place.addElement()).container(keyedBy: type)
    }

    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
        JSONValueEncoder(place: self.place.addElement()).unkeyedContainer()
    }

    func superEncoder() -> any Encoder { JSONValueEncoder(place: self.place.addElement()) }
}
