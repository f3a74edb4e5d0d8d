import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// GetBucketCors and PutBucketCors.
enum CORSOperations {
    static func get(_ name: BucketName, _ request: S3Request) async throws {
        let bucket = try await request.bucket(name).read()
        guard !bucket.crossOrigin.isEmpty else { throw S3Refusal(.noSuchCORSConfiguration) }
        await request.respond(CORSDocument.text(bucket.crossOrigin))
    }

    static func put(_ name: BucketName, _ request: S3Request) async throws {
        let body = try await request.collectBody(limitBytes: CORSDocument.limitBytes)
        try await request.configure(.crossOrigin(CORSDocument.read(body)))
    }
}

/// The document of GetBucketCors and PutBucketCors.
package enum CORSDocument {
    /// Amazon S3 API Reference, PutBucketCors.
    package static let limitBytes = 64 << 10

    private static let methods: Set<String> = ["GET", "HEAD", "PUT", "POST", "DELETE"]

    /// Parses a `CORSConfiguration`.
    ///
    /// - Throws: `MalformedXML` if it has no rules or an incomplete one, or `InvalidRequest` for an
    ///   invalid rule or too many rules.
    package static func read(_ body: [UInt8]) throws -> [CrossOriginRule] {
        let root = try XMLElement.read(request: body)
        guard root.name == "CORSConfiguration", !root.children.isEmpty else {
            throw S3Refusal(.malformedXML)
        }
        let rules = try root.children.map(Self.rule)
        guard CrossOriginRule.areWithinLimits(rules) else {
            throw S3Refusal(
                .invalidRequest,
                "A bucket can have at most \(CatalogLimits.crossOriginRules) CORS rules with "
                    + "\(CatalogLimits.crossOriginBytes) bytes in total")
        }
        return rules
    }

    private static func rule(_ element: XMLElement) throws -> CrossOriginRule {
        func texts(_ name: String) -> [String] { element.all(name).map(\.text) }
        let origins = texts("AllowedOrigin")
        let methods = texts("AllowedMethod")
        guard element.name == "CORSRule", !origins.isEmpty, !methods.isEmpty else {
            throw S3Refusal(.malformedXML)
        }
        if let method = methods.first(where: { !Self.methods.contains($0) }) {
            throw S3Refusal(
                .invalidRequest,
                "Found unsupported HTTP method in CORS config. Unsupported method is \(method)")
        }
        for text in origins + texts("AllowedHeader") where text.count(where: { $0 == "*" }) > 1 {
            throw S3Refusal(.invalidRequest, "\(text) can not have more than one wildcard")
        }
        let exposed = texts("ExposeHeader")
        if let text = exposed.first(where: { $0.contains("*") }) {
            throw S3Refusal(.invalidRequest, "ExposeHeader \(text) contains a wildcard")
        }
        let seconds = try element.value("MaxAgeSeconds") { UInt32($0) }
        return CrossOriginRule(
            id: texts("ID").first, origins: origins, methods: methods,
            requestHeaders: texts("AllowedHeader"), exposedHeaders: exposed, maxAgeSeconds: seconds)
    }

    package static func text(_ rules: [CrossOriginRule]) -> XMLWriter {
        XMLWriter(s3: "CORSConfiguration") { xml in
            for rule in rules {
                xml.element("CORSRule") { xml in
                    if let id = rule.id { xml.element("ID", id) }
                    for text in rule.requestHeaders { xml.element("AllowedHeader", text) }
                    for text in rule.methods { xml.element("AllowedMethod", text) }
                    for text in rule.origins { xml.element("AllowedOrigin", text) }
                    for text in rule.exposedHeaders { xml.element("ExposeHeader", text) }
                    if let seconds = rule.maxAgeSeconds { xml.element("MaxAgeSeconds", seconds) }
                }
            }
        }
    }
}
