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

    private static func ownership(_ text: String) -> String {
        "<OwnershipControls><Rule><ObjectOwnership>\(text)</ObjectOwnership></Rule></OwnershipControls>"
    }

    @Test(arguments: [
        ("PutBucketOwnershipControls", ownership("BucketOwnerEnforced"), nil),
        ("PutBucketOwnershipControls", ownership("ObjectWriter"), "NotImplemented"),
        ("PutBucketEncryption", encryption("AES256"), nil),
        ("PutBucketEncryption", encryption("aws:kms"), "NotImplemented"),
        ("PutObjectTagging", "<Tagging><TagSet/></Tagging>", nil),
        (
            "PutObjectTagging",
            "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>",
            "NotImplemented"
        ),
        ("PutBucketNotificationConfiguration", "<NotificationConfiguration/>", nil),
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
        return code {
            guard let owner = OwnerID("ada") else { throw S3Refusal(.internalError) }
            try ACLOperations.check(Array(text.utf8), owner: owner)
        }
    }

    private static func grant(_ id: String, _ permission: String) -> String {
        "<Grant><Grantee><ID>\(id)</ID></Grantee><Permission>\(permission)</Permission></Grant>"
    }

    @Test func `an ACL is accepted only if it grants full control to the owner alone`() {
        #expect(Self.check(Self.grant("ada", "FULL_CONTROL")) == nil)
        for other in [
            "", Self.grant("ada", "READ"), Self.grant("bob", "FULL_CONTROL"),
            Self.grant("ada", "FULL_CONTROL") + Self.grant("bob", "READ"),
            Self.grant("ada", "FULL_CONTROL")
                + "<Grant><Grantee><URI>all</URI></Grantee><Permission>READ</Permission></Grant>",
        ] {
            #expect(Self.check(other) == "AccessControlListNotSupported", "\(other)")
        }
    }

    @Test func `the reported ACL is accepted`() throws {
        let owner = try #require(OwnerID("ada"))
        let document = ACLOperations.document(of: owner)
        try ACLOperations.check(document.bytes, owner: owner)
    }
}
