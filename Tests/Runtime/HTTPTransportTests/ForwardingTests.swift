import HTTPSyntax
import HTTPTransport
import Signing
import Testing

@Suite struct ForwardingTests {
    private static let proxies = TrustedProxies(
        ["10.0.0.0/8", "fd00::/8"].compactMap { IPNetwork($0) })

    /// Returns the resolved request as "address scheme://host", or the error.
    ///
    /// - Parameter headers: Lines that are separated by `|`.
    private static func resolve(_ headers: String, from sender: String = "10.0.0.1") throws
        -> String
    {
        let lines = headers.split(separator: "|").map { "\($0)\r\n" }.joined()
        let text = Array("GET / HTTP/1.1\r\nHost: edge:9001\r\n\(lines)\r\n".utf8)
        var parser = RequestParser()
        guard case .head(let head, _) = text.withUnsafeBytes({ parser.parse($0) }) else {
            throw HTTPRefusal.malformedRequestLine
        }
        do throws(ForwardingError) {
            let request = try self.proxies.resolve(
                HTTPRequest(head: head, clientAddress: sender, isSecure: false))
            let host = String(decoding: request.head.host ?? [], as: UTF8.self)
            #expect(request.head.headers.text("host") == host)
            return "\(request.clientAddress) \(request.isSecure ? "https" : "http")://\(host)"
        } catch {
            return error == .conflict ? "conflict" : "malformed"
        }
    }

    @Test(arguments: ["192.0.2.9", "11.0.0.1", "::ffff:192.0.2.9", "fe00::1"])
    func `the headers of an untrusted sender are ignored`(sender: String) throws {
        let headers = "Forwarded: for=10.0.0.2;proto=https;host=a|X-Forwarded-For: 1.1.1.1"
        #expect(try Self.resolve(headers, from: sender) == "\(sender) http://edge:9001")
    }

    @Test(arguments: ["10.9.9.9", "::ffff:10.0.0.1", "fd12::1"])
    func `a proxy is trusted in each address family`(sender: String) throws {
        #expect(
            try Self.resolve("X-Forwarded-For: 1.1.1.1", from: sender) == "1.1.1.1 http://edge:9001"
        )
    }

    @Test(arguments: [
        ("", "10.0.0.1"),
        ("X-Forwarded-For: 6.6.6.6, 1.1.1.1", "1.1.1.1"),
        ("X-Forwarded-For: 6.6.6.6|X-Forwarded-For: 1.1.1.1:4711,, 10.0.0.2", "1.1.1.1"),
        ("X-Forwarded-For: 10.0.0.7, 1.1.1.1", "1.1.1.1"),
        ("X-Forwarded-For: 10.0.0.3, 10.0.0.2", "10.0.0.3"),
        ("X-Forwarded-For: 6.6.6.6, unknown, 10.0.0.2", "10.0.0.2"),
        ("X-Forwarded-For: \"6.6.6.6, 1.1.1.1", "1.1.1.1"),
        ("X-Forwarded-For: ::ffff:1.1.1.1", "1.1.1.1"),
        ("X-Forwarded-For: 2001:DB8:0:0:1:0:0:0", "2001:db8:0:0:1::"),
        ("Forwarded: for=6.6.6.6, For=\"[2001:db8::1]:4711\";by=_a, for=10.0.0.2", "2001:db8::1"),
        ("Forwarded: for=6.6.6.6, for=_hidden", "10.0.0.1"),
        ("Forwarded: nonsense, for=\"6.6.6.6, for=1.1.1.1", "1.1.1.1"),
        (#"Forwarded: for=1.1.1.1;note="\", for=6.6.6.6;a=\\""#, "1.1.1.1"),
        ("Forwarded: for=1.1.1.1|X-Forwarded-For: 6.6.6.6, 1.1.1.1", "1.1.1.1"),
    ])
    func `the client is the first untrusted sender from the right`(headers: String, client: String)
        throws
    {
        #expect(try Self.resolve(headers) == "\(client) http://edge:9001")
    }

    @Test(arguments: [
        ("Forwarded: for=6.6.6.6;host=evil, for=1.1.1.1;proto=https;host=a", "https://a"),
        ("Forwarded: for=1.1.1.1;proto=https;host=a, for=10.0.0.2;proto=http;host=b", "https://a"),
        ("X-Forwarded-For: 1.1.1.1|X-Forwarded-Proto: https, http", "http://edge:9001"),
        ("X-Forwarded-For: 1.1.1.1, 10.0.0.2|X-Forwarded-Proto: https, http", "https://edge:9001"),
        ("X-Forwarded-For: 1.1.1.1, 10.0.0.2|X-Forwarded-Proto: HTTPS", "https://edge:9001"),
        ("X-Forwarded-For: 1.1.1.1|X-Forwarded-Host: a|X-Forwarded-Port: 8080", "http://a:8080"),
        (
            "X-Forwarded-For: 1.1.1.1|X-Forwarded-Host: [::1]|X-Forwarded-Port: 81",
            "http://[::1]:81"
        ),
        ("X-Forwarded-For: 1.1.1.1|X-Forwarded-Host: a|X-Forwarded-Port: 80", "http://a"),
        ("X-Forwarded-For: 1.1.1.1|X-Forwarded-Host: a:1|X-Forwarded-Port: 2", "http://a:1"),
        ("X-Forwarded-For: 1.1.1.1|X-Forwarded-Host: edge", "http://edge:9001"),
    ])
    func `scheme and host are those that the client used`(headers: String, origin: String) throws {
        #expect(try Self.resolve(headers) == "1.1.1.1 \(origin)")
    }

    @Test(arguments: [
        ("Forwarded: for=6.6.6.6|X-Forwarded-For: 1.1.1.1", "conflict"),
        ("Forwarded: for=unknown|X-Forwarded-For: 1.1.1.1", "conflict"),
        ("Forwarded: for=1.1.1.1|X-Forwarded-For: 10.0.0.1", "conflict"),
        ("Forwarded: proto=http|X-Forwarded-For: 1.1.1.1|X-Forwarded-Proto: https", "conflict"),
        ("Forwarded: for=1.1.1.1;host=a;for=6.6.6.6", "malformed"),
        ("Forwarded: for=1.1.1.1;proto=gopher", "malformed"),
        ("X-Forwarded-Host: a/b", "malformed"),
        ("X-Forwarded-Host: a|X-Forwarded-Port: 65536", "malformed"),
    ])
    func `a request whose origin is in doubt is refused`(headers: String, error: String) throws {
        #expect(try Self.resolve(headers) == error)
    }
}
