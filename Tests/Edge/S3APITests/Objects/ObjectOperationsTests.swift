import HTTPSyntax
import SimulatedAPI
import Simulation
import TestSupport
import Testing

@Suite struct ObjectOperationsTests {
    @Test func `conditional requests compare the ETag at every edge`() throws {
        try S3Client.run { s3, other in
            let first = try await s3.expect(200, "PUT a", "1", headers: [("If-None-Match", "*")])
                .requiredHeader("etag")
            for etag in ["*", first] {
                try await s3.expectError(
                    412, "PreconditionFailed", "PUT a", headers: [("If-None-Match", etag)])
            }
            try await s3.expect(304, "GET a", headers: [("If-None-Match", first)])
            try await other.expect(200, "PUT a", "2", headers: [("If-Match", first)])
            try await s3.expectError(
                412, "PreconditionFailed", "PUT a", "3", headers: [("If-Match", first)])
            try await s3.expectError(
                412, "PreconditionFailed", "GET a?attributes",
                headers: [("x-amz-object-attributes", "ETag"), ("If-Match", first)])
            try await other.expectObject("a", "2")
            try await s3.expect(200, "PUT a", "4", headers: [("If-None-Match", first)])
        }
    }

    @Test func `a credential that an edge has seen still needs the right secret`() throws {
        try S3Client.run { s3, _ in
            let accessKey = s3.anonymous.cluster.credentials.accessKey
            let forger = s3.anonymous.with(accessKey: accessKey, secret: "wrong")
            try await s3.expect(404, "GET a")
            let response = try await forger.send("GET", "/photos/a", [("Host", s3.host)])
            #expect(response.text.contains("SignatureDoesNotMatch"))
            try await s3.expect(404, "GET a")
        }
    }

    @Test func `every expected bucket owner must be the real one`() throws {
        try S3Client.run { s3, _ in
            let name = "x-amz-expected-bucket-owner"
            let owner = try await s3.expect(200, "GET ?acl").texts("Owner.ID").only()
            try await s3.expect(200, "PUT a", "1", headers: [(name, owner)])
            for line in ["PUT a", "DELETE a"] {
                try await s3.expectError(403, "AccessDenied", line, headers: [(name, "bob")])
            }
            try await s3.expectError(
                403, "AccessDenied", "DELETE a", headers: [(name, owner), (name, "bob")])
            try await s3.expectError(
                403, "AccessDenied", "PUT copy",
                headers: [
                    ("x-amz-copy-source", "photos/a"),
                    ("x-amz-source-expected-bucket-owner", "bob"),
                ])
            try await s3.expectObject("a", "1")
        }
    }

    /// The SDKs for JavaScript and Ruby move headers into the query when they presign.
    @Test func `query parameters count as headers only in a presigned URL`() throws {
        try S3Client.run { s3, _ in
            let url = s3.presign(
                "PUT a?x-amz-meta-a=b%20c&x-amz-acl=private&x-amz-checksum-crc32=HrvYww%3D%3D")
            try await s3.anonymous.expect(400, "PUT \(url)", text: "other")
            try await s3.anonymous.expect(200, "PUT \(url)", text: "signed")
            for line in ["HEAD a", "GET a?partNumber=1"] {
                try await s3.expect(
                    line == "HEAD a" ? 200 : 206, line,
                    headers: [("x-amz-checksum-mode", "ENABLED")]
                ).hasHeaders([
                    "x-amz-meta-a": "b c", "x-amz-checksum-crc32": "HrvYww==",
                    "x-amz-server-side-encryption": "AES256", "content-length": "6",
                ])
            }
            try await s3.expectError(501, "NotImplemented", "PUT b?x-amz-acl=private", "1")
        }
    }

