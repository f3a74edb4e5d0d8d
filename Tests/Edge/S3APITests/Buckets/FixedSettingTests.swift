import Catalog
import Formats
import Gateway
import S3API
import Testing

@Suite struct FixedSettingTests {
    private static func put(_ name: String, _ document: String) throws -> String? {
        let setting = try #require(FixedSetting.all.first { "Put\($0.name)" == name })
        return code { try setting.check(Array(document.utf8)) }
    }

    private static func encryption(_ algorithm: String) -> String {
        "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
            + "<SSEAlgorithm>\(algorithm)</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
            + "</ServerSideEncryptionConfiguration>"
    }

    @Test(arguments: [
        ("PutBucketEncryption", encryption("AES256"), nil),
        ("PutBucketEncryption", encryption("aws:kms"), "NotImplemented"),
        ("PutBucketLogging", "<BucketLoggingStatus/>", nil),
        ("PutBucketLogging", "no xml", "MalformedXML"),
    ])
    func `a setting accepts only its fixed value`(
        name: String, document: String, expected: String?
    ) throws {
        #expect(try Self.put(name, document) == expected)
    }

    private static func check(_ grants: String) -> String? {
        let text =
            "<AccessControlPolicy><AccessControlList>\(grants)</AccessControlList></AccessControlPolicy>"
        return code { try ACLOperations.read(Array(text.utf8)) }
    }

    private static func grant(_ id: String, _ permission: String) -> String {
        "<Grant><Grantee><ID>\(id)</ID></Grantee><Permission>\(permission)</Permission></Grant>"
    }

    @Test func `an ACL is accepted only if it grants full control to one user alone`() {
        #expect(Self.check(Self.grant("ada", "FULL_CONTROL")) == nil)
        for other in [
            "", Self.grant("ada", "READ"),
            Self.grant("ada", "FULL_CONTROL") + Self.grant("bob", "READ"),
            Self.grant("ada", "FULL_CONTROL")
                + "<Grant><Grantee><URI>all</URI></Grantee><Permission>READ</Permission></Grant>",
        ] {
            #expect(Self.check(other) == "AccessControlListNotSupported", "\(other)")
        }
    }

    @Test(arguments: [false, true])
    func `the reported ACL is accepted`(isPublic: Bool) throws {
        let owner = try #require(OwnerID("ada"))
        let acl = try ACLOperations.read(
            ACLOperations.document(of: owner, isPublic: isPublic).bytes)
        #expect(acl.owner == "ada" && acl.isPublic == isPublic)
    }
}
