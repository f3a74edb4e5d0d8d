package import Primitives
internal import Wire

/// Which web pages may send requests to a bucket and read its responses (Amazon S3, "CORSRule";
/// Fetch standard, "CORS protocol"). The strings are stored as the owner wrote them.
package struct CrossOriginRule: Equatable, Sendable {
    package let id: String?
    /// Origins such as `https://app.example`. Each may contain one `*`, which matches any text.
    package let origins: [String]
    /// `GET`, `HEAD`, `PUT`, `POST`, `DELETE`.
    package let methods: [String]
    /// Headers that a request may have besides the safelisted ones. Each may contain one `*`, which
    /// matches any text.
    package let requestHeaders: [String]
    /// Response headers that the page's scripts may read besides the safelisted ones.
    package let exposedHeaders: [String]
    /// How long a browser may cache the answer to a preflight request. Nil: the browser's default.
    package let maxAgeSeconds: UInt32?

    package init(
        id: String? = nil, origins: [String], methods: [String], requestHeaders: [String] = [],
        exposedHeaders: [String] = [], maxAgeSeconds: UInt32? = nil
    ) {
        self.id = id
        self.origins = origins
        self.methods = methods
        self.requestHeaders = requestHeaders
        self.exposedHeaders = exposedHeaders
        self.maxAgeSeconds = maxAgeSeconds
    }

    /// Whether one bucket may have all these rules.
    package static func areWithinLimits(_ rules: [CrossOriginRule]) -> Bool {
        var writer = ByteWriter()
        writer.writeMessages(rules)
        return rules.count <= CatalogLimits.crossOriginRules
            && writer.bytes.count <= CatalogLimits.crossOriginBytes
    }
}

extension CrossOriginRule: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.id) { $0.writeString($1) }
        for texts in [self.origins, self.methods, self.requestHeaders, self.exposedHeaders] {
            writer.writeArray(texts) { $0.writeString($1) }
        }
        writer.writeOptional(self.maxAgeSeconds) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            id: try reader.readOptional { (reader) throws(FormatError) in
                try reader.readString(field: "rule", limit: CatalogLimits.crossOriginBytes)
            },
            origins: try Self.readTexts(from: &reader), methods: try Self.readTexts(from: &reader),
            requestHeaders: try Self.readTexts(from: &reader),
            exposedHeaders: try Self.readTexts(from: &reader),
            maxAgeSeconds: try reader.readOptional { (reader) throws(FormatError) in
                try reader.read()
            })
    }

    private static func readTexts(from reader: inout ByteReader) throws(FormatError) -> [String] {
        try reader.readArray(
            field: "cross-origin rule", limit: CatalogLimits.crossOriginBytes
        ) { (reader) throws(FormatError) in
            try reader.readString(
                field: "cross-origin rule", limit: CatalogLimits.crossOriginBytes)
        }
    }
}

extension ByteReader {
    mutating func readCrossOriginRules() throws(FormatError) -> [CrossOriginRule] {
        let start = self.offset
        let rules: [CrossOriginRule] = try self.readMessages(
            field: "cross-origin rules", limit: CatalogLimits.crossOriginRules)
        guard self.offset - start <= CatalogLimits.crossOriginBytes else {
            throw .tooLarge(
                field: "cross-origin rules", size: self.offset - start,
                limit: CatalogLimits.crossOriginBytes)
        }
        return rules
    }
}
