import Primitives

/// Writes an XML 1.0 document as UTF-8.
///
/// To stream a long document, `open` its root element, call `takeBytes()` whenever enough has
/// accumulated, and finally `close` the root.
public struct XMLWriter: Sendable {
    /// How to write the characters that XML 1.0 forbids (§2.2), mostly control characters.
    public enum InvalidCharacters: Sendable {
        /// As character references, like Amazon S3. Strict parsers reject these, so clients that
        /// list such keys ask for `encoding-type=url`.
        case reference
        /// As U+FFFD, which keeps the document well-formed.
        case replace
    }

    /// Pairs of a prefix and its namespace.
    public typealias Prefixes = KeyValuePairs<String, String>

    public private(set) var bytes: [UInt8]
    private let invalidCharacters: InvalidCharacters
    private let prefixes: Prefixes

    private static let declaration = Array("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n".utf8)

    /// Creates a writer.
    ///
    /// - Parameter prefixes: The namespace prefixes that `open` declares and that elements with an
    ///   `XMLName` use. The prefix `x` is reserved.
    public init(
        hasDeclaration: Bool = true, invalidCharacters: InvalidCharacters = .reference,
        prefixes: Prefixes = [:]
    ) {
        self.bytes = hasDeclaration ? Self.declaration : []
        self.invalidCharacters = invalidCharacters
        self.prefixes = prefixes
    }

    /// Returns what `content` writes as a well-formed string without an XML declaration.
    public static func fragment(_ content: (inout XMLWriter) -> Void) -> String {
        var xml = XMLWriter(hasDeclaration: false, invalidCharacters: .replace)
        content(&xml)
        return String(decoding: xml.bytes, as: UTF8.self)
    }

    // MARK: Streaming

    /// Writes the start tag of the root element, which declares the writer's prefixes.
    public mutating func open(_ name: StaticString) {
        self.append("<")
        self.append(name)
        for (prefix, space) in self.prefixes { self.attribute("xmlns:\(prefix)", space) }
        self.append(">")
    }

    /// Writes an end tag.
    public mutating func close(_ name: StaticString) {
        self.append("</")
        self.append(name)
        self.append(">")
    }

    /// Removes and returns the bytes written so far.
    public mutating func takeBytes() -> [UInt8] {
        defer { self.bytes = [] }
        return self.bytes
    }

    // MARK: Elements with literal names

    /// Writes an element around what `content` writes.
    ///
    /// - Parameters:
    ///   - namespace: The default namespace to declare.
    ///   - attributes: Literal attributes, written without escaping.
    public mutating func element(
        _ name: StaticString, namespace: StaticString? = nil, attributes: StaticString? = nil,
        _ content: (inout XMLWriter) -> Void
    ) {
        self.append("<")
        self.append(name)
        if let namespace {
            self.append(" xmlns=\"")
            self.append(namespace)
            self.append("\"")
        }
        if let attributes {
            self.append(" ")
            self.append(attributes)
        }
        self.append(">")
        content(&self)
        self.close(name)
    }

    /// Writes an empty-element tag, `<name/>`.
    public mutating func element(_ name: StaticString) {
        self.append("<")
        self.append(name)
        self.append("/>")
    }

    /// Writes an element that contains escaped text.
    public mutating func element(_ name: StaticString, _ text: String) {
        self.element(name) { $0.text(text) }
    }

    public mutating func element(_ name: StaticString, utf8 text: [UInt8]) {
        self.element(name) { xml in text.withUnsafeBufferPointer { xml.text($0) } }
    }

    public mutating func element(_ name: StaticString, _ number: some BinaryInteger) {
        self.element(name, number.description)
    }

    public mutating func element(_ name: StaticString, _ flag: Bool) {
        self.element(name) { $0.append(flag ? "true" : "false") }
    }

    // MARK: Elements with computed names

    /// Writes an element that contains escaped text. `name` must be a valid XML name.
    public mutating func element(named name: String, _ text: String) {
        self.bytes += "<\(name)>".utf8
        self.text(text)
        self.bytes += "</\(name)>".utf8
    }

    /// The start and end tags of an element, for a name that is written many times.
    public struct Tags: Sendable {
        fileprivate let start: [UInt8]
        fileprivate let end: [UInt8]
    }

    /// Returns the tags of a name. They declare its namespace unless the writer has that prefix.
    ///
    /// - Parameter own: The prefix for a namespace that must be declared.
    public func tags(of name: XMLName, declaring own: String = "x") -> Tags {
        let declared = self.prefixes.first { $0.value.hasSameBytes(as: name.space) }?.key
        let prefix = name.space.isEmpty ? nil : declared ?? own
        var xml = XMLWriter(hasDeclaration: false, invalidCharacters: self.invalidCharacters)
        xml.append("<")
        xml.append(name.local, prefix: prefix)
        if prefix != nil, declared == nil { xml.attribute("xmlns:\(own)", name.space) }
        xml.append(">")
        let start = xml.takeBytes()
        xml.append("</")
        xml.append(name.local, prefix: prefix)
        xml.append(">")
        return Tags(start: start, end: xml.bytes)
    }

