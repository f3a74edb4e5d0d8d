import Primitives

/// The expanded name of an element or attribute (Namespaces in XML 1.0).
@Memberwise package struct XMLName: Hashable, Sendable {
    /// The namespace, or an empty string if there is none.
    @Label("_") package let space: String
    @Label("_") package let local: String
}

/// A parsed XML element and its content.
package struct XMLElement: Equatable, Sendable {
    package enum Content: Equatable, Sendable {
        /// Text, with references resolved.
        case text(String)
        case element(XMLElement)
    }

    package struct Attribute: Equatable, Sendable {
        package let name: XMLName
        package let value: String
    }

    package let fullName: XMLName
    package internal(set) var attributes: [Attribute] = []
    /// The text and child elements, in document order.
    package internal(set) var contents: [Content] = []

    /// The reason why a document can't be parsed.
    package enum Failure: Error, Equatable, Sendable {
        case malformed(offset: Int)
        case tooDeep(limit: Int)
        case tooManyElements(limit: Int)
        case nameTooLong(limit: Int)
        case tooManyAttributes(limit: Int)
    }

    /// The maximum nesting depth. S3 documents have five levels.
    package static let depthLimit = 32
    /// The default limit on elements, enough for a page of 1,000 entries with 100 elements each.
    package static let elementLimit = 1 << 17
    /// The maximum length of a name or namespace. A namespace is declared once, but is written out
    /// with every element that uses it.
    package static let maxNameBytes = 256
    /// The maximum number of attributes per element, including the namespace declarations in scope.
    package static let maxAttributes = 64

    /// Parses a document and returns its root element.
    ///
    /// - Parameter elementLimit: The maximum total number of elements and attributes. Each takes
    ///   about 100 bytes of memory, but as few as 4 bytes of input.
    /// - Throws: `Failure` if the document is malformed or exceeds a limit.
    package static func read(
        _ document: [UInt8], elementLimit: Int = XMLElement.elementLimit
    ) throws(Failure) -> XMLElement {
        var reader = XMLReader(document)
        return try reader.readDocument(elementLimit: elementLimit)
    }

    /// Appends text, merging it with adjacent text so that the element limit also bounds text
    /// nodes.
    mutating func append(_ text: String) {
        guard case .text(var joined) = self.contents.last else {
            return self.contents.append(.text(text))
        }
        self.contents.removeLast()
        joined += text
        self.contents.append(.text(joined))
    }

    /// The local name.
    package var name: String { self.fullName.local }

    /// The concatenated text directly inside the element.
    package var text: String {
        var text = ""
        for case .text(let part) in self.contents { text += part }
        return text
    }

    package var children: [XMLElement] {
        self.contents.compactMap { if case .element(let child) = $0 { child } else { nil } }
    }

    package func all(_ name: String) -> [XMLElement] { self.children.filter { $0.name == name } }

    /// Returns the first child with the given local name, in any namespace.
    package func first(_ name: String) -> XMLElement? { self.first { $0.local == name } }
    package func first(_ name: XMLName) -> XMLElement? { self.first { $0 == name } }

    private func first(where isWanted: (XMLName) -> Bool) -> XMLElement? {
        for case .element(let child) in self.contents where isWanted(child.fullName) {
            return child
        }
        return nil
    }
}

extension XMLElement.Failure: CustomStringConvertible {
    package var description: String {
        switch self {
        case .malformed(let offset): "syntax error at byte \(offset)"
        case .tooDeep(let limit): "elements are nested more than \(limit) levels deep"
        case .tooManyElements(let limit): "more than \(limit) elements and attributes"
        case .nameTooLong(let limit): "a name or namespace is longer than \(limit) bytes"
        case .tooManyAttributes(let limit): "an element has more than \(limit) attributes"
        }
    }
}
