import Catalog
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import S3API
import Signing
import Testing

@Suite struct PutRequestTests {
    private static func read(
        _ headers: [(String, String)], _ payload: SigV4Payload = .unsigned
    ) throws -> PutRequest {
        guard let head = parsedHead("PUT", "/photos/a", headers) else {
            throw S3Refusal(.internalError)
        }
        return try PutRequest(head, payload: payload)
    }

    @Test func `object attributes are taken from the headers`() throws {
        let put = try Self.read([
            ("Content-Length", "11"), ("Content-Type", "text/plain"),
            ("Cache-Control", "max-age=60"), ("Content-Encoding", "aws-chunked, gzip"),
            ("Expires", "Thu, 01 Dec 2033 16:00:00 GMT"), ("X-Amz-Meta-Color", "rosé"),
            ("x-amz-acl", "private"), ("x-amz-storage-class", "STANDARD"),
            ("x-amz-sdk-checksum-algorithm", "CRC32"),
            ("x-amz-checksum-crc32", "DUoRhQ=="), ("Content-MD5", "XrY7u+Ae7tCTyyK7j1rNww=="),
        ])
        #expect(
            put.options.attributes
                == ObjectAttributes(
                    contentType: "text/plain",
                    headers: [
                        ObjectHeader(name: "cache-control", value: "max-age=60"),
                        ObjectHeader(name: "content-encoding", value: "gzip"),
                        ObjectHeader(name: "expires", value: "Thu, 01 Dec 2033 16:00:00 GMT"),
                    ], metadata: [ObjectHeader(name: "color", value: "rosé")]))
        #expect(put.options.declared.sizeBytes == 11)
        #expect(put.options.declared.crc32 == [0x0d, 0x4a, 0x11, 0x85])
        #expect(put.options.declared.md5?.count == 16)
        #expect(put.form == BodyFormat())
    }

    @Test(arguments: [
        ([("If-None-Match", "*")], ObjectPrecondition.absent),
        ([("If-Match", "*")], .present),
        ([("Range", "bytes=0-")], .none),
    ])
    func `a condition of a write is handed to the catalog`(
        headers: [(String, String)], expected: ObjectPrecondition
    ) throws {
        #expect(
            try Self.read([("Content-Length", "0")] + headers).options.precondition == expected)
    }

    /// Some clients always send these.
    @Test func `empty headers and default values are ignored`() throws {
        let headers = [
            ("x-amz-tagging", ""), ("x-amz-acl", ""), ("x-amz-grant-read", ""),
            ("x-amz-storage-class", ""), ("x-amz-website-redirect-location", ""),
            ("x-amz-server-side-encryption", "AES256"), ("x-amz-object-lock-legal-hold", "OFF"),
        ]
        let put = try Self.read([("Content-Length", "0")] + headers)
        #expect(put.options.attributes == ObjectAttributes())
    }

    @Test func `a header on several lines is stored as it was signed`() throws {
        let put = try Self.read([
            ("Content-Length", "0"), ("Cache-Control", "no-cache"), ("x-amz-meta-a", "1"),
            ("Cache-Control", "max-age=0"), ("x-amz-meta-a", "2"),
            ("Content-Encoding", "deflate, gzip"),
        ])
        #expect(
            put.options.attributes.headers == [
                ObjectHeader(name: "cache-control", value: "no-cache,max-age=0"),
                ObjectHeader(name: "content-encoding", value: "deflate, gzip"),
            ])
        #expect(put.options.attributes.metadata == [ObjectHeader(name: "a", value: "1,2")])
    }

    @Test func `a write may require that an ETag doesn't match`() throws {
        let tag = try #require(ObjectETag("abc"))
        let put = try Self.read([("Content-Length", "0"), ("If-None-Match", "\"abc\"")])
        #expect(put.options.precondition == .differs(tag))
    }

    @Test func `an ETag is matched with and without its quotes`() throws {
        let tag = try #require(ObjectETag("9e107d9d372bb6826bd81d3542a419d6"))
        for text in ["\"\(tag)\"", tag.text] {
            let put = try Self.read([("Content-Length", "0"), ("If-Match", text)])
            #expect(put.options.precondition == .matches(tag))
        }
    }

    @Test(arguments: [
        ([], "MissingContentLength"),
        ([("x-amz-copy-source", "/photos/b")], "NotImplemented"),
        ([("Content-MD5", "AAAA")], "InvalidDigest"),
        ([("x-amz-checksum-crc32", "DUoRhQ")], "InvalidRequest"),
        ([("x-amz-checksum-crc32", "DUoRhYU=")], "InvalidRequest"),
        ([("x-amz-checksum-xxhash3", "DUoRhQ==")], "InvalidRequest"),
        (
            [("x-amz-checksum-crc32", "DUoRhQ=="), ("x-amz-checksum-crc32c", "yZRlqg==")],
            "InvalidRequest"
        ),
        ([("x-amz-server-side-encryption", "aws:kms")], "NotImplemented"),
        ([("x-amz-server-side-encryption-customer-key", "x")], "NotImplemented"),
        ([("x-amz-storage-class", "GLACIER")], "InvalidStorageClass"),
        ([("If-None-Match", "\"a\", \"b\"")], "NotImplemented"),
        ([("If-None-Match", "*"), ("If-Match", "\"a\"")], "NotImplemented"),
        ([("x-amz-server-side-encryption-aws-kms-key-id", "x")], "NotImplemented"),
        ([("If-Match", "\"a\", \"b\"")], "NotImplemented"),
        ([("If-Unmodified-Since", "Thu, 01 Dec 2033 16:00:00 GMT")], "NotImplemented"),
        ([("If-Match", "\"a")], "InvalidArgument"),
        ([("x-amz-meta-a", String(repeating: "x", count: 2_048))], "MetadataTooLarge"),
    ])
    func `headers that can't be honored are refused`(
        headers: [(String, String)], expected: String
    ) {
        let length = headers.isEmpty ? [] : [("Content-Length", "1")]
        #expect(code { try Self.read(length + headers) } == expected)
    }

    @Test func `an aws-chunked body has its decoded length`() throws {
        let put = try Self.read(
            [
                ("Transfer-Encoding", "chunked"), ("x-amz-decoded-content-length", "18"),
                ("x-amz-trailer", "x-amz-checksum-crc32"),
            ], .unsignedChunksWithTrailer)
        #expect(put.options.declared.sizeBytes == 18)
        #expect(put.form.encoding == .chunks(isSigned: false))
        #expect(put.form.checksum?.algorithm == .crc32)
        #expect(
            code {
                try Self.read([("Transfer-Encoding", "chunked")], .unsignedChunksWithTrailer)
            } == "MissingContentLength")
        #expect(
            code {
                try Self.read(
                    [
                        ("Content-Length", "1"), ("x-amz-decoded-content-length", "1"),
                        ("x-amz-trailer", "x-amz-checksum-md7"),
                    ], .unsignedChunksWithTrailer)
            } == "InvalidRequest")
    }

    @Test func `two declarations of the same hash must agree`() throws {
        let sum = "uU0nuZNNPgilLlLX2n2r+sSE7+N6U4DukIj3rOLvzek="
        let digest = try #require(Base64.decode(sum))
        let headers = [("Content-Length", "11"), ("x-amz-checksum-sha256", sum)]
        let put = try Self.read(headers, .hash(digest))
        #expect(put.form.verifiedElsewhere.map(\.algorithm) == [.sha256])
        let other = [UInt8](repeating: 0, count: 32)
        #expect(code { try Self.read(headers, .hash(other)) } == "BadDigest")
    }
}
