import Primitives

/// Parses small XML 1.0 documents: namespaced elements and attributes, text, the five predefined
/// entities, character references, comments, processing instructions and CDATA sections. DTDs are
/// rejected, which prevents entity expansion and external entity attacks.
///
/// FoundationXML is not used because a crafted document can make it trap.
struct XMLReader {
    static let xmlSpace = "http://www.w3.org/XML/1998/namespace"
    private static let xmlnsSpace = "http://www.w3.org/2000/xmlns/"
    private static let initialSpaces = [ArraySlice("xml".utf8): Self.xmlSpace]

    /// An element whose end tag has not been reached.
    private struct Open {
        var element: XMLElement
        /// The qualified name, including any prefix.
        let tag: ArraySlice<UInt8>
        /// The namespaces in scope, by prefix. The default namespace has the empty prefix.
        let spaces: [ArraySlice<UInt8>: String]
    }

    private let bytes: [UInt8]
    private let isStored: Bool
    private var position = 0
    private var open: [Open] = []

    init(_ bytes: [UInt8], isStored: Bool) { (self.bytes, self.isStored) = (bytes, isStored) }

    private enum Token {
        case text(String)
        case opened(Open, isEmpty: Bool)
        case closed(ArraySlice<UInt8>)
        case ignored
    }

    private var malformed: XMLElement.Failure { .malformed(offset: self.position) }

    mutating func readDocument(elementLimit: Int) throws(XMLElement.Failure) -> XMLElement {
        // If the whole input is valid UTF-8, so is every range between ASCII delimiters.
        guard String(validatingBytes: self.bytes[...]) != nil else { throw self.malformed }
        var elementCount = 0
        while self.position < self.bytes.count {
            switch try self.readToken() {
            case .text(let text):
                if self.open.isEmpty {
                    guard text.utf8.allSatisfy(Self.isWhitespace) else { throw self.malformed }
                } else if !text.isEmpty {
                    self.open[self.open.count - 1].element.append(text)
                }
            case .opened(let element, let isEmpty):
                elementCount += 1 + element.element.attributes.count
                guard self.open.count < XMLElement.depthLimit else {
                    throw .tooDeep(limit: XMLElement.depthLimit)
                }
                guard elementCount <= elementLimit else {
                    throw .tooManyElements(limit: elementLimit)
                }
                self.open.append(element)
                if isEmpty, let root = try self.close(element.tag) { return root }
            case .closed(let tag):
                if let root = try self.close(tag) { return root }
            case .ignored: break
            }
        }
        throw self.malformed
    }

    /// Closes the innermost element, and returns it if it is the root.
    private mutating func close(_ tag: ArraySlice<UInt8>) throws(XMLElement.Failure) -> XMLElement?
    {
        guard let closed = self.open.popLast(), closed.tag == tag else {
            throw self.malformed
        }
        // References, sections, comments and children can each divide a run of marks.
        try self.check(closed.element.text)
        if self.open.isEmpty {
            try self.readEnd()
            return closed.element
        }
        self.open[self.open.count - 1].element.contents.append(.element(closed.element))
        return nil
    }

    private func check(_ text: String) throws(XMLElement.Failure) {
        guard self.isStored || OutsideText.allows(text) else { throw .excessiveText }
    }

    /// Checks that only whitespace and comments follow the root element.
    private mutating func readEnd() throws(XMLElement.Failure) {
        while self.position < self.bytes.count {
            switch try self.readToken() {
            case .ignored: continue
            case .text(let text) where text.utf8.allSatisfy(Self.isWhitespace): continue
            case .text, .opened, .closed: throw self.malformed
            }
        }
    }

    private mutating func readToken() throws(XMLElement.Failure) -> Token {
        guard self.bytes[self.position] == UInt8(ascii: "<") else {
            let start = self.position
            while let byte = self.next, byte != UInt8(ascii: "<") { self.position += 1 }
            return .text(try self.resolve(self.bytes[start..<self.position]))
        }
        if self.take("<!--") {
            _ = try self.readThrough("-->")
            return .ignored
        }
        if self.take("<![CDATA[") {
            return .text(String(decoding: try self.readThrough("]]>"), as: UTF8.self))
        }
        if self.take("<?") {
            _ = try self.readThrough("?>")
            return .ignored
        }
        if self.take("</") {
            let name = try self.readName()
            self.skipWhitespace()
            guard self.take(">") else { throw self.malformed }
            return .closed(name)
        }
        self.position += 1
        return try self.readStart()
    }

