import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// Access control lists, and the ownership setting that turns them off. The owner always has full
/// control, and the only other grant is that of `public-read`.
package enum ACLOperations {
    private static let everyone = "http://acs.amazonaws.com/groups/global/AllUsers"
    private static let unsupported = S3Refusal(
        .accessControlListNotSupported,
        "Only the ACLs private and public-read are supported. Use a bucket policy")

    static func get(_: BucketName, _ request: S3Request) async throws {
        try await request.respond(
            self.document(of: request.owner, isPublic: request.settings().isListable))
    }

    static func get(_ object: ObjectName, _ request: S3Request) async throws {
        let isPublic =
            try await request.head(of: object).attributes.controls.isPublic
            && request.granted.bucket.settings.ownership != .bucketOwnerEnforced
        await request.respond(self.document(of: try request.owner, isPublic: isPublic))
    }

    static func put(_ name: BucketName, _ request: S3Request) async throws {
        let isPublic = try await self.authorize(.putBucketAcl, nil, in: name, request)
        // A drive has no ACL to store. `authorize` has refused `public-read` for it, and `private`
        // changes nothing.
        if try request.granted.bucket.isDrive { return await request.respond() }
        try await request.configure(.acl(isPublic: isPublic))
    }

    static func put(_ object: ObjectName, _ request: S3Request) async throws {
        let isPublic = try await self.authorize(
            .putObjectAcl, object.key, in: object.bucket, request)
        try await request.change(object, .acl(isPublic: isPublic))
    }

    /// Reads and authorizes a new ACL, and returns whether it is public.
    ///
    /// Policies can test the new ACL, which may be in the body, so the route can't authorize the
    /// request in advance.
    private static func authorize(
        _ action: S3Action, _ key: ObjectKey?, in bucket: BucketName, _ request: S3Request
    ) async throws -> Bool {
        let body = try await request.collectBody()
        let acl = body.isEmpty ? nil : try self.read(body)
        let isPublic = try self.isPublic(request.headers) || acl?.isPublic == true
        try await request.authorize(
            action, key, in: bucket, setting: ObjectControls(isPublic: isPublic))
        if let acl, try acl.owner != request.owner.text { throw self.unsupported }
        return isPublic
    }

    static func getOwnership(_: BucketName, _ request: S3Request) async throws {
        guard let ownership = try await request.settings().ownership else {
            throw S3Refusal(.noSuchOwnershipControls)
        }
        await request.respond("OwnershipControls") { xml in
            xml.element("Rule") { $0.element("ObjectOwnership", ownership.name) }
        }
    }

    static func putOwnership(_: BucketName, _ request: S3Request) async throws {
        let root = try await request.document("OwnershipControls")
        let ownership = try (root.first("Rule") ?? root).required(
            "ObjectOwnership", ObjectOwnership.named)
        try await request.configure(.ownership(ownership))
    }

    package static func document(of owner: OwnerID, isPublic: Bool = false) -> XMLWriter {
        XMLWriter(s3: "AccessControlPolicy") { xml in
            xml.owner(owner)
            xml.element("AccessControlList") { xml in
                if isPublic {
                    xml.element("Grant") { xml in
                        xml.element(
                            "Grantee",
                            attributes: """
                                xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" \
                                xsi:type="Group"
                                """
                        ) { $0.element("URI", self.everyone) }
                        xml.element("Permission", "READ")
                    }
                }
                xml.element("Grant") { xml in
                    xml.element(
                        "Grantee",
                        attributes: """
                            xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" \
                            xsi:type="CanonicalUser"
                            """
                    ) { xml in
                        xml.element("ID", owner.text)
                        xml.element("DisplayName", owner.text)
                    }
                    xml.element("Permission", "FULL_CONTROL")
                }
            }
        }
    }

    /// The canned ACLs that grant nothing to others.
    private static let privateCannedACLs = [
        "private", "bucket-owner-full-control", "bucket-owner-read",
    ]

    /// Returns whether the headers ask for `public-read`. Throws if they grant anything else.
    static func isPublic(_ headers: Headers) throws -> Bool {
        for index in 0..<headers.count
        where headers.name(at: index).starts(with: "x-amz-grant-".utf8)
            && !headers.value(at: index).isEmpty
        {
            throw self.unsupported
        }
        guard let acl = headers.nonEmptyText("x-amz-acl") else { return false }
        guard acl == "public-read" || self.privateCannedACLs.contains(acl) else {
            throw self.unsupported
        }
        return acl == "public-read"
    }

    /// Parses an ACL. Throws unless one user has full control, and at most everyone may read.
    package static func read(_ body: [UInt8]) throws -> (owner: String, isPublic: Bool) {
        let policy = try XMLElement.read("AccessControlPolicy", request: body)
        let all = policy.first("AccessControlList")?.children ?? []
        let grants = all.filter {
            $0.first("Grantee")?.first("URI")?.text != self.everyone
                || $0.first("Permission")?.text != "READ"
        }
        let users = Set(grants.map { $0.first("Grantee")?.first("ID")?.text })
        guard users.count == 1, case let owner?? = users.first,
            grants.contains(where: { $0.first("Permission")?.text == "FULL_CONTROL" })
        else { throw self.unsupported }
        return (owner, grants.count < all.count)
    }
}

extension ObjectOwnership {
    fileprivate var name: String { "\(self)".prefix(1).uppercased() + "\(self)".dropFirst() }

    static func named(_ name: String) -> Self? { Self.allCases.first { $0.name == name } }
}
