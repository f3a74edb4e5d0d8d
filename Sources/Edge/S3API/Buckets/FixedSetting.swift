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
        case document(@Sendable () -> XMLWriter)
        case none(S3ErrorCode)
    }

    /// The query parameter that selects the setting.
    let parameter: String
    /// The setting's name within its operation names, such as `BucketPolicy`.
    package let name: String
    var isForObjects = false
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
        guard self.isForObjects else {
            return .bucket(method, self.parameter, verb + self.name) {
                (_, request) in
                try await operation(request)
            }
        }
        return .object(method, self.parameter, verb + self.name, allowing: ["versionId"]) {
            (object, request) in
            try await request.requireObject(object)
            try await operation(request)
        }
    }

    private func get(_ request: S3Request) async throws {
        switch self.value {
        case .document(let document): await request.respond(document())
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
            var refusal = S3Refusal(
                .notImplemented, "\(self.name) cannot be changed from its default value")
            refusal.details = [.init("Parameter", self.parameter)]
            throw refusal
        }
    }

    /// Succeeds without effect, since the setting is absent or fixed.
    private func delete(_ request: S3Request) async throws {
        await request.respond(.noContent)
    }
}

extension S3Request {
    /// Throws unless the object exists in the requested version.
    func requireObject(_ object: ObjectName) async throws {
        let version = try self.query.version()
        _ = try await self.store(of: object.bucket).head(
            HashedObject(object.key, in: object.bucket), version: version, age: .current,
            deadline: self.deadline)
    }
}

// MARK: Settings

extension FixedSetting {
    package static let all = Self.bucketSettings + Self.objectSettings

    private static let bucketSettings = [
        FixedSetting(parameter: "policy", name: "BucketPolicy", value: .none(.noSuchBucketPolicy)),
        FixedSetting(
            parameter: "policyStatus", name: "BucketPolicyStatus",
            value: .none(.noSuchBucketPolicy), mayBeDeleted: false),
        FixedSetting(
            parameter: "ownershipControls", name: "BucketOwnershipControls",
            value: Self.document("OwnershipControls") { xml in
                xml.element("Rule") { $0.element("ObjectOwnership", "BucketOwnerEnforced") }
            },
            accepts: { root in
                root.name == "OwnershipControls"
                    && root.first("Rule")?.first("ObjectOwnership")?.text == "BucketOwnerEnforced"
            }),
        FixedSetting(
            parameter: "encryption", name: "BucketEncryption",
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
            value: .none(.noSuchReplicationConfiguration)),
        FixedSetting(
            parameter: "notification", name: "BucketNotificationConfiguration",
            value: Self.document("NotificationConfiguration") { _ in },
            accepts: { $0.name == "NotificationConfiguration" && $0.children.isEmpty },
            mayBeDeleted: false),
        FixedSetting(
            parameter: "logging", name: "BucketLogging",
            value: Self.document("BucketLoggingStatus") { _ in },
            accepts: { $0.name == "BucketLoggingStatus" && $0.children.isEmpty },
            mayBeDeleted: false),
        FixedSetting(
            parameter: "website", name: "BucketWebsite", value: .none(.noSuchWebsiteConfiguration)),
        FixedSetting(
            parameter: "requestPayment", name: "BucketRequestPayment",
            value: Self.document("RequestPaymentConfiguration") {
                $0.element("Payer", "BucketOwner")
            },
            accepts: {
                $0.name == "RequestPaymentConfiguration" && $0.first("Payer")?.text == "BucketOwner"
            }, mayBeDeleted: false),
        FixedSetting(
            parameter: "accelerate", name: "BucketAccelerateConfiguration",
            value: Self.document("AccelerateConfiguration") { _ in },
            accepts: {
                $0.name == "AccelerateConfiguration" && $0.first("Status")?.text == "Suspended"
            }, mayBeDeleted: false),
        FixedSetting(
            parameter: "object-lock", name: "ObjectLockConfiguration",
            value: .none(.noSuchBucketLock), mayBeDeleted: false),
    ]

    private static let objectSettings = [
        FixedSetting(
            parameter: "tagging", name: "ObjectTagging", isForObjects: true,
            value: Self.document("Tagging") { $0.element("TagSet", "") }, accepts: Self.hasNoTags),
        FixedSetting(
            parameter: "retention", name: "ObjectRetention", isForObjects: true,
            value: .none(.noSuchObjectLock), mayBeDeleted: false),
        FixedSetting(
            parameter: "legal-hold", name: "ObjectLegalHold", isForObjects: true,
            value: .none(.noSuchObjectLock), mayBeDeleted: false),
    ]

    private static let hasNoTags: @Sendable (XMLElement) -> Bool = { root in
        root.name == "Tagging" && root.first("TagSet").map { $0.children.isEmpty } ?? false
    }

    private static func document(
        _ root: StaticString, _ content: @escaping @Sendable (inout XMLWriter) -> Void
    ) -> Value {
        .document {
            var xml = XMLWriter()
            xml.element(root, namespace: XMLWriter.s3Namespace, content)
            return xml
        }
    }
}