    /// Reads the rest of a start tag.
    private mutating func readStart() throws(XMLElement.Failure) -> Token {
        let tag = try self.readName()
        var spaces = self.open.last?.spaces ?? Self.initialSpaces
        var attributes: [(name: ArraySlice<UInt8>, value: String)] = []
        var isEmpty = false
        var count = 0
        while true {
            self.skipWhitespace()
            isEmpty = self.take("/>")
            if isEmpty || self.take(">") { break }
            let name = try self.readName()
            let value = try self.readValue()
            try self.check(value)
            let isDefault = name.elementsEqual("xmlns".utf8)
            let isDeclaration = isDefault || name.starts(with: "xmlns:".utf8)
            guard !isDeclaration || value.utf8.count <= XMLElement.maxNameBytes else {
                throw .nameTooLong(limit: XMLElement.maxNameBytes)
            }
            // A repeated declaration adds to neither collection.
            count += 1
            guard max(count, attributes.count + spaces.count) < XMLElement.maxAttributes else {
                throw .tooManyAttributes(limit: XMLElement.maxAttributes)
            }
            // Otherwise each child of a full dictionary could make it hash all prefixes again.
            if isDeclaration { spaces.reserveCapacity(XMLElement.maxAttributes) }
            if isDefault {
                spaces[[]] = value
            } else if isDeclaration {
                // A prefix can't be undeclared (Namespaces in XML 1.0 §5).
                guard !value.isEmpty else { throw self.malformed }
                spaces[name.dropFirst(6)] = value
            } else {
                attributes.append((name, value))
            }
        }
        var element = XMLElement(fullName: try self.name(tag, in: spaces, isAttribute: false))
        // Written back, a reserved or repeated name would make a document that other parsers reject
        // (Namespaces in XML 1.0 §3, §6.3).
        guard
            ![Self.xmlSpace, Self.xmlnsSpace].contains(where: element.fullName.space.hasSameBytes)
        else {
            throw self.malformed
        }
        for (name, value) in attributes {
            let name = try self.name(name, in: spaces, isAttribute: true)
            guard !name.space.hasSameBytes(as: Self.xmlnsSpace),
                !element.attributes.contains(where: { $0.name == name })
            else { throw self.malformed }
            element.attributes.append(XMLElement.Attribute(name: name, value: value))
        }
        return .opened(Open(element: element, tag: tag, spaces: spaces), isEmpty: isEmpty)
    }

    private mutating func readValue() throws(XMLElement.Failure) -> String {
        self.skipWhitespace()
        guard self.take("=") else { throw self.malformed }
        self.skipWhitespace()
        let isDouble = self.take("\"")
        guard isDouble || self.take("'") else { throw self.malformed }
        return try self.resolve(try self.readThrough(isDouble ? "\"" : "'"))
    }

    private func name(
        _ bytes: ArraySlice<UInt8>, in spaces: [ArraySlice<UInt8>: String], isAttribute: Bool
    ) throws(XMLElement.Failure) -> XMLName {
        // No name has a colon, so a second one makes the local name invalid.
        let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
        let local = String(
            decoding: bytes[(colon.map { $0 + 1 } ?? bytes.startIndex)...], as: UTF8.self)
        guard Self.isName(local) else { throw self.malformed }
        guard let colon else { return XMLName(isAttribute ? "" : spaces[[]] ?? "", local) }
        let prefix = bytes[..<colon]
        guard Self.isName(String(decoding: prefix, as: UTF8.self)), let space = spaces[prefix]
        else { throw self.malformed }
        return XMLName(space, local)
    }

