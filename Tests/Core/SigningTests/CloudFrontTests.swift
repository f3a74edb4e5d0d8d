import Cryptography
import Primitives
import Signing
import Testing

/// Tests with signatures from a stock CloudFront signer.
@Suite struct CloudFrontTests {
    private static func request(
        _ path: String = CloudFrontVectors.path, host: String = CloudFrontVectors.host,
        method: String = "GET", client: String = "192.0.2.9", now: Int64 = 1_800_000_000
    ) -> CloudFrontRequest {
        CloudFrontRequest(
            method: method, host: Array(host.utf8), rawPath: Array(path.utf8)[...],
            client: IPAddress(client), now: Timestamp(milliseconds: now * 1_000))
    }

    private static func parse(query: String?, cookies: String = "") throws
        -> ParsedCloudFrontSignature
    {
        let read = try ParsedCloudFrontSignature.read(
            rawQuery: query.map { Array($0.utf8) }, cookies: [Array(cookies.utf8)[...]])
        return try #require(read)
    }

    /// Returns the candidate texts for which the signature verifies with the given hash.
    private static func verified(
        _ parsed: ParsedCloudFrontSignature, _ request: CloudFrontRequest,
        _ hash: SignerPublicKey.Hash
    ) throws -> [String] {
        let key = try SignerPublicKey(pem: CloudFrontVectors.publicKey)
        return parsed.signedTexts(for: request).filter {
            key.isValid(signature: parsed.signature, of: $0, hash)
        }.map { String(decoding: $0, as: UTF8.self) }
    }

