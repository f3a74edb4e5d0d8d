import Gateway
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

private let signature = "hf-signature=" + String(repeating: "s", count: 86)
private let signed = "/f/a:2/3?hf-policy=p&\(signature)"

/// Which requests share a lease. Each is written as a target and headers, separated by `|`.
@Suite struct ReuseKeyTests {
    private static func key(_ request: String) throws -> ReuseKey {
        let parts = request.split(separator: "|").map(String.init)
        let lines = ["GET \(parts[0]) HTTP/1.1", "Host: cache"] + parts.dropFirst()
        let text = Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8)
        var parser = RequestParser()
        guard case .head(let head, _) = text.withUnsafeBytes({ parser.parse($0) }) else {
            throw CancellationError()
        }
        return ReuseKey(head)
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
        ]
        var seen: Set<ReuseKey> = []
        for requests in classes {
            let key = try Self.key(requests[0]).detached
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
