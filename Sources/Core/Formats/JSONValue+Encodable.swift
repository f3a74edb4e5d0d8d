extension JSONValue {
    /// Encodes a value, and leaves the form of each of its properties to a convention.
    public init(encoding value: some Encodable, by convention: any JSONConvention) throws {
        let node = JSONNode(convention)
        try value.encode(to: node)
        self = node.value
    }
}

/// A value under construction. It is a class because `Encodable` writes through references.
///
/// It is its own container for a single value or an array, and has `JSONMembersEncoder` for an
/// object.
private final class JSONNode: Encoder, SingleValueEncodingContainer, UnkeyedEncodingContainer {
    let convention: any JSONConvention
    var members: [JSONValue.Member] = []
    /// The members that are still being written, such as the associated values of an enum's case.
    var openMembers: [(name: String, node: JSONNode)] = []
    private var elements: [JSONNode] = []
    /// The value itself if it is single, and otherwise an empty one of its kind.
    private var shape = JSONValue.null

    init(_ convention: any JSONConvention) { self.convention = convention }

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }
    var count: Int { self.elements.count }

    var value: JSONValue {
        if !self.elements.isEmpty { return .array(self.elements.map(\.value)) }
        let members = self.members + self.openMembers.map { .init($0.name, $0.node.value) }
        guard !members.isEmpty else { return self.shape }
        return .object(
            self.convention.sortsMembers ? members.sorted { $0.name < $1.name } : members)
    }

    func container<Key>(keyedBy: Key.Type) -> KeyedEncodingContainer<Key> {
        self.shape = [:]
        return KeyedEncodingContainer(JSONMembersEncoder(node: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        self.shape = []
        return self
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    func encode(_ value: some Encodable) throws { self.store(try JSONValue(encoding: value)) }
    func encodeNil() { self.store(.null) }

    private func store(_ value: JSONValue) {
        (self.shape == [] ? self.addElement() : self).shape = value
    }

    private func addElement() -> JSONNode {
        let node = JSONNode(self.convention)
        self.elements.append(node)
        return node
    }

    func superEncoder() -> any Encoder { self.addElement() }
    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
        self.addElement().unkeyedContainer()
    }
    func nestedContainer<Key>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        self.addElement().container(keyedBy: type)
    }
}

private struct JSONMembersEncoder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let node: JSONNode
    var codingPath: [any CodingKey] { [] }

    private func add(_ value: (some Encodable)?, _ key: Key) throws {
        let convention = self.node.convention
        try convention.add(value, as: convention.name(of: key.stringValue), to: &self.node.members)
    }

    func encode(_ value: some Encodable, forKey key: Key) throws { try self.add(value, key) }
    func encodeNil(forKey key: Key) { _ = self.superEncoder(forKey: key) }

    // The standard library's versions of these drop a `nil`, which a convention may write as null.
    // It has one for each primitive type, and these are the types that the files API uses.
    func encodeIfPresent(_ value: String?, forKey key: Key) throws { try self.add(value, key) }
    func encodeIfPresent(_ value: Bool?, forKey key: Key) throws { try self.add(value, key) }
    func encodeIfPresent(_ value: Int?, forKey key: Key) throws { try self.add(value, key) }
    func encodeIfPresent(_ value: UInt64?, forKey key: Key) throws { try self.add(value, key) }
    func encodeIfPresent(_ value: Double?, forKey key: Key) throws { try self.add(value, key) }
    func encodeIfPresent(_ value: (some Encodable)?, forKey key: Key) throws {
        try self.add(value, key)
    }

    private func open(_ property: String) -> JSONNode {
        let node = JSONNode(self.node.convention)
        self.node.openMembers.append((node.convention.name(of: property), node))
        return node
    }

    func superEncoder() -> any Encoder { self.open("super") }
    func superEncoder(forKey key: Key) -> any Encoder { self.open(key.stringValue) }
    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
        self.open(key.stringValue).unkeyedContainer()
    }
    func nestedContainer<Inner>(keyedBy type: Inner.Type, forKey key: Key)
        -> KeyedEncodingContainer<Inner>
    { self.open(key.stringValue).container(keyedBy: type) }
}
