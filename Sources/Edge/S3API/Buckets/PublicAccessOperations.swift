import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// GetPublicAccessBlock, PutPublicAccessBlock and DeletePublicAccessBlock.
///
/// Tools such as Terraform set these options and expect to read them back. Turning one off grants
/// nothing, because public ACLs and policies are refused anyway.
enum PublicAccessOperations {
    private static let root = "PublicAccessBlockConfiguration"
    /// The stored setting has one byte for each option, in this order. Without it, all are on.
    private static let options = [
        "BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets",
    ]

    static func get(_ name: BucketName, _ request: S3Request) async throws {
        let stored = try await request.bucket(name).setting(.publicAccessBlock)
        var xml = XMLWriter()
        xml.element("PublicAccessBlockConfiguration", namespace: XMLWriter.s3Namespace) { xml in
            for (option, value) in zip(Self.options, stored ?? Self.options.map { _ in 1 }) {
                xml.element(named: option, value == 0 ? "false" : "true")
            }
        }
        await request.respond(xml)
    }

    static func put(_ name: BucketName, _ request: S3Request) async throws {
        let document = try XMLElement.read(request: try await request.collectBody())
        let words = Self.options.map { document.first($0)?.text.lowercased() ?? "false" }
        guard document.name == Self.root, words.allSatisfy({ Bool($0) != nil }) else {
            throw S3Refusal(.malformedXML)
        }
        let values: [UInt8] = words.map { $0 == "true" ? 1 : 0 }
        try await self.set(values.contains(0) ? values : nil, of: name, request, .ok)
    }

    static func delete(_ name: BucketName, _ request: S3Request) async throws {
        try await self.set(nil, of: name, request, .noContent)
    }

    private static func set(
        _ value: [UInt8]?, of name: BucketName, _ request: S3Request, _ status: Status
    ) async throws {
        try await request.bucket(name).setSetting(.publicAccessBlock, to: value)
        await request.respond(status)
    }
}