    @Test func `unknown parameters and expectations are ignored`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT a?x-user=joe", "1")
            try await s3.expect(200, "PUT a", "1", headers: [("Expect", "gold")])
            try await s3.expect(200, "GET ?location", headers: [("Expect", "")])
        }
    }

    @Test func `an object has no tags and a private ACL by default`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(
                200, "PUT a", "1",
                headers: [
                    ("x-amz-tagging", ""), ("x-amz-acl", ""), ("x-amz-grant-read", ""),
                    ("x-amz-object-lock-legal-hold", "OFF"),
                ])
            for (name, value, code) in [
                ("x-amz-acl", "public-read-write", "AccessControlListNotSupported"),
                ("x-amz-grant-read", "id=1", "AccessControlListNotSupported"),
                ("x-amz-object-lock-legal-hold", "ON", "InvalidRequest"),
            ] {
                try await s3.expectError(400, code, "PUT a", "1", headers: [(name, value)])
            }
            try await s3.expect(200, "GET a?tagging").hasXML(["TagSet": [""], "TagSet.Tag": []])
            try await s3.expectError(404, "NoSuchKey", "GET missing?tagging")
            try await s3.expect(204, "DELETE a?tagging")
            try await s3.expect(200, "PUT a?acl", headers: [("x-amz-acl", "private")])
        }
    }

    @Test func `repeated headers are stored as they were signed`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(
                200, "PUT a", "1",
                headers: [
                    ("Cache-Control", "no-cache"), ("Cache-Control", "max-age=0"),
                    ("x-amz-meta-a", "1"), ("x-amz-meta-a", "2"),
                    ("Content-Encoding", "deflate, gzip"),
                ])
            try await s3.expect(200, "HEAD a").hasHeaders([
                "cache-control": "no-cache,max-age=0", "x-amz-meta-a": "1,2",
                "content-encoding": "deflate, gzip", "x-content-type-options": "nosniff",
            ])
        }
    }

    @Test func `a non-ASCII download name is encoded as RFC 8187 says`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT a", "1")
            let response = try await s3.expectObject(
                "a?response-content-disposition=attachment%3B%20filename%3D%22%C3%A4.txt%22", "1")
            let disposition = response.requiredHeader("content-disposition")
            expectTrue(disposition.contains("filename*=UTF-8''%C3%A4.txt"), disposition)
        }
    }

    @Test func `a suffix range of an empty object is the whole object`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT empty")
            for method in ["GET", "HEAD"] {
                try await s3.expect(200, "\(method) empty", headers: [("Range", "bytes=-8")])
                    .hasHeaders(["content-length": "0"])
            }
        }
    }

    @Test func `hundreds of ranges return no more than the whole object`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT a", body: bytes(1 << 20))
            for ranges in [(0..<450).map { "\(2 * $0)-\(2 * $0)" }, (0..<900).map { _ in "0-" }] {
                let response = try await s3.anonymous.request(
                    "GET \(s3.presign("GET a"))",
                    headers: ["Range": "bytes=" + ranges.joined(separator: ",")])
                expectTrue(response.status.rawValue < 300, "\(response.status)")
                expectTrue(response.body.count <= 1 << 20, "\(response.body.count) bytes")
            }
        }
    }

    /// A proxy and the edge could disagree on where these requests end (RFC 9112 §11.2).
    @Test func `a request with ambiguous framing cannot smuggle another one`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT a", "secret")
            let smuggled = "GET \(s3.presign("GET a")) HTTP/1.1\r\nHost: \(s3.host)\r\n\r\n"
            for (headers, body) in [
                ("Content-Length: 5\r\nTransfer-Encoding: chunked", "0\r\n\r\n"),
                ("Content-Length: 5\r\nContent-Length: 6", "hello"),
                ("Content-Length: 5, 6", "hello"), ("Content-Length: +5", "hello"),
                ("Transfer-Encoding: xchunked", "0\r\n\r\n"),
                ("Transfer-Encoding : chunked", "0\r\n\r\n"),
                ("X: y\r\n Content-Length: 5", "hello"), ("X: a\rContent-Length: 5", "hello"),
                ("X: a\nContent-Length: 5", "hello"), ("X: a\0b", ""),
            ] {
                let received = try await OpenRequest(
                    s3.anonymous, "POST /photos/a", headers: [headers],
                    body: Array((body + smuggled).utf8)
                ).read()
                expectTrue([400, 501].contains(received.status) && received.isClosed, headers)
                expectEqual(received.bytes.ranges(of: "HTTP/1.1 ".utf8).count, 1, headers)
            }
        }
    }
}
