import Catalog
import Gateway
import HTTPSyntax
import Primitives
import S3API
import Testing

@Suite struct S3RouteTests {
    private static func read(_ method: String, _ target: String) throws -> S3Call {
        guard let head = parsedHead(method, target) else { throw S3Refusal(.invalidRequest) }
        return try S3Call(head.method, path: head.path, query: S3Query(head.query))
    }

    /// `GetObject photos a`.
    private static func text(_ call: S3Call) -> String {
        ([call.route.name] + [call.bucket?.text, call.key?.description].compactMap(\.self))
            .joined(separator: " ")
    }

    @Test(arguments: [
        ("GET", "/", "ListBuckets"),
        ("GET", "/?x-id=ListBuckets", "ListBuckets"),
        ("PUT", "/photos", "CreateBucket photos"),
        ("PUT", "/photos/", "CreateBucket photos"),
        ("HEAD", "/photos", "HeadBucket photos"),
        ("DELETE", "/photos", "DeleteBucket photos"),
        ("GET", "/photos?location", "GetBucketLocation photos"),
        ("GET", "/photos?versioning", "GetBucketVersioning photos"),
        ("PUT", "/photos?versioning", "PutBucketVersioning photos"),
        ("GET", "/photos?lifecycle", "GetBucketLifecycleConfiguration photos"),
        ("PUT", "/photos?lifecycle", "PutBucketLifecycleConfiguration photos"),
        ("DELETE", "/photos?lifecycle", "DeleteBucketLifecycle photos"),
        ("GET", "/photos?cors", "GetBucketCors photos"),
        ("PUT", "/photos?cors", "PutBucketCors photos"),
        ("DELETE", "/photos?cors", "DeleteBucketCors photos"),
        ("GET", "/photos?policy", "GetBucketPolicy photos"),
        ("PUT", "/photos?policy", "PutBucketPolicy photos"),
        ("GET", "/photos?acl", "GetBucketAcl photos"),
        ("PUT", "/photos?acl", "PutBucketAcl photos"),
        ("PUT", "/photos/a?acl&versionId=null", "PutObjectAcl photos a"),
        ("GET", "/photos/a?tagging&versionId=null", "GetObjectTagging photos a"),
        ("PUT", "/photos/a?tagging", "PutObjectTagging photos a"),
        ("DELETE", "/photos/a?tagging", "DeleteObjectTagging photos a"),
        ("DELETE", "/photos?policy", "DeleteBucketPolicy photos"),
        ("PUT", "/photos?encryption", "PutBucketEncryption photos"),
        ("GET", "/photos?versions&prefix=a", "ListObjectVersions photos"),
        ("GET", "/photos?list-type=2&prefix=a", "ListObjects photos"),
        ("GET", "/photos/?prefix=a&delimiter=%2F", "ListObjects photos"),
        ("POST", "/photos", "PostObject photos"),
        ("POST", "/photos/", "PostObject photos"),
        ("POST", "/photos?delete", "DeleteObjects photos"),
        ("GET", "/photos/a?partNumber=2", "GetObject photos a"),
        ("PUT", "/photos/a?AWSAccessKeyId=k&Expires=1&Signature=s", "PutObject photos a"),
        ("POST", "/photos?delete=", "DeleteObjects photos"),
        ("PUT", "/photos/a.jpg?x-id=PutObject&x-user=joe", "PutObject photos a.jpg"),
        ("PUT", "/photos/a?X-Amz-Signature=0", "PutObject photos a"),
        ("GET", "/photos/a%20b%2Bc/%C3%A9", "GetObject photos a b+c/é"),
        ("GET", "/photos//a/../b/./c", "GetObject photos /a/../b/./c"),
        ("GET", "/photos/a?versionId=null", "GetObject photos a"),
        ("GET", "/photos/a?response-content-type=x", "GetObject photos a"),
        ("GET", "/photos/a?attributes", "GetObjectAttributes photos a"),
        ("HEAD", "/photos/a+b", "HeadObject photos a+b"),
        ("DELETE", "/photos/dir/", "DeleteObject photos dir/"),
        ("GET", "/photos?uploads&prefix=a", "ListMultipartUploads photos"),
        ("POST", "/photos/a?uploads", "CreateMultipartUpload photos a"),
        ("PUT", "/photos/a?partNumber=7&uploadId=1f", "UploadPart photos a"),
        ("GET", "/photos/a?uploadId=1f&max-parts=2", "ListParts photos a"),
        ("POST", "/photos/a?uploadId=1f", "CompleteMultipartUpload photos a"),
        ("DELETE", "/photos/a?uploadId=1f", "AbortMultipartUpload photos a"),
    ])
    func `method, path and query name an operation`(
        method: String, target: String, expected: String
    ) throws {
        #expect(Self.text(try Self.read(method, target)) == expected)
    }

