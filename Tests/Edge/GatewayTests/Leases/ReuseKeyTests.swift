import EdgeNode
import Gateway
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

private let signature = "hf-signature=" + String(repeating: "s", count: 86)
private let keyCookie = "CloudFront-Key-Pair-Id=k"
private let signed = "/f/a:2/3?hf-policy=p&\(signature)"

/// Which requests share a lease. Each is written as a target and headers, separated by `|`.
@Suite struct ReuseKeyTests {
    private static func head(_ request: String) throws -> RequestHead {
        let parts = request.split(separator: "|").map(String.init)
        let lines = ["GET \(parts[0]) HTTP/1.1", "Host: cache"] + parts.dropFirst()
        let text = Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8)
        var parser = RequestParser()
        guard case .head(let head, _) = text.withUnsafeBytes({ parser.parse($0) }) else {
            throw CancellationError()
        }
        return head
    }

    private static func key(_ request: String) throws -> ReuseKey? {
        RequestClass.of(try Self.head(request), hostNamesBucket: false).reuseKey
    }

    @Test(arguments: [
        "/v1/me", "/dav/a|Cookie: CloudFront-Key-Pair-Id=k", "/s/a|Authorization: Basic YTpi",
        "/b/a?Key-Pair-Id=k|Authorization: AWS4", "/b/a|x-amz-checksum-mode: ENABLED",
        "/b/a|x-amz-server-side-encryption-customer-key: k",
        "/b/a?X-Amz-SignedHeaders=host%3Brange", "/b/a?X-Amz-%53ignedHeaders=host%3Brange",
        "/b/a?X-Amz-SignedHeaders=host|x-amz-meta-a: b", "/b/a?Signature=1|Content-Type: a/b",
    ])
    func `a request whose answer depends on other headers has no key`(request: String) throws {
        #expect(try Self.key(request) == nil)
    }

    @Test func `keys differ if any byte does`() throws {
        let head = try Self.head("/b/a")
        for count in 0...25 {
            let query = [UInt8](repeating: 1, count: count)
            let key = ReuseKey(head, query: query[...])
            #expect(key == key.detached)
            #expect(key != ReuseKey(head, query: nil))
            for index in query.indices {
                var other = query
                other[index] = 2
                #expect(key != ReuseKey(head, query: other[...]))
            }
        }
    }

    @Test func `only CloudFront's cookies travel, and with a link its password`() throws {
        let cookies = "Cookie: session=1; holdfast-link-a=2; CloudFront-X=3; \(keyCookie)"
        for (path, expected) in [("/b/a", keyCookie), ("/s/a", "\(keyCookie); holdfast-link-a=2")] {
            let head = try Self.head("\(path)|\(cookies)")
            let relayed = RequestClass.of(head, hostNamesBucket: false).relayedCookies(of: head)
            expectEqual(String(decoding: relayed, as: UTF8.self), expected)
        }
    }

    @Test func `requests have the same key only if they have the same answer`() throws {
        let classes: [[String]] = [
            [
                signed, "\(signed)&utm_source=a%20b", "/f/a:2/3?_=1&\(signature)&hf-policy=p",
                "\(signed)|Accept: text/html", "\(signed)|Cookie: a=b|Range: bytes=0-1",
                "\(signed)|Accept-Encoding: br|If-None-Match: *", "http://cache\(signed)",
                "\(signed)&x=1;download=true",
            ],
            ["\(signed)&download=true", "/f/a:2/3?download=true&hf-policy=p&\(signature)"],
            ["\(signed)&download=false", "\(signed)&x&download=false"],
            ["\(signed)&%64ownload=true"],
            ["\(signed)&hf-policy=q"], ["\(signed)&x&x"], ["\(signed)&x=%ff"],
            ["/f/a:2/3?hf-policy=p"],
            ["/s/a", "/s/a?", "/s/a?fbclid=1", "/s/a?Download"],
            ["/s/a|Accept: text/html", "/s/a?fbclid=1|User-Agent: Slackbot"],
            ["/s/a?download", "/s/a?x&download=1", "/s/a?download|Accept: text/html"],
            ["/s/a?show"], ["/s/a?thumbnail"],
            ["/s/a?thumbnail&size=large", "/s/a?size=large&thumbnail"],
            ["/s/a?thumbnail&size=small&size=large"], ["/s/a?thumbnail&size=large&size=small"],
            // These are object keys if the host names a bucket.
            ["/s/a?Key-Pair-Id=k&Signature=1"], ["/s/a?Key-Pair-Id=k&Signature=2"],
            ["/f/a?Key-Pair-Id=k"], ["/f/a"],
            ["/b/a?Key-Pair-Id=k", "/b/a?Key-Pair-Id=k|Accept: text/html"],
            ["/b/a?Key-Pair-Id=k&x"],
            ["/b/a", "/b/a?", "/b/a?fbclid=1", "/b/a?x&x=%", "/b/a|Cookie: a=\(keyCookie)"],
            ["/b/a?versionId=1"], ["/b/a?%76ersionId=1"], ["/b/a?acl"], ["/b/a?partNumber=1"],
            ["/b/a?response-expires=1"], ["/b/a?Signature=1"], ["/b/a?Signature=1&fbclid=1"],
            ["/b/a|Cookie: \(keyCookie)"], ["/b/a?|Cookie: \(keyCookie)"],
            ["/b/a?fbclid=1|Cookie: \(keyCookie)"],
            [
                "/b/a|Cookie: \(keyCookie); CloudFront-Policy=1",
                "/b/a|Cookie: CloudFront-Policy=1;a=b|Cookie: \(keyCookie); CloudFront-Policy=2",
            ],
            ["/b/a|Cookie: \(keyCookie); CloudFront-Policy=2; CloudFront-Policy=1"],
            ["/b/a|Cookie: \(keyCookie); CloudFront-Expires=1"],
            ["/b/a|Cookie: \(keyCookie); CloudFront-Signature=1"],
            ["/b/a|Cookie: \(keyCookie); CloudFront-Hash-Algorithm=1"],
        ]
        var seen: Set<ReuseKey> = []
        for requests in classes {
            let key = try #require(try Self.key(requests[0])).detached
            #expect(seen.insert(key).inserted, "\(requests[0])")
            for request in requests { #expect(try Self.key(request) == key, "\(request)") }
        }
    }

    @Test func `visitors with tracking parameters share one lease, and robots get the page`() throws
    {
        try Branch.run { branch in
            let (id, url) = try await branch.publish("a", [1])
            let link = try await branch.ben.link(id).string("path")
            try await branch.settle()
            for number in 0..<5 {
                try await branch.download("\(url)&_=\(number)", [1])
                try await branch.download("\(link)?fbclid=\(number)", [1])
            }
            expectEqual([branch.requests("leased"), branch.requests("reused")], [2, 8])
            let page = try await branch.visitor.expect(
                200, "GET \(link)?fbclid=0", headers: ["User-Agent": "Slackbot"])
            #expect(page.text.hasPrefix("<!doctype html>"))
        }
    }
}
