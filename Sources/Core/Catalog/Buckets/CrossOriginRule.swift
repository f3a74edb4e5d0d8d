import Primitives
import Wire

/// A CORS rule: which origins may send requests to a bucket and read its responses (Amazon S3,
/// "CORSRule"; Fetch standard, "CORS protocol"). Strings are stored verbatim.
package struct CrossOriginRule: Equatable, Sendable {
    package let id: String?
    /// The allowed origins, such as `https://app.example`. Each may contain one `*` wildcard.
    package let origins: [String]
    /// The allowed methods, out of `GET`, `HEAD`, `PUT`, `POST` and `DELETE`.
    package let methods: [String]
    /// The allowed request headers beyond the safelisted ones. Each may contain one `*` wildcard.
    package let requestHeaders: [String]
    /// The response headers that scripts may read beyond the safelisted ones.
    package let exposedHeaders: [String]
    /// How long a browser may cache a preflight response, or `nil` for the browser's default.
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

    /// Returns whether the rules fit within a bucket's limits on count and size.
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
