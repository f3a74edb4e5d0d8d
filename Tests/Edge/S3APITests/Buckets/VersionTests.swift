import Catalog
import Formats
import Gateway
import Primitives
import S3API
import Testing

@Suite struct VersionTests {
    private static let number = VersionName.number(VersionID(position: 0x18000))

    private static func request(_ query: String) throws -> MemberListingRequest<VersionName> {
        try MemberListingRequest(versions: S3Query(Array(query.utf8)[...]))
    }

    @Test(arguments: [
        ("null", VersionName.null), ("180000000000000000000", number), ("7", nil), ("", nil),
        ("0180000000000000000000", nil),
        ("+180000000000000000000", nil), ("1F80000000000000000000", nil), ("NULL", nil),
    ])
    func `a version ID has one canonical form`(text: String, name: VersionName?) {
        #expect(VersionName(text) == name)
        if let name { #expect(name.text == text) }
    }

    @Test func `ListObjectVersions matches the golden response`() throws {
        let key = try #require(ObjectKey("a b"))
        let object = ListedObject(
            key: key, version: VersionID(position: 1), size: 43,
            modified: Timestamp(milliseconds: 1_369_353_600_000),
            etag: try #require(ObjectETag("9e107d9d372bb6826bd81d3542a419d6")), checksums: [])
        let marker = ListedVersion.Content.deleteMarker(
            key, VersionID(position: 0x18000), at: Timestamp(milliseconds: 1_369_353_601_000))
        let page = VersionPage(
            [
                ListedVersion(isLatest: true, content: marker),
                ListedVersion(isLatest: false, content: .object(object)),
            ].map { .entry($0) } + [.commonPrefix(Array("p q/".utf8))],
            next: .after(key.utf8, .null))
        let request = try Self.request(
            "versions&encoding-type=url&max-keys=3&delimiter=/&key-marker=a")
        let xml = request.document(
            of: page, in: try #require(BucketName("photos")), owner: try #require(OwnerID("ada")))
        #expect(
            String(decoding: xml.bytes, as: UTF8.self) == """
                <?xml version="1.0" encoding="UTF-8"?>
                <ListVersionsResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Name>photos\
                </Name><Prefix></Prefix><KeyMarker>a</KeyMarker><VersionIdMarker></VersionIdMarker>\
                <NextKeyMarker>a%20b</NextKeyMarker><NextVersionIdMarker>null</NextVersionIdMarker>\
                <MaxKeys>3</MaxKeys><Delimiter>/</Delimiter><EncodingType>url</EncodingType>\
                <IsTruncated>true</IsTruncated><DeleteMarker><Key>a%20b</Key>\
                <VersionId>180000000000000000000\
                </VersionId><IsLatest>true</IsLatest><LastModified>2013-05-24T00:00:01.000Z\
                </LastModified><Owner><ID>ada</ID><DisplayName>ada</DisplayName></Owner>\
                </DeleteMarker><Version><Key>a%20b</Key><VersionId>null</VersionId><IsLatest>false\
                </IsLatest><LastModified>2013-05-24T00:00:00.000Z</LastModified><ETag>&quot;\
                9e107d9d372bb6826bd81d3542a419d6&quot;</ETag><Size>43</Size><Owner><ID>ada</ID>\
                <DisplayName>ada</DisplayName></Owner><StorageClass>STANDARD</StorageClass>\
                </Version><CommonPrefixes><Prefix>p%20q/</Prefix></CommonPrefixes>\
                </ListVersionsResult>
                """)
    }

    @Test(arguments: [
        "version-id-marker=null", "key-marker=a&version-id-marker=7", "max-keys=-1",
    ])
    func `invalid markers are invalid arguments`(query: String) {
        #expect(code { try Self.request(query) } == "InvalidArgument")
    }

    @Test(arguments: [
        ("<Status>Enabled</Status>", Versioning.enabled),
        ("<Status>Suspended</Status><MfaDelete>Disabled</MfaDelete>", .suspended),
    ])
    func `a versioning configuration round-trips`(
        settings: String, versioning: Versioning
    ) throws {
        let text = "<VersioningConfiguration>\(settings)</VersioningConfiguration>"
        #expect(try VersioningDocument.read(Array(text.utf8)) == versioning)
        #expect(
            try VersioningDocument.read(VersioningDocument.text(versioning).bytes) == versioning)
    }

    private static func lifecycle(_ rules: String) throws -> [LifecycleRule] {
        let text = "<LifecycleConfiguration>\(rules)</LifecycleConfiguration>"
        return try LifecycleDocument.read(Array(text.utf8))
    }

    private static let thirtyDays =
        "<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays>"
        + "</NoncurrentVersionExpiration>"

    @Test(arguments: [
        "<Rule><Status>Enabled</Status>\(thirtyDays)</Rule>",
        "<Rule><ID>a</ID><Prefix/><Status>Enabled</Status>\(thirtyDays)</Rule>",
        "<Rule><Filter><Prefix></Prefix></Filter><Status>Enabled</Status>\(thirtyDays)</Rule>",
        "<Rule><Prefix>a/</Prefix><Status>Disabled</Status>\(thirtyDays)</Rule>",
    ])
    func `a lifecycle configuration sets the lifetime of old versions`(rule: String) throws {
        let rules = try Self.lifecycle(rule)
        #expect(rules.map(\.noncurrentAge) == [.seconds(30 * 86_400)])
        #expect(try LifecycleDocument.read(LifecycleDocument.text(rules).bytes) == rules)
    }

    /// Clients must not rely on a rule that isn't enforced.
    @Test(arguments: [
        ("", "MalformedXML"),
        (
            "<Rule><Filter><Suffix/></Filter><Status>Enabled</Status>\(thirtyDays)</Rule>",
            "MalformedXML"
        ),
        (
            "<Rule><Status>Enabled</Status><NoncurrentVersionExpiration>"
                + "<NoncurrentDays>0</NoncurrentDays></NoncurrentVersionExpiration></Rule>",
            "InvalidArgument"
        ),
    ])
    func `an invalid lifecycle rule is refused`(rules: String, expected: String) {
        #expect(code { try Self.lifecycle(rules) } == expected)
    }

    @Test(arguments: [
        ("<VersioningConfiguration/>", "MalformedXML"),
        (
            "<VersioningConfiguration><Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>"
                + "</VersioningConfiguration>", "NotImplemented"
        ),
        ("<Versioning><Status>Enabled</Status></Versioning>", "MalformedXML"),
    ])
    func `an invalid versioning configuration is refused`(text: String, expected: String) {
        #expect(
            code { try VersioningDocument.read(Array(text.utf8)) }
                == expected)
    }
}