    @Test(arguments: [
        ("GET", "/ab", "InvalidBucketName"),
        ("PUT", "/Photos", "InvalidBucketName"),
        ("GET", "/photos/%zz", "InvalidURI"),
        ("GET", "/photos/%ff", "InvalidURI"),
        ("GET", "/photos/a?prefix=%4", "InvalidURI"),
        ("PUT", "/photos/a?partNumber=1", "NotImplemented"),
        ("GET", "/photos?uploads&acl", "NotImplemented"),
        ("GET", "/photos?policy&tagging", "NotImplemented"),
        ("HEAD", "/photos/a?acl", "NotImplemented"),
        ("PUT", "/photos?replication", "NotImplemented"),
        // Unsigned parameters never count as headers.
        ("PUT", "/photos/a?x-amz-acl=private", "NotImplemented"),
        ("PUT", "/photos?future-feature", "NotImplemented"),
        ("GET", "/photos?inventory", "NotImplemented"),
        ("POST", "/photos?tagging", "NotImplemented"),
        ("POST", "/photos/a", "NotImplemented"),
        ("PUT", "/", "MethodNotAllowed"),
        ("PATCH", "/photos/a", "MethodNotAllowed"),
        ("OPTIONS", "*", "MethodNotAllowed"),
    ])
    func `unsupported operations are refused by name`(
        method: String, target: String, expected: String
    ) {
        #expect(code { try Self.read(method, target) } == expected)
    }

    @Test func `an unsupported method is refused with the allowed methods`() {
        do {
            _ = try Self.read("PATCH", "/photos/a")
            Issue.record("taken")
        } catch { #expect(S3Refusal(of: error).allowedMethods == "GET, HEAD, PUT, POST, DELETE") }
    }

    @Test func `every operation has one name and one form`() {
        #expect(Set(S3Route.all.map(\.name)).count == S3Route.all.count)
    }

    private static func query(_ text: String) throws -> S3Query {
        try S3Query(Array(text.utf8)[...])
    }

    @Test(arguments: [
        ("uploadId=1f", "InvalidArgument"), ("uploadId=1f&partNumber=0", "InvalidArgument"),
        ("uploadId=1f&partNumber=10001", "InvalidArgument"), ("uploadId=1f&partNumber=1", nil),
    ])
    func `a part has a number from 1 to 10,000`(query: String, expected: String?) {
        #expect(code { try Self.query(query).partNumber() } == expected)
    }

    @Test(arguments: ["", "uploadId=", "uploadId=-1"])
    func `a malformed upload ID gets NoSuchUpload`(query: String) {
        #expect(code { try Self.query(query).uploadID() } == "NoSuchUpload")
    }

    @Test func `a malformed version ID is an invalid argument`() {
        #expect(
            code { try Self.query("versionId=7").version() }
                == "InvalidArgument")
    }

    @Test func `a key of 1024 bytes is accepted and one of 1025 is not`() throws {
        let longest = String(repeating: "k", count: 1_024)
        _ = try Self.read("GET", "/photos/" + longest)
        #expect(
            code { try Self.read("GET", "/photos/k" + longest) }
                == "KeyTooLongError")
    }

    /// No target may trap, or resolve to a bucket or key that it doesn't name.
    @Test func `random targets are parsed or refused`() {
        var random = SeededGenerator(seed: 11)
        let pieces = [
            "/", "photos", "%2F", "%00", "?", "&", "=", "delete", "acl", "list-type=2", "%", "..",
            "%c3%a9", "versionId", "null", "x-id", "+", "a", "X-Amz-", "%ff",
        ]
        let methods: [Method] = [.get, .head, .put, .post, .delete, .options, .other("PROPFIND")]
        var taken = 0
        for _ in 0..<20_000 {
            let text =
                "/"
                + (0..<Int.random(in: 0...8, using: &random)).map { _ in
                    pieces[Int.random(in: 0..<pieces.count, using: &random)]
                }.joined()
            let bytes = Array(text.utf8)
            let mark = bytes.firstIndex(of: UInt8(ascii: "?")) ?? bytes.endIndex
            let method = methods[Int.random(in: 0..<methods.count, using: &random)]
            do {
                _ = try S3Call(
                    method, path: bytes[..<mark], query: S3Query(bytes[mark...].dropFirst()))
                taken += 1
            } catch {
                #expect(S3Refusal(of: error).status.rawValue >= 400)
            }
        }
        #expect(taken > 500)
    }
}
