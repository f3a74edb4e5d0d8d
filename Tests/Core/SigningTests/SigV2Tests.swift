import Cryptography
import Primitives
import Signing
import Testing

@Suite struct SigV2Tests {
    private static let secret = Array("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY".utf8)
    private static let parameters =
        "AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Signature=FXd5dIg%2B9%2FEyep%2FAexuSgkLUWUs%3D"
        + "&Expires=1369440000"

    private static func parse(
        _ target: String, method: String = "GET", _ headers: [(String, String)] = []
    ) throws(SigV4Refusal) -> ParsedSigV2? {
        try ParsedSigV2.read(
            SignableRequest(
                method: method, target: target,
                headers: headers.map { SignableRequest.Header($0.0, $0.1) }), allowingHeader: true)
    }

    private static let header = ("Authorization", "AWS my-app:FXd5dIg+9/Eyep/AexuSgkLUWUs=")
    private static let date = "Sat, 25 May 2013 00:00:00 GMT"

    @Test(arguments: [(-901, false), (-900, true), (900, true), (901, false)])
    func `a header holds for 15 minutes around its signed date`(offset: Int, holds: Bool) throws {
        let now = Timestamp(milliseconds: Int64(1_369_440_000 + offset) * 1_000)
        let dates: [[(String, String)]] = [
            [("Date", Self.date)],
            [("x-amz-date", "Sat, 25 May 2013 00:00:00 +0000"), ("Date", SigV4Date.text(now))],
        ]
        for headers in dates {
            let parsed = try #require(try Self.parse("/b/k", [Self.header] + headers))
            #expect((parsed.timeRefusal(now: now) == nil) == holds)
        }
    }

