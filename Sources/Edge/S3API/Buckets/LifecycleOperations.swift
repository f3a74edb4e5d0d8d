import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Lifecycle rules (Amazon S3, "Managing the lifecycle of objects"). Only the expiration of
/// noncurrent versions is implemented.
enum LifecycleOperations {
    static func get(_ name: BucketName, _ request: S3Request) async throws {
        let bucket = try await request.bucket(name).read()
        guard let lifetime = bucket.versionLifetime else {
            throw S3Refusal(.noSuchLifecycleConfiguration)
        }
        await request.respond(LifecycleDocument.text(lifetime))
    }

    static func put(_ name: BucketName, _ request: S3Request) async throws {
        let body = try await request.collectBody()
        try await self.set(LifecycleDocument.read(body), of: name, request, .ok)
    }

    static func delete(_ name: BucketName, _ request: S3Request) async throws {
        try await self.set(nil, of: name, request, .noContent)
    }

    private static func set(
        _ lifetime: Duration?, of name: BucketName, _ request: S3Request, _ status: Status
    ) async throws {
        try await request.bucket(name).setVersionLifetime(lifetime)
        await request.respond(status)
    }
}

/// The document of GetBucketLifecycleConfiguration and PutBucketLifecycleConfiguration.
package enum LifecycleDocument {
    private static let day: Int64 = 86_400
    /// A hundred years.
    private static let maxDays: Int64 = 36_500

    package static func text(_ lifetime: Duration) -> XMLWriter {
        var xml = XMLWriter()
        xml.element("LifecycleConfiguration", namespace: XMLWriter.s3Namespace) { xml in
            xml.element("Rule") { xml in
                xml.element("ID", "older versions")
                xml.element("Filter") { $0.element("Prefix", "") }
                xml.element("Status", "Enabled")
                xml.element("NoncurrentVersionExpiration") {
                    // Tests use shorter lifetimes.
                    $0.element("NoncurrentDays", max(1, lifetime.components.seconds / Self.day))
                }
            }
        }
        return xml
    }

    /// Parses a configuration and returns the lifetime of noncurrent versions.
    ///
    /// - Throws: `MalformedXML`, or `NotImplemented` for any other rule, so that no client relies
    ///   on it.
    package static func read(_ body: [UInt8]) throws -> Duration {
        let root = try XMLElement.read(request: body)
        guard root.name == "LifecycleConfiguration", let rule = root.first("Rule") else {
            throw S3Refusal(.malformedXML)
        }
        guard root.children.count == 1, rule.first("Status")?.text == "Enabled",
            Self.isForAll(rule)
        else { throw Self.unknownRule }
        var days: Int64?
        for element in rule.children where !Self.descriptions.contains(element.name) {
            guard element.name == "NoncurrentVersionExpiration", element.children.count == 1 else {
                throw Self.unknownRule
            }
            days = element.first("NoncurrentDays").flatMap { Int64($0.text) }
        }
        guard let days, (1...Self.maxDays).contains(days) else { throw S3Refusal(.malformedXML) }
        return .seconds(days * Self.day)
    }

    private static let descriptions = ["ID", "Status", "Prefix", "Filter"]

    private static let unknownRule = S3Refusal(
        .notImplemented,
        "Only one rule is supported: a bucket-wide NoncurrentVersionExpiration with "
            + "NoncurrentDays")

    private static func isForAll(_ rule: XMLElement) -> Bool {
        let filters = rule.first("Filter")?.children ?? []
        return (rule.first("Prefix")?.text ?? "").isEmpty
            && filters.allSatisfy { $0.name == "Prefix" && $0.text.isEmpty }
    }
}
