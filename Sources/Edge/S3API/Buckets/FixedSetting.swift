import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// A setting for which only one value is implemented.
///
/// Clients can read it, put that value, and delete it. Some would abort on a 501.
package struct FixedSetting: Sendable {
    /// The response to reading the setting.
    enum Value: Sendable {
        case document(XMLWriter)
        case none(S3ErrorCode)
    }

    /// The query parameter that selects the setting.
    let parameter: String
    /// The setting's name within its operation names, such as `BucketLogging`.
    package let name: String
    let actions: (get: S3Action, put: S3Action)
    let value: Value
    /// Returns whether a document has the fixed value. It is `nil` if the setting has no PUT.
    var accepts: (@Sendable (XMLElement) -> Bool)?
    var mayBeDeleted = true

    var routes: [S3Route] {
        var routes = [self.route(.get, "Get", self.get)]
        if self.accepts != nil { routes.append(self.route(.put, "Put", self.put)) }
        if self.mayBeDeleted { routes.append(self.route(.delete, "Delete", self.delete)) }
        return routes
    }

    private func route(
        _ method: HTTPSyntax.Method, _ verb: String,
        _ operation: @escaping @Sendable (S3Request) async throws -> Void
    ) -> S3Route {
        let action = method == .get ? self.actions.get : self.actions.put
        return .bucket(method, self.parameter, verb + self.name, action) { try await operation($1) }
    }

    private func get(_ request: S3Request) async throws {
        switch self.value {
        case .document(let document): await request.respond(document)
        case .none(let code): throw S3Refusal(code)
        }
    }

    private func put(_ request: S3Request) async throws {
        let body = try await request.collectBody()
        try self.check(body)
        await request.respond()
    }

    /// Throws `NotImplemented` unless a document has the fixed value.
    package func check(_ body: [UInt8]) throws {
        guard let accepts = self.accepts, accepts(try XMLElement.read(request: body)) else {
            let message = "\(self.name) cannot be changed from its default value"
            throw S3Refusal(.notImplemented, message).with(["Parameter": self.parameter])
        }
    }

    /// Succeeds without effect, since the setting is absent or fixed.
    private func delete(_ request: S3Request) async throws {
        await request.respond(.noContent)
    }
}

// MARK: Settings

extension FixedSetting {
    package static let all = [
        FixedSetting(
            parameter: "encryption", name: "BucketEncryption",
            actions: (.getEncryptionConfiguration, .putEncryptionConfiguration),
            value: Self.document("ServerSideEncryptionConfiguration") { xml in
                xml.element("Rule") { xml in
                    xml.element("ApplyServerSideEncryptionByDefault") {
                        $0.element("SSEAlgorithm", "AES256")
                    }
                    xml.element("BucketKeyEnabled", false)
                }
            },
            accepts: { root in
                root.name == "ServerSideEncryptionConfiguration" && !root.children.isEmpty
                    && root.children.allSatisfy { rule in
                        rule.first("ApplyServerSideEncryptionByDefault")?.first("SSEAlgorithm")?
                            .text == "AES256"
                    }
            }),
        FixedSetting(
            parameter: "replication", name: "BucketReplication",
            actions: (.getReplicationConfiguration, .putReplicationConfiguration),
            value: .none(.noSuchReplicationConfiguration)),
        FixedSetting(
            parameter: "logging", name: "BucketLogging",
            actions: (.getBucketLogging, .putBucketLogging),
            value: Self.document("BucketLoggingStatus") { _ in },
            accepts: { $0.name == "BucketLoggingStatus" && $0.children.isEmpty },
            mayBeDeleted: false),
        FixedSetting(
            parameter: "website", name: "BucketWebsite",
            actions: (.getBucketWebsite, .deleteBucketWebsite),
            value: .none(.noSuchWebsiteConfiguration)),
        FixedSetting(
            parameter: "requestPayment", name: "BucketRequestPayment",
            actions: (.getBucketRequestPayment, .putBucketRequestPayment),
            value: Self.document("RequestPaymentConfiguration") {
                $0.element("Payer", "BucketOwner")
            },
            accepts: {
                $0.name == "RequestPaymentConfiguration" && $0.first("Payer")?.text == "BucketOwner"
            }, mayBeDeleted: false),
        FixedSetting(
            parameter: "accelerate", name: "BucketAccelerateConfiguration",
            actions: (.getAccelerateConfiguration, .putAccelerateConfiguration),
            value: Self.document("AccelerateConfiguration") { _ in },
            accepts: {
                $0.name == "AccelerateConfiguration" && $0.first("Status")?.text == "Suspended"
            }, mayBeDeleted: false),
    ]

    private static func document(
        _ root: StaticString, _ content: (inout XMLWriter) -> Void
    ) -> Value {
        .document(XMLWriter(s3: root, content))
    }
}