    @Test func `a header needs one valid date, and a URL's expiry is none`() {
        let dates: [[(String, String)]] = [
            [], [("Date", "1369440000")], [("x-amz-date", "soon"), ("Date", Self.date)],
            [("x-amz-date", Self.date), ("x-amz-date", Self.date), ("Date", Self.date)],
        ]
        for headers in dates {
            #expect(throws: SigV4Refusal.missingDate) {
                try Self.parse("/b/k", [Self.header] + headers)
            }
        }
    }

    @Test func `each spelling of a request covers its date, and only a bucket gains a slash`()
        throws
    {
        let (date, headers) = (Self.date, [Self.header, ("Date", Self.date)])
        let bucket: [String] = ["GET\n\n\n\(date)\n/b?acl", "GET\n\n\n\(date)\n/b/?acl"]
        #expect(try Self.parse("/b?acl", headers)?.stringsToSign == bucket)
        let object: [String] = ["", date].map { "GET\n\n\n\($0)\nx-amz-date:\(date)\n/b/k" }
        let both = headers + [("x-amz-date", date)]
        #expect(try Self.parse("/b/k", both)?.stringsToSign == object)
    }

    @Test(arguments: ["Content-MD5", "Content-Type"])
    func `a repeated header changes what is signed`(name: String) throws {
        let headers = [Self.header, ("Date", Self.date), (name, "a")]
        let once = try Self.parse("/b/k", headers)
        let twice = try Self.parse("/b/k", headers + [(name, "b")])
        #expect(once?.stringsToSign != twice?.stringsToSign)
    }

    @Test func `a signed parameter can't be hidden in the value of another`() throws {
        let target = "/b/k?\(Self.parameters)&response-content-disposition=Q%26"
        #expect(try Self.parse(target + "A.pdf&prefix=a%26acl") != nil)
        for hidden in ["versionId%3D1", "tagging"] {
            #expect(throws: SigV4Refusal.self) { try Self.parse(target + hidden) }
        }
    }

    @Test func `a body in chunks is refused`() {
        let chunked = ("x-amz-content-sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD")
        #expect(throws: SigV4Refusal.notImplemented("aws-chunked with Signature Version 2")) {
            try Self.parse("/b/k", method: "PUT", [Self.header, ("Date", Self.date), chunked])
        }
    }

    @Test func `a URL signed by an SDK verifies with the secret`() throws {
        let parsed = try #require(try Self.parse("/bucket/key?" + Self.parameters))
        #expect(parsed.accessKey == "AKIAIOSFODNN7EXAMPLE")
        #expect(parsed.stringToSign == "GET\n\n\n1369440000\n/bucket/key")
        #expect(
            HMACSHA1.authenticate(Array(parsed.stringToSign.utf8), key: Self.secret)
                == parsed.signature)
    }

    @Test func `subresources and response overrides are signed, in sorted order`() throws {
        let target =
            "/bucket/a%20b?uploadId=1f&x-id=UploadPart&partNumber=2"
            + "&response-content-type=text%2Fplain&acl&" + Self.parameters
        let headers = [
            ("Content-Type", "text/x"), ("Content-MD5", "abc="), ("x-amz-meta-b", "2"),
            ("X-Amz-Acl", "private"), ("x-amz-meta-b", "3"), ("Range", "bytes=0-1"),
        ]
        let parsed = try #require(try Self.parse(target, method: "PUT", headers))
        #expect(
            parsed.stringToSign
                == "PUT\nabc=\ntext/x\n1369440000\nx-amz-acl:private\nx-amz-meta-b:2,3\n"
                + "/bucket/a%20b?acl&partNumber=2&response-content-type=text/plain&uploadId=1f")
    }

    @Test func `a URL expires`() throws {
        let parsed = try #require(try Self.parse("/bucket/key?" + Self.parameters))
        let end = Timestamp(milliseconds: 1_369_440_000_000)
        let later = Timestamp(milliseconds: 1_369_440_000_001)
        #expect(parsed.timeRefusal(now: end) == nil)
        #expect(
            parsed.timeRefusal(now: later) == .expired(at: end, serverTime: later))
    }

    @Test(arguments: [
        ("/b/k", false), ("/b/k?list-type=2", false),
        // A CloudFront URL, which has no access key.
        ("/b/k?Expires=1&Signature=a&Key-Pair-Id=k", false),
        ("/b/k?AWSAccessKeyId=a", true), ("/b/k?AWSAccessKeyId=&Signature=&Expires=1", true),
        ("/b/k?AWSAccessKeyId=a&Signature=AA%3D%3D&Expires=1", true),
        ("/b/k?\(parameters)&Expires=2", true), ("/b/k?\(parameters)&X-Amz-Algorithm=a", true),
        ("/b/k?AWSAccessKeyId=a&Signature=FXd5dIg%2B9%2FEyep%2FAexuSgkLUWUs%3D&Expires=x", true),
        (
            "/b/k?AWSAccessKeyId=a&Signature=FXd5dIg%2B9%2FEyep%2FAexuSgkLUWUs%3D"
                + "&Expires=9223372036854775807",
            true
        ),
    ])
    func `other URLs are ignored, and malformed ones are refused`(
        target: String, isRefused: Bool
    ) {
        do throws(SigV4Refusal) {
            let parsed = try Self.parse(target)
            #expect(!isRefused && parsed == nil, "\(target)")
        } catch { #expect(isRefused, "\(target)") }
    }

    @Test func `a header and a query together are refused`() {
        #expect(throws: SigV4Refusal.signedTwice) {
            try Self.parse("/b/k?" + Self.parameters, [("Authorization", "AWS a:b")])
        }
    }

    @Test func `random queries are read or refused`() {
        var random = SeededGenerator(seed: 3)
        let pieces = [
            "AWSAccessKeyId=", "Signature=", "Expires=", "&", "1", "a", "%3D", "%", "uploadId",
            "FXd5dIg%2B9%2FEyep%2FAexuSgkLUWUs%3D", "\u{7f}", "=", "-1", "%ff",
        ]
        for _ in 0..<5_000 {
            let query = (0..<Int.random(in: 0...12, using: &random)).map { _ in
                pieces[Int.random(in: 0..<pieces.count, using: &random)]
            }.joined()
            do throws(SigV4Refusal) {
                let parsed = try Self.parse("/b/k?" + query)
                #expect(parsed.map { $0.signature.count } ?? 20 == 20)
            } catch { #expect(error.status >= 400) }
        }
    }

    @Test func `a form's policy verifies with the scope's signing key`() throws {
        let policy = "eyJleHBpcmF0aW9uIjoieCJ9"
        let scope = SigV4Scope(day: "20130524", region: "us-east-1")
        let key = SigV4SigningKey(
            secret: String(decoding: Self.secret, as: UTF8.self), scope: scope,
            using: OpenSSLPrimitives())
        var fields = [
            "x-amz-algorithm": "AWS4-HMAC-SHA256",
            "x-amz-credential": "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request",
            "x-amz-date": "20130524T000000Z",
            "x-amz-signature": Hex.encode(
                HMACSHA256.authenticate(Array(policy.utf8), key: key.bytes)),
        ]
        let parsed = try ParsedSigV4Form.read { fields[$0] }
        #expect(parsed.accessKey == "AKIAIOSFODNN7EXAMPLE" && parsed.scope == scope)
        #expect(parsed.isValid(for: policy, key: key, using: OpenSSLPrimitives()))
        #expect(!parsed.isValid(for: policy + "A", key: key, using: OpenSSLPrimitives()))

        for name in fields.keys.sorted() {
            let kept = fields.removeValue(forKey: name)
            #expect(throws: SigV4Refusal.self) { try ParsedSigV4Form.read { fields[$0] } }
            fields[name] = kept
        }
        fields["x-amz-date"] = "20130525T000000Z"
        #expect(throws: SigV4Refusal.self) { try ParsedSigV4Form.read { fields[$0] } }
    }
}
