import Catalog
import EdgeNode
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct ProxyTests {
    /// Runs a test in which the client's machine is a trusted proxy.
    private static func run(
        publicURL: String = "", requestsPerSecond: Int = 0,
        _ test: @escaping @Sendable (_ ben: APIClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += [BucketName("ben")].compactMap { $0 }
        settings.edge.publicURL = PublicURL(publicURL)
        settings.edge.clientRequests = requestsPerSecond
        settings.edge.http.trustedProxies.networks = [try #require(IPNetwork("10.0.1.0/24"))]
        try Testbed(settings).run { testbed in try await test(APIClient(testbed, "ben")) }
    }

    private static func from(_ client: String) -> [String: String] {
        ["Forwarded": "for=\(client);proto=https;host=files.example.com"]
    }

    private static func account(_ password: String = APIClient.password) -> JSONValue {
        ["username": "ben", "password": .text(password)]
    }

    @Test(arguments: [false, true])
    func `URLs, cookies and Destination use the public origin`(isConfigured: Bool) throws {
        try Self.run(publicURL: isConfigured ? "https://files.example.com" : "") { ben in
            let headers = isConfigured ? [:] : Self.from("192.0.2.1")
            let session = try await ben.anonymous.expect(
                201, "POST sessions", Self.account(), headers: headers)
            let cookie = session.requiredHeader("set-cookie")
            expectTrue(cookie.hasPrefix("__Host-") && cookie.hasSuffix("; Secure"), cookie)
            expectEqual(session.requiredHeader("strict-transport-security"), "max-age=31536000")

            let id = try await ben.put("ben/a", "x").string("id")
            let link = try await ben.expect(
                201, "POST files/\(id)/links", ["password": "sesame"], headers: headers)
            expectEqual(link.string("url"), "https://files.example.com" + link.string("path"))
            let opened = try await ben.anonymous.expect(
                303, "POST \(link.string("path"))", text: "password=sesame", headers: headers)
            expectTrue(opened.requiredHeader("set-cookie").hasSuffix("; Secure"))
            let login = try await ben.anonymous.expect(
                200, "POST /index.php/login/v2", headers: headers)
            expectTrue(login.string("login").hasPrefix("https://files.example.com/"))

            for (status, host) in [(502, "other.example.com"), (201, "files.example.com:443")] {
                let destination = ["Destination": "https://\(host)/dav/ben/b"]
                try await ben.expect(
                    status, "MOVE /dav/ben/a", headers: headers.merging(destination) { $1 })
            }
        }
    }

    @Test func `with a public URL, its host is known and the web app uses no other origin`() throws
    {
        try Self.run(publicURL: "https://files.example.com") { ben in
            try await ben.wait(.seconds(10))
            expectEqual(try await ben.get("/ui/edges.json").document, .array([]))
            try await ben.anonymous.expect(403, "GET /", headers: ["Host": "files.example.com"])
            try await ben.anonymous.expect(400, "GET /", headers: ["Host": "other.example.com"])

            let cookie = "Cookie: __Host-holdfast-session=\(ben.token)"
            for (origin, status) in [("https", 101), ("http", 403)] {
                let headers = [cookie, "Origin: \(origin)://files.example.com"]
                let socket = try await OpenRequest(
                    ben.anonymous, "GET notifications",
                    headers: OpenRequest.upgrade + headers)
                expectEqual(try await socket.read(for: .milliseconds(300)).status, status)
            }
        }
    }

    @Test func `the audit log has the client's address, which only a proxy can state`() throws {
        try Self.run { ben in
            try await ben.expect(
                201, "PUT content/ben/a", text: "x", headers: Self.from("192.0.2.1"))
            try await ben.get("audit?drive=ben").value("entries.0").has(["address": "192.0.2.1"])
            let testbed = ben.testbed
            let forged = await testbed.send(
                .put, "/v1/content/ben/b", [1], headers: [("X-Forwarded-For", "192.0.2.1")],
                token: ben.token, at: testbed[0], from: testbed[1])
            expectEqual(forged?.headers.contains("strict-transport-security"), false)
            try await ben.get("audit?drive=ben").value("entries.0").has([
                "address": .text(testbed[1].host)
            ])
        }
    }

    @Test func `a stranger's guesses and floods don't delay other clients of the proxy`() throws {
        try Self.run(requestsPerSecond: 20) { ben in
            let (stranger, user) = (Self.from("198.51.100.6"), Self.from("192.0.2.1"))
            for guess in 0..<6 {
                try await ben.anonymous.expect(
                    guess < 5 ? 401 : 429, "POST sessions", Self.account("guess \(guess)"),
                    headers: stranger)
            }
            try await ben.anonymous.expect(201, "POST sessions", Self.account(), headers: user)

            var isLimited = false
            for _ in 0..<500 where !isLimited {
                isLimited =
                    try await ben.anonymous.request("GET me", headers: stranger).status
                    == .tooManyRequests
            }
            expectTrue(isLimited)
            try await ben.anonymous.expect(401, "GET me", headers: user)
        }
    }

    @Test(arguments: [
        ("files.example.com:8443", true), ("nas", true), ("localhost:9401", false),
        ("photos.localhost", false), ("192.0.2.1", false), ("[::1]:9401", false),
    ])
    func `HSTS is not for localhost or IP addresses`(host: String, isAllowed: Bool) {
        #expect(EdgeHosts.allowsHSTS(Array(host.utf8)[...]) == isAllowed)
    }
}
