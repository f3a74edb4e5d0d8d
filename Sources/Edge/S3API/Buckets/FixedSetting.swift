import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// A setting that has the same value for every bucket or object, because no other is implemented.
/// Clients read it, put that value, and delete it. Some stop if they receive 501.
package struct FixedSetting: Sendable {
    /// The answer to a client that reads the setting.
    enum Value: Sendable {
        case document(@Sendable () -> XMLWriter)
        case none(S3ErrorCode)
    }

    /// Names the setting in the query.
    let parameter: String
    /// The part of its operations' names: `BucketPolicy`.
    package let name: String
    var isOfObjects = false
    let value: Value
    /// Whether a document has the setting's value; nil: the setting cannot be put.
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
        _ answer: @escaping @Sendable (S3Request) async throws(S3Refusal) -> Void
    ) -> S3Route {
        guard self.isOfObjects else {
            return .bucket(method, self.parameter, verb + self.name) {
                (_, request) async throws(S3Refusal) in
                try await answer(request)
            }
        }
        return .object(method, self.parameter, verb + self.name, allowing: ["versionId"]) {
            (object, request) async throws(S3Refusal) in
            try await request.requireObject(object)
            try await answer(request)
        }
    }

    private func get(_ request: S3Request) async throws(S3Refusal) {
        switch self.value {
        case .document(let document): await request.respond(document())
        case .none(let code): throw S3Refusal(code)
        }
    }

    private func put(_ request: S3Request) async throws(S3Refusal) {
        let body = try await request.collectBody()
        try self.check(body)
        await request.respond()
    }

    /// Throws unless a document has the setting's value.
    package func check(_ body: [UInt8]) throws(S3Refusal) {
        guard let accepts = self.accepts, accepts(try XMLElement.read(request: body)) else {
            var refusal = S3Refusal(
                .notImplemented, "\(self.name) cannot be changed, and can be put only as it is")
            refusal.details = [.init("Parameter", self.parameter)]
            throw refusal
        }
    }

    /// Changes nothing: either the setting has no value, or the value is fixed.
    private func delete(_ request: S3Request) async throws(S3Refusal) {
        await request.respond(.noContent)
    }
}

extension S3Request {
    /// Throws unless the object exists, in the version that the query names.
    func requireObject(_ object: ObjectName) async throws(S3Refusal) {
        let version = try self.query.version()
        _ = try await refusing { () throws(AccessError) in
            try await self.access.head(
                HashedObject(object.key, in: object.bucket), version: version,
                deadline: self.deadline)
        }
    }
}

// MARK: The settings

extension FixedSetting {
    package static let all = Self.ofBuckets + Self.ofObjects

    private static let ofBuckets = [
        FixedSetting(parameter: "policy", name: "BucketPolicy", value: .none(.noSuchBucketPolicy)),
        FixedSetting(
            parameter: "policyStatus", name: "BucketPolicyStatus",
            value: .none(.noSuchBucketPolicy), mayBeDeleted: false),
        FixedSetting(
            parameter: "publicAccessBlock", name: "PublicAccessBlock",
            value: Self.document("PublicAccessBlockConfiguration") { xml in
                xml.element("BlockPublicAcls", true)
                xml.element("IgnorePublicAcls", true)
                xml.element("BlockPublicPolicy", true)
                xml.element("RestrictPublicBuckets", true)
            },
            accepts: { root in
                root.name == "PublicAccessBlockConfiguration"
                    && [
                        "BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy",
                        "RestrictPublicBuckets",
                    ].allSatisfy { root.first($0)?.text.lowercased() == "true" }
            }),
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

    private static let ofObjects = [
        FixedSetting(
            parameter: "tagging", name: "ObjectTagging", isOfObjects: true,
            value: Self.document("Tagging") { $0.element("TagSet", "") }, accepts: Self.hasNoTags),
        FixedSetting(
            parameter: "retention", name: "ObjectRetention", isOfObjects: true,
            value: .none(.noSuchObjectLock), mayBeDeleted: false),
        FixedSetting(
            parameter: "legal-hold", name: "ObjectLegalHold", isOfObjects: true,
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
