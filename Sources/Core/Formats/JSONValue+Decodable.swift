extension JSONValue {
    /// Decodes a value, and leaves the form of each of its properties to a convention.
    ///
    /// - Throws: The convention's errors, or another if this is the wrong kind of value.
    public func decode<Value: Decodable>(
        as type: Value.Type, by convention: any JSONConvention
    ) throws -> Value {
        try Value(from: JSONValueDecoder(value: self, convention: convention))
    }
}

private struct JSONValueDecoder: Decoder, SingleValueDecodingContainer {
    let value: JSONValue
    let convention: any JSONConvention
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key>(keyedBy: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard case .object = self.value else { throw JSONValue.Mismatch() }
        return KeyedDecodingContainer(
            JSONMembersDecoder(object: self.value, convention: self.convention))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard case .array(let elements) = self.value else { throw JSONValue.Mismatch() }
        return JSONElementsDecoder(rest: elements[...], convention: self.convention)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    func decodeNil() -> Bool { self.value == .null }
    func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try self.value.read(type) }
}

private struct JSONMembersDecoder<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let object: JSONValue
    let convention: any JSONConvention
    var codingPath: [any CodingKey] { [] }
    var allKeys: [Key] { self.object.names?.compactMap { Key(stringValue: $0) } ?? [] }

    private func name(_ key: Key) -> String { self.convention.name(of: key.stringValue) }

    func contains(_ key: Key) -> Bool { self.convention.hasMember(self.name(key), in: self.object) }
    func decodeNil(forKey key: Key) -> Bool { self.object[self.name(key)] == .null }

    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        try self.convention.decode(type, from: self.name(key), in: self.object)
    }

    func decodeIfPresent<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value? {
        guard self.contains(key) else { return nil }
        // For a double optional, null is a value. The standard library would take it for missing.
        if self.decodeNil(forKey: key), !(type is any ExpressibleByNilLiteral.Type) { return nil }
        return .some(try self.decode(type, forKey: key))
    }

    func superDecoder() -> any Decoder {
        JSONValueDecoder(value: self.object, convention: self.convention)
    }
    func superDecoder(forKey key: Key) throws -> any Decoder {
        guard let member = self.object[self.name(key)] else { throw JSONValue.Mismatch() }
        return JSONValueDecoder(value: member, convention: self.convention)
    }
    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
        try self.superDecoder(forKey: key).unkeyedContainer()
    }
    func nestedContainer<Inner>(keyedBy type: Inner.Type, forKey key: Key) throws
        -> KeyedDecodingContainer<Inner>
    { try self.superDecoder(forKey: key).container(keyedBy: type) }
}

private struct JSONElementsDecoder: UnkeyedDecodingContainer {
    /// The elements that haven't been decoded yet.
    var rest: ArraySlice<JSONValue>
    let convention: any JSONConvention
    var codingPath: [any CodingKey] { [] }
    var count: Int? { self.rest.endIndex }
    var currentIndex: Int { self.rest.startIndex }
    var isAtEnd: Bool { self.rest.isEmpty }

    private mutating func next() throws -> JSONValue {
        guard let element = self.rest.popFirst() else { throw JSONValue.Mismatch() }
        return element
    }

    mutating func decodeNil() throws -> Bool {
        try self.rest.first == .null && self.next() == .null
    }
    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        try self.next().read(type)
    }

    mutating func superDecoder() throws -> any Decoder {
        JSONValueDecoder(value: try self.next(), convention: self.convention)
    }
    mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
        try self.superDecoder().unkeyedContainer()
    }
    mutating func nestedContainer<Key>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key>
    { try self.superDecoder().container(keyedBy: type) }
}