    /// Writes an element around what `content` writes, or an empty-element tag if that is nothing.
    public mutating func element(_ tags: Tags, _ content: (inout XMLWriter) -> Void) {
        self.bytes.append(bytes: tags.start)
        let contentStart = self.bytes.count
        content(&self)
        guard self.bytes.count == contentStart else { return self.bytes.append(bytes: tags.end) }
        self.bytes[contentStart - 1] = UInt8(ascii: "/")
        self.append(">")
    }

    public mutating func element(_ name: XMLName, _ content: (inout XMLWriter) -> Void) {
        self.element(self.tags(of: name), content)
    }

    /// Writes a parsed element with its own namespace declarations, so that it has the same
    /// meaning in any document.
    public mutating func element(_ element: XMLElement) {
        self.append("<")
        self.append(element.name, prefix: nil)
        // An element without a namespace must not inherit its parent's default namespace.
        self.attribute("xmlns", element.fullName.space)
        for (index, attribute) in element.attributes.enumerated() {
            let (name, value) = (attribute.name, attribute.value)
            if name.space.isEmpty {
                self.attribute(name.local, value)
            } else if name.space.hasSameBytes(as: XMLReader.xmlSpace) {
                self.attribute("xml:\(name.local)", value)
            } else {
                self.attribute("xmlns:a\(index)", name.space)
                self.attribute("a\(index):\(name.local)", value)
            }
        }
        guard !element.contents.isEmpty else { return self.append("/>") }
        self.append(">")
        self.contents(of: element)
        self.append("</")
        self.bytes.append(utf8Of: element.name)
        self.append(">")
    }

    // MARK: Content

    /// Writes the text and child elements of a parsed element.
    public mutating func contents(of element: XMLElement) {
        for content in element.contents {
            switch content {
            case .text(let text): self.text(text)
            case .element(let child): self.element(child)
            }
        }
    }

    /// Writes escaped text.
    public mutating func text(_ text: String) { text.withBytes { self.text($0) } }

    private mutating func text(_ bytes: UnsafeBufferPointer<UInt8>) {
        // Copy at once what precedes the first byte that `escape` may have to look at.
        let end = bytes.firstIndex(where: Self.isSpecial) ?? bytes.count
        self.bytes.append(bytes: UnsafeBufferPointer(rebasing: bytes[..<end]))
        if end < bytes.count { self.escape(UnsafeBufferPointer(rebasing: bytes[end...])) }
    }

    /// Writes markup without escaping. It must be well-formed, such as a result of `fragment`.
    public mutating func raw(_ markup: String) { self.bytes.append(utf8Of: markup) }

    /// Writes literal markup.
    public mutating func literal(_ markup: StaticString) { self.append(markup) }

    /// Lets `append` add text that needs no escaping, such as a number or a percent-encoded path.
    public mutating func plain(_ append: (inout [UInt8]) -> Void) { append(&self.bytes) }

    private mutating func attribute(_ name: String, _ value: String) {
        self.append(" ")
        self.bytes.append(utf8Of: name)
        self.append("=\"")
        self.text(value)
        self.append("\"")
    }

    private mutating func append(_ name: String, prefix: String?) {
        if let prefix {
            self.bytes.append(utf8Of: prefix)
            self.append(":")
        }
        self.bytes.append(utf8Of: name)
    }

    @inline(__always)
    private mutating func append(_ text: StaticString) { self.bytes.append(literal: text) }

    /// Returns whether a byte may need escaping, or begins U+FFFE or U+FFFF.
    private static func isSpecial(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "&"), UInt8(ascii: "<"), UInt8(ascii: ">"), UInt8(ascii: "\""): true
        default: byte < 0x20 || byte == 0xef
        }
    }

    private mutating func escape(_ text: UnsafeBufferPointer<UInt8>) {
        let replaces = self.invalidCharacters == .replace
        var lastTwo: (UInt8, UInt8) = (0, 0)
        for byte in text {
            switch byte {
            case UInt8(ascii: "&"): self.append("&amp;")
            case UInt8(ascii: "<"): self.append("&lt;")
            case UInt8(ascii: ">"): self.append("&gt;")
            case UInt8(ascii: "\""): self.append("&quot;")
            case UInt8(ascii: "\t"), UInt8(ascii: "\n"): self.bytes.append(byte)
            // A literal carriage return would be parsed as a line feed (§2.11).
            case UInt8(ascii: "\r") where replaces: self.append("&#13;")
            case 0..<0x20 where replaces: self.append("\u{fffd}")
            case 0..<0x20: self.bytes += "&#x\(String(byte, radix: 16));".utf8
            // U+FFFE and U+FFFF differ from U+FFFD only in their last byte.
            case 0xbe...0xbf where replaces && lastTwo == (0xef, 0xbf): self.bytes.append(0xbd)
            default: self.bytes.append(byte)
            }
            lastTwo = (lastTwo.1, byte)
        }
    }
}

extension String {
    /// The string escaped for XML or HTML text, or for an attribute value in double quotes.
    public var escapedForXML: String { XMLWriter.fragment { $0.text(self) } }
}
