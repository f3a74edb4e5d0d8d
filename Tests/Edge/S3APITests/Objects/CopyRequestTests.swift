import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import S3API
import Testing

@Suite struct CopyRequestTests {
    private static func name(_ bucket: String, _ key: String) throws -> ObjectName {
        ObjectName(
            bucket: try #require(BucketName(bucket)), key: try #require(ObjectKey(key)))
    }

    private static func read(
        _ headers: [(String, String)], to target: ObjectName
    ) throws -> CopyRequest {
        guard let head = parsedHead("PUT", "/photos/b", headers) else {
            throw S3Refusal(.invalidRequest)
        }
        return try CopyRequest(head.headers, to: target)
    }

    private static func head(tag: String = "abc", modified: Int64 = 1_000_000) throws -> ObjectHead
    {
        ObjectHead(
            version: VersionID(position: 1), manifest: ManifestID(rawValue: 1), isInline: false,
            sealedFor: VersionID(position: 1), size: 1, modified: Timestamp(milliseconds: modified),
            etag: try #require(ObjectETag(tag)), sha256: nil, checksums: [],
            attributes: ObjectAttributes())
    }

    @Test(arguments: [
        ("/photos/a", "photos", "a"), ("photos/a", "photos", "a"),
        ("photos/dir/a%20b%2Bc", "photos", "dir/a b+c"), ("photos%2Fdir%2Fa", "photos", "dir/a"),
        ("%2Fphotos%2Fa", "photos", "a"),
        ("photos/what%3F", "photos", "what?"), ("photos//a", "photos", "/a"),
        ("photos/%C3%A9", "photos", "é"),
    ])
    func `a source is read as clients write it`(value: String, bucket: String, key: String) throws {
        let copy = try Self.read([("x-amz-copy-source", value)], to: try Self.name("photos", "b"))
        #expect(copy.source == CopySource(try Self.name(bucket, key)))
        #expect(copy.options.attributes == nil)
    }

    @Test func `an older version may be copied onto its own key`() throws {
        let name = try Self.name("photos", "a")
        for (text, version) in [
            ("null", .null), ("180000000000000000000", .number(VersionID(position: 0x18000))),
        ] as [(String, VersionName)] {
            let copy = try Self.read(
                [("x-amz-copy-source", "photos/a?versionId=\(text)")], to: name)
            #expect(copy.source == CopySource(name, version: version))
        }
    }

    @Test(arguments: [
        ("photos", "InvalidArgument"), ("/photos/", "InvalidArgument"), ("", "InvalidArgument"),
        ("photos/%zz", "InvalidArgument"), ("Photos/a", "InvalidBucketName"),
        ("photos/a?versionId=7", "InvalidArgument"),
    ])
    func `an invalid copy source is refused`(value: String, expected: String) throws {
        let target = try Self.name("photos", "b")
        let refused = code {
            try Self.read([("x-amz-copy-source", value)], to: target)
        }
        #expect(refused == expected)
    }

    @Test func `metadata is replaced only with the REPLACE directive`() throws {
        let target = try Self.name("photos", "b")
        let headers = [
            ("x-amz-copy-source", "photos/a"), ("content-type", "text/plain"),
            ("x-amz-meta-mode", "33188"),
        ]
        #expect(try Self.read(headers, to: target).options.attributes == nil)
        let replaced = try Self.read(
            headers + [("x-amz-metadata-directive", "REPLACE")], to: target
        ).options.attributes
        #expect(
            replaced
                == ObjectAttributes(
                    contentType: "text/plain",
                    metadata: [ObjectHeader(name: "mode", value: "33188")]))
        let refused = code {
            try Self.read(headers + [("x-amz-metadata-directive", "KEEP")], to: target)
        }
        #expect(refused == "InvalidArgument")
    }

    @Test func `CopyObject refuses a range`() throws {
        let target = try Self.name("photos", "b")
        let refused = code {
            try Self.read(
                [("x-amz-copy-source", "photos/a"), ("x-amz-copy-source-range", "bytes=0-0")],
                to: target)
        }
        #expect(refused == "InvalidRequest")
    }

