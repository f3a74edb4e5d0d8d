import Formats

extension XMLElement {
    /// Enough for configuration documents: 1,000 rules with eight elements each.
    private static let defaultElements = 8_192

    /// Parses a request body and returns its root element.
    ///
    /// - Throws: `MalformedXML` unless the body is one well-formed document within the limits.
    package static func read(
        request body: [UInt8], elementLimit: Int = XMLElement.defaultElements
    ) throws -> XMLElement {
        do { return try Self.read(body, elementLimit: elementLimit) } catch {
            if error == .excessiveText { throw S3Refusal(.malformedXML, "Invalid XML: \(error)") }
            throw S3Refusal(.malformedXML)
        }
    }

    /// Like `read(request:)`, but also throws if the root has another name.
    static func read(_ name: String, request body: [UInt8]) throws -> XMLElement {
        let root = try Self.read(request: body)
        guard root.name == name else { throw S3Refusal(.malformedXML) }
        return root
    }

    /// Throws `MalformedXML` for an unknown or repeated child, which must not be ignored.
    func allow(_ names: String..., repeating: String? = nil) throws {
        var unused = Set(names)
        for child in self.children where child.name != repeating && unused.remove(child.name) == nil
        {
            throw S3Refusal(.malformedXML, "Unexpected \(child.name) in \(self.name)")
        }
    }

    /// Returns a child's parsed text, or `nil` if it is missing. Throws `MalformedXML` if invalid.
    func value<Value>(_ name: String, _ parse: (String) -> Value?) throws -> Value? {
        guard let text = self.first(name)?.text else { return nil }
        guard let value = parse(text) else { throw S3Refusal(.malformedXML, "\(name) is invalid") }
        return value
    }

    /// Like `value`, but throws if the child is missing.
    func required<Value>(_ name: String, _ parse: (String) -> Value?) throws -> Value {
        guard let value = try self.value(name, parse) else {
            throw S3Refusal(.malformedXML, "\(self.name) needs \(name)")
        }
        return value
    }
}

extension XMLWriter {
    /// Writes a whole document in S3's namespace.
    init(s3 root: StaticString, _ content: (inout XMLWriter) -> Void) {
        self.init()
        self.element(root, namespace: Self.s3Namespace, content)
    }

    static let s3Namespace: StaticString = "http://s3.amazonaws.com/doc/2006-03-01/"
}