    @Test func `a canned policy is reconstructed exactly from the URL`() throws {
        for (query, hash) in [
            (CloudFrontVectors.cannedSHA1, SignerPublicKey.Hash.sha1),
            (CloudFrontVectors.cannedSHA256, .sha256),
        ] {
            let parsed = try Self.parse(query: query)
            #expect(parsed.keyID == CloudFrontVectors.keyID)
            #expect(parsed.usesSHA256 == (hash == .sha256))
            #expect(
                try Self.verified(parsed, Self.request(), hash) == [CloudFrontVectors.cannedPolicy])
            #expect(
                try Self.verified(parsed, Self.request(), hash == .sha1 ? .sha256 : .sha1) == [])
            #expect(try Self.verified(parsed, Self.request("/b/images/other.jpg"), hash) == [])
            #expect(try Self.verified(parsed, Self.request(host: "example.com"), hash) == [])
            let policy = try parsed.policy()
            #expect(policy.expirySeconds == CloudFrontVectors.expirySeconds)
            #expect(parsed.refusal(of: Self.request(), by: policy) == nil)
        }
    }

    @Test(arguments: [10, 1_000])
    func `a resource that is too costly to match allows nothing`(length: Int) throws {
        let run = String(repeating: "a", count: length)
        let text =
            #"{"Statement":[{"Resource":"*?\#(run)z*","#
            + #""Condition":{"DateLessThan":{"AWS:EpochTime":1900000000}}}]}"#
        let refusal = try Self.parse(query: CloudFrontVectors.customSHA1)
            .refusal(of: Self.request("/b/\(run)\(run)z"), by: CloudFrontPolicy(Array(text.utf8)))
        #expect(refusal == (length == 10 ? nil : .wrongPath))
    }

    @Test func `the signature covers the URL's original query`() throws {
        let parsed = try Self.parse(
            query: CloudFrontVectors.cannedSHA1.replacing("size=large", with: "size=small"))
        #expect(try Self.verified(parsed, Self.request(), .sha1) == [])
    }

    @Test func `a custom policy restricts the resource, time and network`() throws {
        for (query, hash) in [
            (CloudFrontVectors.customSHA1, SignerPublicKey.Hash.sha1),
            (CloudFrontVectors.customSHA256, .sha256),
        ] {
            let parsed = try Self.parse(query: query)
            #expect(try Self.verified(parsed, Self.request(), hash).count == 1)
            let policy = try parsed.policy()
            #expect(policy.resource?.text == "https://edge.example.com/b/images/*")
            func refusal(_ request: CloudFrontRequest) -> SignedURLRefusal? {
                parsed.refusal(of: request, by: policy)
            }
            #expect(refusal(Self.request()) == nil)
            #expect(refusal(Self.request("/b/images/a/b.png", method: "HEAD")) == nil)
            #expect(refusal(Self.request("/b/image")) == .wrongPath)
            #expect(refusal(Self.request(host: "other.example.com")) == .wrongPath)
            #expect(refusal(Self.request(client: "192.0.3.9")) == .wrongNetwork)
            #expect(refusal(Self.request(method: "PUT")) == .wrongMethod)
            #expect(
                refusal(Self.request(now: 1_893_456_000)) == .expired(atSeconds: 1_893_456_000))
            #expect(
                refusal(Self.request(now: 1_767_225_000))
                    == .notYetValid(fromSeconds: 1_767_225_600))
        }
    }

    @Test func `cookies work like parameters, which take precedence`() throws {
        let canned = try Self.parse(
            query: "size=large&license=yes", cookies: CloudFrontVectors.cannedCookies)
        #expect(
            try Self.verified(canned, Self.request(), .sha1) == [CloudFrontVectors.cannedPolicy])
        let custom = try Self.parse(query: nil, cookies: CloudFrontVectors.customCookies)
        #expect(try Self.verified(custom, Self.request(), .sha1).count == 1)
        #expect(try custom.policy().resource?.text == "https://edge.example.com/b/images/*")
        let both = try Self.parse(
            query: CloudFrontVectors.cannedSHA1, cookies: CloudFrontVectors.customCookies)
        #expect(try both.policy().resource == nil)
        #expect(
            try ParsedCloudFrontSignature.read(
                rawQuery: Array("size=large".utf8), cookies: [Array("theme=dark".utf8)[...]]) == nil
        )
    }

    @Test func `a signed policy has the same revocation ID in every form`() throws {
        func number(_ query: String, _ path: String) throws -> UInt64 {
            try Self.parse(query: "\(query)&Key-Pair-Id=K&Signature=AAAA")
                .revocationID(for: Self.request(path, host: "h"), sha256: SHA256.hash)
        }
        func custom(_ text: String) -> String {
            "Policy=" + Base64.encode(Array(text.utf8)).replacing("=", with: "_")
        }
        let canned = try number("Expires=1893456000", "/b/a")
        for scheme in ["http", "https"] {
            let policy = custom(Self.document("\(scheme)://h/b/a", Self.inTime))
            #expect(try number(policy, "/b/a") == canned)
        }
        #expect(try number("Expires=1893456000", "/b/c") != canned)
        #expect(try number("Expires=1893456001", "/b/a") != canned)
        #expect(try number(custom(Self.document("https://h/b/*", Self.inTime)), "/b/a") != canned)
    }

    @Test(arguments: [
        "Key-Pair-Id=K", "Key-Pair-Id=K&Signature=AAAA", "Signature=AAAA&Expires=5",
        "Key-Pair-Id=K&Signature=AAAA&Expires=5&Expires=5",
        "Key-Pair-Id=K&Signature=AAAA&Expires=5&Policy=AAAA",
        "Key-Pair-Id=K&Signature=AAAA&Expires=%2B5", "Key-Pair-Id=K&Signature=A&Expires=5",
        "Key-Pair-Id=K&Signature=AAAA&Expires=5&Hash-Algorithm=MD5",
        "Key-Pair-Id=K&Signature=AAAA&Expires=99999999999999999999",
    ])
    func `a signature with a missing or repeated parameter is malformed`(query: String) {
        #expect(throws: SignedURLRefusal.malformed) { try Self.parse(query: query) }
    }

    // MARK: Policies

    private static func document(_ resource: String, _ conditions: String) -> String {
        "{\"Statement\":[{\"Resource\":\"\(resource)\",\"Condition\":{\(conditions)}}]}"
    }

    private static let inTime = "\"DateLessThan\":{\"AWS:EpochTime\":1893456000}"

    @Test(arguments: [
        ("", CloudFrontPolicyError.notAPolicy), ("{}", .notAPolicy), ("[]", .notAPolicy),
        ("{\"Statement\":[]}", .wrongStatementCount),
        ("{\"Statement\":[{},{}]}", .wrongStatementCount),
        ("{\"Statement\":[{}],\"Statement\":[{}]}", .notAPolicy),
        ("{\"Statement\":[{\"Condition\":{\(inTime)}}]}", .noResource),
        (document("", inTime), .noResource),
        ("{\"Statement\":[{\"Resource\":\"a\"}]}", .invalidCondition("DateLessThan")),
        (document("a", ""), .invalidCondition("DateLessThan")),
        (
            document("a", "\"DateLessThan\":{\"AWS:EpochTime\":1.5}"), .notAPolicy
        ),
        (
            document("a", "\"DateLessThan\":{\"AWS:EpochTime\":\"5\"}"),
            .invalidCondition("DateLessThan")
        ),
        (document("a", inTime + ",\"StringLike\":{}"), .unknownCondition("StringLike")),
        (
            document("a", inTime + ",\"IpAddress\":{\"AWS:SourceIp\":\"here\"}"),
            .invalidCondition("IpAddress")
        ),
        (
            "{\"Statement\":[{\"Effect\":\"Deny\",\"Resource\":\"a\",\"Condition\":{\(inTime)}}]}",
            .unknownCondition("Effect")
        ),
    ])
    func `a policy with invalid or unknown elements is rejected`(
        text: String, flaw: CloudFrontPolicyError
    ) {
        #expect(throws: SignedURLRefusal.invalidPolicy(flaw)) {
            try CloudFrontPolicy(Array(text.utf8))
        }
    }

    @Test(arguments: [
        ("192.0.2.77/24", "192.0.2.9", true), ("192.0.2.77/24", "192.0.3.9", false),
        ("192.0.2.9", "192.0.2.9", true), ("192.0.2.9/32", "192.0.2.8", false),
        ("0.0.0.0/0", "2001:db8::1", true), ("2001:db8::5/32", "2001:db8::1", true),
    ])
    func `a network may be written with host bits set`(
        text: String, client: String, isInside: Bool
    ) throws {
        let condition = ",\"IpAddress\":{\"AWS:SourceIp\":\"\(text)\"}"
        let policy = try CloudFrontPolicy(Array(Self.document("*", Self.inTime + condition).utf8))
        let parsed = try Self.parse(query: CloudFrontVectors.customSHA1)
        let refusal = parsed.refusal(of: Self.request(client: client), by: policy)
        #expect(refusal == (isInside ? nil : .wrongNetwork))
    }

    @Test(
        arguments: [
            ("http*://h/b/*", "/b/a/c", nil, true), ("*", "/b/a", "x", true),
            ("https://h/b/a", "/b/a", nil, true), ("http://h/b/a", "/b/a", "x=1", true),
            ("https://h/b/a", "/b/ab", nil, false), ("https:\\/\\/h\\/b\\/a", "/b/a", nil, true),
            ("https://h/b/a?.jpg", "/b/ab.jpg", nil, true),
            ("https://h/b/a?.jpg", "/b/a.jpg", nil, false),
            ("https://h/b/*a*b*.jpg", "/b/aabab/.jpg", nil, true),
            ("https://h/b/*.jpg", "/b/secret.txt", ".jpg", false),
            ("https://h/b/*.jpg", "/b/a.jpg", "anything", true),
            ("https://h/b/a?size=*", "/b/a", "size=large", true),
            ("https://h/b/*?size=large", "/b/a/c", "size=large", true),
            ("https://h/b/*?size=large", "/b/a/c", "size=small", false),
            ("https://h/b/*?size=large", "/b/a/c", nil, false),
            ("https://h/b/*", "/b/../c/a", nil, false),
            ("https://h/b/*", "/b/%2e%2E/c/a", nil, false),
            ("https://h/b/*", "/b/a%2fc", nil, false), ("https://h/b/*", "/b/a%00", nil, false),
            ("https://h/b/*", "/b/a%5cb", nil, false), ("https://h/b/*", "/b/a%zz", nil, false),
            (String(repeating: "*", count: 32), "/b/a", nil, true),
        ] as [(String, String, String?, Bool)])
    func `a resource covers the paths that it matches, except ambiguous ones`(
        resource: String, path: String, query: String?, isOpened: Bool
    ) throws {
        let policy = try CloudFrontPolicy(Array(Self.document(resource, Self.inTime).utf8))
        let signature = "Key-Pair-Id=K&Signature=AAAA&Policy=AAAA"
        let parsed = try Self.parse(query: query.map { "\($0)&\(signature)" } ?? signature)
        let refusal = parsed.refusal(of: Self.request(path, host: "h"), by: policy)
        #expect(refusal == (isOpened ? nil : .wrongPath))
    }

    @Test func `no input makes the parsers trap`() {
        var random = SeededGenerator(seed: 12)
        let good = Array(
            Self.document(
                "https:\\/\\/h\\u002f\\ud83d\\ude00*", Self.inTime + ",\"IpAddress\":{}"
            ).utf8)
        let pieces = [
            "{", "}", "[", "]", "\"", "\\u", "\\ud800", ":", ",", "5", "a", " ", "%", "&",
        ]
        for round in 0..<6_000 {
            var bytes = good
            if round % 2 == 0 {
                bytes[Int.random(in: bytes.indices, using: &random)] = UInt8.random(
                    in: 0...255, using: &random)
                bytes.removeLast(Int.random(in: 0..<bytes.count, using: &random))
            } else {
                bytes = (0..<Int.random(in: 0..<12, using: &random)).flatMap { _ in
                    Array(pieces[Int.random(in: pieces.indices, using: &random)].utf8)
                }
            }
            #expect(throws: SignedURLRefusal.self) { try CloudFrontPolicy(bytes) }
            do throws(SignedURLRefusal) {
                let query = Array("Key-Pair-Id=K&Signature=".utf8) + bytes
                _ = try ParsedCloudFrontSignature.read(rawQuery: query, cookies: [bytes[...]])
            } catch { #expect(error == .malformed) }
        }
    }
}
