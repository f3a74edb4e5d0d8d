import Primitives

/// Why a field cannot be written.
package enum HeaderError: Error, Equatable, Sendable {
    /// The name is not a token.
    case malformedName(String)
    /// The value holds a control byte: a line end there would let its author write fields, or
    /// whole messages, of his own.
    case forbiddenByte(field: String)
    /// The transport writes this field itself, because it says how the message is framed.
    case reserved(String)
}

/// The fields of a message to be sent, kept as the text that goes out.
package struct HeaderBlock: Equatable, Sendable {
    /// Complete field lines, each with its CRLF.
    package private(set) var bytes: [UInt8] = []

    /// Those that say how a message is framed; written by whoever frames it.
    private static let reserved: [StaticString] = [
        "connection", "content-length", "date", "keep-alive", "transfer-encoding",
    ]

    package init() {}

    /// - Parameter capacityBytes: how long the text is likely to become.
    package init(capacityBytes: Int) { self.bytes.reserveCapacity(capacityBytes) }

    package var isEmpty: Bool { self.bytes.isEmpty }

    /// Adds field lines that another block has checked.
    package mutating func add(_ other: HeaderBlock) { self.bytes.append(contentsOf: other.bytes) }

    /// Adds a field line behind the others.
    package mutating func add(_ name: String, _ value: String) throws(HeaderError) {
        var value = value
        let error = value.withUTF8 { self.append(name, UnsafeRawBufferPointer($0)) }
        if let error { throw error }
    }

    /// The same for a value that need not be UTF-8.
    package mutating func add(_ name: String, bytes value: ArraySlice<UInt8>) throws(HeaderError) {
        if let error = value.withUnsafeBytes({ self.append(name, $0) }) { throw error }
    }

    /// Every answer has a dozen of these, so name and value are looked at where they lie.
    private mutating func append(_ name: String, _ value: UnsafeRawBufferPointer) -> HeaderError? {
        var text = name
        return text.withUTF8 { name in
            var isToken = !name.isEmpty
            for byte in name { isToken = isToken && ByteClass.isToken(byte) }
            guard isToken else { return .malformedName(String(decoding: name, as: UTF8.self)) }
            for reserved in Self.reserved where Self.isSame(reserved, name) {
                return .reserved(reserved.description)
            }
            var isValue = true
            for byte in value { isValue = isValue && ByteClass.isFieldValue(byte) }
            guard isValue else {
                return .forbiddenByte(field: String(decoding: name, as: UTF8.self))
            }
            self.bytes.append(contentsOf: name)
            self.bytes.append(ByteClass.colon)
            self.bytes.append(ByteClass.space)
            self.bytes.append(contentsOf: value)
            self.endLine()
            return nil
        }
    }

    private static func isSame(_ reserved: StaticString, _ name: UnsafeBufferPointer<UInt8>) -> Bool
    {
        guard reserved.utf8CodeUnitCount == name.count else { return false }
        for place in 0..<name.count
        where ByteClass.lowered(name[place]) != reserved.utf8Start[place] {
            return false
        }
        return true
    }

    private mutating func endLine() {
        self.bytes.append(ByteClass.carriageReturn)
        self.bytes.append(ByteClass.lineFeed)
    }

    private mutating func begin(_ name: StaticString) {
        self.bytes.append(
            contentsOf: UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount))
        self.bytes.append(ByteClass.colon)
        self.bytes.append(ByteClass.space)
    }

    /// Adds a field whose value is a number, and which therefore cannot go wrong.
    package mutating func add(_ name: StaticString, number: some BinaryInteger) {
        self.add(known: name, "\(number)")
    }

    /// Adds a field whose value this module has made.
    mutating func add(known name: StaticString, _ value: String) {
        self.begin(name)
        self.bytes.append(contentsOf: value.utf8)
        self.endLine()
    }

    /// Adds a moment in the form that all date fields have.
    package mutating func add(_ name: StaticString, date: Timestamp) {
        self.begin(name)
        HTTPDate.append(date, to: &self.bytes)
        self.endLine()
    }

    package mutating func add(etag: ETag) {
        self.begin("ETag")
        if etag.isWeak { self.bytes.append(contentsOf: "W/".utf8) }
        self.bytes.append(ByteClass.quote)
        self.bytes.append(contentsOf: etag.opaque.utf8)
        self.bytes.append(ByteClass.quote)
        self.endLine()
    }

    package mutating func add(_ range: ContentRange) {
        self.add(known: "Content-Range", range.description)
    }
}
