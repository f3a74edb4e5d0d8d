import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess

/// Access control lists. The only supported ACL gives the owner full control and others no access.
package enum ACLOperations {
    static func get(_: BucketName, _ request: S3Request) async throws {
        await request.respond(self.document(of: request.owner))
    }

    static func getOfObject(_ object: ObjectName, _ request: S3Request) async throws {
        try await request.requireObject(object)
        await request.respond(self.document(of: request.owner))
    }

    static func put(_: BucketName, _ request: S3Request) async throws {
        try self.check(request.headers)
        let body = try await request.collectBody()
        if !body.isEmpty { try self.check(body, owner: request.owner) }
        await request.respond()
    }

    static func putOfObject(_ object: ObjectName, _ request: S3Request) async throws {
        try await request.requireObject(object)
        try await self.put(object.bucket, request)
    }

    package static func document(of owner: OwnerID) -> XMLWriter {
        var xml = XMLWriter()
        xml.element("AccessControlPolicy", namespace: XMLWriter.s3Namespace) { xml in
            xml.owner(owner)
            xml.element("AccessControlList") { xml in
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
        return xml
    }

    /// The canned ACLs that grant nothing to others.
    private static let privateCannedACLs = [
        "private", "bucket-owner-full-control", "bucket-owner-read",
    ]

    /// Throws if the headers grant access to anyone but the owner.
    static func check(_ headers: Headers) throws {
        if let acl = headers.nonEmptyText("x-amz-acl"), !self.privateCannedACLs.contains(acl) {
            throw S3Refusal(.accessControlListNotSupported)
        }
        for index in 0..<headers.count
        where headers.name(at: index).starts(with: "x-amz-grant-".utf8)
            && !headers.value(at: index).isEmpty
        {
            throw S3Refusal(.accessControlListNotSupported)
        }
    }

    /// Throws unless the document grants full control to the owner and nothing to anyone else.
    package static func check(_ body: [UInt8], owner: OwnerID) throws {
        let policy = try XMLElement.read(request: body)
        guard policy.name == "AccessControlPolicy" else { throw S3Refusal(.malformedXML) }
        let grants = policy.first("AccessControlList")?.children ?? []
        let isOwnerOnly = grants.allSatisfy { grant in
            grant.first("Grantee")?.first("ID")?.text == owner.text
        }
        guard isOwnerOnly,
            grants.contains(where: { $0.first("Permission")?.text == "FULL_CONTROL" })
        else { throw S3Refusal(.accessControlListNotSupported) }
    }
}