    /// The characters that may begin a name, and those that may only follow (XML 1.0 §2.3).
    private static let nameStarts: [ClosedRange<UInt32>] = [
        0x61...0x7a, 0x41...0x5a, 0x5f...0x5f, 0xc0...0xd6, 0xd8...0xf6, 0xf8...0x2ff,
        0x370...0x37d, 0x37f...0x1fff, 0x200c...0x200d, 0x2070...0x218f, 0x2c00...0x2fef,
        0x3001...0xd7ff, 0xf900...0xfdcf, 0xfdf0...0xfffd, 0x10000...0xeffff,
    ]
    private static let nameFollowers: [ClosedRange<UInt32>] = [
        0x2d...0x2e, 0x30...0x39, 0xb7...0xb7, 0x300...0x36f, 0x203f...0x2040,
    ]

    private static func isName(_ name: String) -> Bool {
        !name.isEmpty
            && name.unicodeScalars.enumerated().allSatisfy { index, scalar in
                Self.nameStarts.contains { $0 ~= scalar.value }
                    || index > 0 && Self.nameFollowers.contains { $0 ~= scalar.value }
            }
    }

    /// Reads a qualified name.
    private mutating func readName() throws(XMLElement.Failure) -> ArraySlice<UInt8> {
        let start = self.position
        while let byte = self.next, Self.isNameByte(byte) { self.position += 1 }
        guard self.position - start <= XMLElement.maxNameBytes else {
            throw .nameTooLong(limit: XMLElement.maxNameBytes)
        }
        guard self.position > start else { throw self.malformed }
        return self.bytes[start..<self.position]
    }

    // MARK: References

    private static let maxReferenceBytes = "&#x010FFFF;".utf8.count
    private static let entities: [String: String] = [
        "amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'",
    ]

    private func resolve(_ text: ArraySlice<UInt8>) throws(XMLElement.Failure) -> String {
        var resolved = ""
        var rest = text
        while let mark = rest.firstIndex(of: UInt8(ascii: "&")) {
            resolved += String(decoding: rest[..<mark], as: UTF8.self)
            guard
                let end = rest[mark...].prefix(Self.maxReferenceBytes).firstIndex(
                    of: UInt8(ascii: ";"))
            else {
                throw .malformed(offset: mark)
            }
            let name = String(decoding: rest[(mark + 1)..<end], as: UTF8.self)
            guard let value = Self.entities[name] ?? Self.character(name) else {
                throw .malformed(offset: mark)
            }
            resolved += value
            rest = rest[(end + 1)...]
        }
        return resolved + String(decoding: rest, as: UTF8.self)
    }

    /// Resolves a character reference such as `#13` or `#xd`. Control characters are accepted,
    /// because object keys may contain them and clients have no other way to express them.
    private static func character(_ name: String) -> String? {
        guard name.utf8.first == UInt8(ascii: "#") else { return nil }
        let digits = name.dropFirst()
        let isHexadecimal = digits.utf8.first == UInt8(ascii: "x")
        let number = isHexadecimal ? digits.dropFirst() : digits
        guard number.utf8.count <= 7, number.utf8.first != UInt8(ascii: "+"),
            let value = UInt32(number, radix: isHexadecimal ? 16 : 10), value > 0,
            let scalar = Unicode.Scalar(value)
        else { return nil }
        return String(Character(scalar))
    }

    // MARK: Bytes

    private var next: UInt8? {
        self.position < self.bytes.count ? self.bytes[self.position] : nil
    }

    @discardableResult
    private mutating func take(_ mark: StaticString) -> Bool {
        let count = mark.utf8CodeUnitCount
        guard count <= self.bytes.count - self.position else { return false }
        for offset in 0..<count where self.bytes[self.position + offset] != mark.utf8Start[offset] {
            return false
        }
        self.position += count
        return true
    }

    /// Returns the bytes before `mark`, and continues after it.
    private mutating func readThrough(
        _ mark: StaticString
    ) throws(XMLElement.Failure) -> ArraySlice<UInt8> {
        let start = self.position
        while self.position < self.bytes.count {
            let end = self.position
            if self.take(mark) { return self.bytes[start..<end] }
            self.position += 1
        }
        throw self.malformed
    }

    private mutating func skipWhitespace() {
        while let byte = self.next, Self.isWhitespace(byte) { self.position += 1 }
    }

    private static func isWhitespace(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0x09 || byte == 0x0a || byte == 0x0d
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"),
            UInt8(ascii: "."), UInt8(ascii: ":"), 0x80...0xff:
            true
        default: false
        }
    }
}