    @Test func `an object is copied onto itself only to change something`() throws {
        let target = try Self.name("photos", "b")
        let source = ("x-amz-copy-source", "photos/b")
        let refused = code { try Self.read([source], to: target) }
        #expect(refused == "InvalidRequest")
        for field in [
            ("x-amz-metadata-directive", "REPLACE"), ("x-amz-storage-class", "STANDARD"),
        ] {
            _ = try Self.read([source, field], to: target)
        }
    }

    static let earlier = "Thu, 01 Jan 1970 00:10:00 GMT"
    static let later = "Thu, 01 Jan 1970 00:20:00 GMT"

    /// Amazon S3, CopyObject: the two pairs in which one condition takes precedence.
    @Test(arguments: [
        ([("if-match", "\"abc\"")], true), ([("if-match", "\"other\"")], false),
        ([("if-none-match", "\"abc\"")], false), ([("if-none-match", "\"other\"")], true),
        ([("if-modified-since", Self.earlier)], true),
        ([("if-modified-since", Self.later)], false),
        ([("if-unmodified-since", Self.earlier)], false),
        ([("if-unmodified-since", Self.later)], true),
        ([("if-match", "\"abc\""), ("if-unmodified-since", Self.earlier)], true),
        ([("if-none-match", "\"abc\""), ("if-modified-since", Self.earlier)], false),
    ])
    func `conditions on the source decide whether it is copied`(
        conditions: [(String, String)], isCopied: Bool
    ) throws {
        let headers = conditions.map { ("x-amz-copy-source-\($0.0)", $0.1) }
        let copy = try Self.read(
            [("x-amz-copy-source", "photos/a")] + headers, to: try Self.name("photos", "b"))
        let refusal = code { try copy.conditions.check(copyOf: Self.head()) }
        #expect(refusal == (isCopied ? nil : "PreconditionFailed"))
    }

    @Test func `the response has the documented format`() throws {
        let copied = StoredObject(
            version: VersionID(position: 1), modified: Timestamp(milliseconds: 0),
            etag: try #require(ObjectETag("abc-2")),
            checksums: [ObjectChecksum(algorithm: .crc32, value: [1, 2, 3, 4], partCount: 2)],
            sizeBytes: 5)
        #expect(
            String(decoding: CopyOperations.document(of: copied).bytes, as: UTF8.self)
                == """
                <?xml version="1.0" encoding="UTF-8"?>
                <CopyObjectResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">\
                <LastModified>1970-01-01T00:00:00.000Z</LastModified>\
                <ETag>&quot;abc-2&quot;</ETag><ChecksumCRC32>AQIDBA==-2</ChecksumCRC32>\
                <ChecksumType>COMPOSITE</ChecksumType></CopyObjectResult>
                """)
    }

    // Parts of other objects.

    private static func part(_ range: String?) throws -> PartCopyRequest {
        let headers =
            [("x-amz-copy-source", "photos/a")]
            + (range.map { [("x-amz-copy-source-range", $0)] } ?? [])
        guard let head = parsedHead("PUT", "/photos/b", headers) else {
            throw S3Refusal(.invalidRequest)
        }
        return try PartCopyRequest(head.headers)
    }

    /// The source has one byte.
    @Test(arguments: [nil, "bytes=0-0"] as [String?])
    func `a copied part is the whole source or the requested range`(range: String?) throws {
        #expect(try Self.part(range).range(of: Self.head()) == 0..<1)
    }

    @Test(arguments: [
        "bytes=0-1", "bytes=1-1", "bytes=0-18446744073709551615", "bytes=1-0", "bytes=-1",
        "bytes=0-", "bytes=+0-0", "bytes=0-0,0-0", "0-0", "",
    ])
    func `malformed and out-of-bounds ranges are refused`(
        range: String
    ) throws {
        let head = try Self.head()
        var refusal: S3Refusal?
        do { _ = try Self.part(range).range(of: head) } catch {
            refusal = S3Refusal(of: error)
        }
        #expect(refusal?.code == "InvalidArgument")
    }
}
