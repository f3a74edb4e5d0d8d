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
        do throws(Failure) { return try Self.read(body, elementLimit: elementLimit) } catch {
            throw S3Refusal(.malformedXML)
        }
    }
}

extension XMLWriter {
    /// The namespace of S3's documents.
    static let s3Namespace: StaticString = "http://s3.amazonaws.com/doc/2006-03-01/"
}
