import Catalog
import Formats
import Gateway
import ObjectAccess

/// GetBucketVersioning and PutBucketVersioning.
enum VersioningOperations {
    static func get(_ name: BucketName, _ request: S3Request) async throws {
        let bucket = try await request.bucket(name).read()
        await request.respond(VersioningDocument.text(bucket.versioning))
    }

    private static let documentLimitBytes = 4 << 10

    static func put(_ name: BucketName, _ request: S3Request) async throws {
        let body = try await request.collectBody(limitBytes: self.documentLimitBytes)
        do {
            try await request.configure(
                .versioning(isEnabled: VersioningDocument.read(body) == .enabled))
        } catch BucketRefusal.lockNeedsVersioning {
            // Terraform destroys a locked bucket only if it finds Amazon's words.
            throw S3Refusal(
                .invalidBucketState,
                "An Object Lock configuration is present on this bucket, so the versioning state "
                    + "cannot be changed.")
        }
    }
}

/// The document of GetBucketVersioning and PutBucketVersioning.
package enum VersioningDocument {
    package static func text(_ versioning: Versioning) -> XMLWriter {
        XMLWriter(s3: "VersioningConfiguration") { xml in
            switch versioning {
            case .never: break
            case .enabled: xml.element("Status", "Enabled")
            case .suspended: xml.element("Status", "Suspended")
            }
        }
    }

    /// Parses a versioning configuration.
    ///
    /// - Throws: `S3Refusal` if it is malformed or unsupported.
    package static func read(_ body: [UInt8]) throws -> Versioning {
        let root = try XMLElement.read("VersioningConfiguration", request: body)
        if root.first("MfaDelete")?.text == "Enabled" {
            throw S3Refusal(.notImplemented, "MFA delete is not implemented")
        }
        switch root.first("Status")?.text {
        case "Enabled": return .enabled
        case "Suspended": return .suspended
        default: throw S3Refusal(.malformedXML)
        }
    }
}
