/// The name of an element or attribute: its namespace, and the name in it (Namespaces in XML 1.0).
package struct XMLName: Hashable, Sendable {
    /// Empty: the name is in no namespace.
    package let space: String
    package let local: String

    package init(_ space: String, _ local: String) {
        self.space = space
        self.local = local
    }
}

/// An element of an XML document, with everything in it.
package struct XMLElement: Equatable, Sendable {
    package enum Content: Equatable, Sendable {
        /// With its references resolved.
        case text(String)
        case element(XMLElement)
    }

    package struct Attribute: Equatable, Sendable {
        package let name: XMLName
        package let value: String
    }

    package let fullName: XMLName
    package internal(set) var attributes: [Attribute] = []
    /// In the order of the document.
    package internal(set) var contents: [Content] = []

    /// Why bytes are not one well-formed document within the limits.
    package enum Failure: Error, Equatable, Sendable {
        case malformed(offset: Int)
        case tooDeep(limit: Int)
        case tooManyElements(limit: Int)
        case nameTooLong(limit: Int)
        case tooManyAttributes(limit: Int)
    }

    /// Elements inside elements; S3's documents have five levels.
    package static let depthLimit = 32
    /// Enough for a page of a thousand entries with a hundred elements each.
    package static let elementLimit = 1 << 17
    /// The longest name or namespace. A namespace is declared once, but is written out with every
    /// element that uses it.
    package static let maxNameBytes = 256
    /// The most attributes of an element, including the namespace declarations in scope.
    package static let maxAttributes = 64

    /// The outermost element of a document.
    ///
    /// - Parameter elementLimit: elements and attributes in the whole document. Each takes some
    ///   hundred bytes of memory, and four of the document.
    package static func read(
        _ document: [UInt8], elementLimit: Int = XMLElement.elementLimit
    ) throws(Failure) -> XMLElement {
        var reader = XMLReader(document)
        return try reader.readDocument(elementLimit: elementLimit)
    }

    /// Joins adjacent text, so that the number of nodes is bounded by the number of elements.
    mutating func append(_ text: String) {
        guard case .text(var joined) = self.contents.last else {
            return self.contents.append(.text(text))
        }
        self.contents.removeLast()
        joined += text
        self.contents.append(.text(joined))
    }

    /// Without its namespace.
    package var name: String { self.fullName.local }

    /// All text directly inside.
    package var text: String {
        var text = ""
        for case .text(let part) in self.contents { text += part }
        return text
    }

    package var children: [XMLElement] {
        self.contents.compactMap { if case .element(let child) = $0 { child } else { nil } }
    }

    package func all(_ name: String) -> [XMLElement] { self.children.filter { $0.name == name } }

    /// In any namespace.
    package func first(_ name: String) -> XMLElement? { self.first { $0.local == name } }
    package func first(_ name: XMLName) -> XMLElement? { self.first { $0 == name } }

    private func first(where isWanted: (XMLName) -> Bool) -> XMLElement? {
        for case .element(let child) in self.contents where isWanted(child.fullName) {
            return child
        }
        return nil
    }

    // MARK: Writing

    /// The element as XML that means the same in any document.
    package var xml: String {
        // An element in no namespace must not get that of the element around it.
        var tag = "\(self.name) xmlns=\"\(self.fullName.space.escapedForXML)\""
        for (place, attribute) in self.attributes.enumerated() {
            let value = "\"\(attribute.value.escapedForXML)\""
            switch attribute.name.space {
            case "": tag += " \(attribute.name.local)=\(value)"
            case XMLReader.xmlSpace: tag += " xml:\(attribute.name.local)=\(value)"
            default:
                let space = attribute.name.space.escapedForXML
                tag += " xmlns:a\(place)=\"\(space)\" a\(place):\(attribute.name.local)=\(value)"
            }
        }
        return self.contents.isEmpty ? "<\(tag)/>" : "<\(tag)>\(self.innerXML)</\(self.name)>"
    }

    /// The same of everything inside.
    package var innerXML: String {
        self.contents.map { content in
            switch content {
            case .text(let text): text.escapedForXML
            case .element(let child): child.xml
            }
        }.joined()
    }
}

extension String {
    package var escapedForXML: String {
        var text = ""
        for scalar in self.unicodeScalars {
            switch scalar {
            case "&": text += "&amp;"
            case "<": text += "&lt;"
            case ">": text += "&gt;"
            case "\"": text += "&quot;"
            case "\r": text += "&#13;"
            // XML 1.0 has no way to write the other control characters (§2.2).
            case "\u{0}"..."\u{8}", "\u{b}", "\u{c}", "\u{e}"..."\u{1f}", "\u{fffe}", "\u{ffff}":
                text += "\u{fffd}"
            default: text.unicodeScalars.append(scalar)
            }
        }
        return text
    }
}
