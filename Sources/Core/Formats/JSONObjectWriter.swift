import Primitives

/// Encodes an object member by member, for lists that are too long to build a `JSONValue` and a
/// `String` for each member. Names must need no escaping.
public struct JSONObjectWriter: Equatable, Sendable {
    private var bytes: [UInt8] = []

    public init(capacityBytes: Int) { self.bytes.reserveCapacity(capacityBytes) }

    /// The object with the members added so far.
    public var value: JSONValue { .encodedObject(self.bytes) }

    public mutating func add(_ name: String, _ value: JSONValue) {
        self.begin(name, then: "\":")
        value.write(to: &self.bytes)
    }

    /// Adds a string that needs no escaping, such as a time or a hash. `append` writes its content.
    public mutating func add(_ name: String, plain append: (inout [UInt8]) -> Void) {
        self.begin(name, then: "\":\"")
        append(&self.bytes)
        self.bytes.append(UInt8(ascii: "\""))
    }

    /// Adds any string. `append` writes its UTF-8, which is then escaped.
    public mutating func add(_ name: String, text append: (inout [UInt8]) -> Void) {
        self.add(
            name,
            plain: { bytes in
                let start = bytes.count
                append(&bytes)
                guard !bytes[start...].withUnsafeBufferPointer(JSONValue.isPlain) else { return }
                let text = Array(bytes[start...])
                bytes.removeLast(text.count)
                text.withUnsafeBufferPointer { JSONValue.escape($0, to: &bytes) }
            })
    }

    @inline(__always) private mutating func begin(_ name: String, then rest: StaticString) {
        if self.bytes.isEmpty {
            self.bytes.append(literal: "\"")
        } else {
            self.bytes.append(literal: ",\"")
        }
        self.bytes.append(utf8Of: name)
        self.bytes.append(literal: rest)
    }
}
