import EdgeNode
import Testing

@Suite struct EdgeOriginsTests {
    private static let origins = EdgeOrigins(
        machine: "10.0.0.1",
        others: [
            EdgeOrigins.Edge(machine: "10.0.0.1", plainPort: 9002, securePort: 9402),
            EdgeOrigins.Edge(machine: "10.0.0.1", plainPort: 80, securePort: nil),
            EdgeOrigins.Edge(machine: "10.0.0.2", plainPort: 9003, securePort: 443),
        ])

    @Test(arguments: [
        ("10.0.0.1:9001", "10.0.0.1"), ("Files.home:9001", "files.home"),
        ("localhost", "localhost"),
        // These would corrupt the Content-Security-Policy.
        ("[::1]:9001", "10.0.0.1"), ("a;script-src *", "10.0.0.1"),
    ])
    func `edges on the same machine get the host name that the browser used`(
        host: String, name: String
    ) {
        let host = Array(host.utf8)[...]
        #expect(
            Self.origins.all(isSecure: false, asSeenAt: host)
                == ["http://\(name):9002", "http://\(name)", "http://10.0.0.2:9003"])
        #expect(
            Self.origins.all(isSecure: true, asSeenAt: host)
                == ["https://\(name):9402", "https://10.0.0.2"])
    }

    @Test(arguments: [
        ("http://localhost:9002", false, "localhost:9001", true),
        ("http://localhost", false, "localhost:9001", true),
        ("https://localhost:9402", true, "localhost:9401", true),
        // Another program on the same machine, which the cookie also reaches.
        ("http://localhost:8000", false, "localhost:9001", false),
        ("http://localhost:90", false, "localhost:9001", false),
        ("http://localhost:9002.evil.example", false, "localhost:9001", false),
        // The cookie belongs to another host name.
        ("http://127.0.0.1:9002", false, "localhost:9001", false),
        ("http://10.0.0.2:9003", false, "10.0.0.1:9001", false),
        ("http://localhost:9003", false, "localhost:9001", false),
        // A page served over plain HTTP may have been tampered with.
        ("http://localhost:9002", true, "localhost:9401", false),
        ("null", false, "localhost:9001", false),
    ])
    func `only the origins of edges that share the cookie may use the session`(
        origin: String, isSecure: Bool, host: String, expected: Bool
    ) {
        #expect(
            Self.origins.mayUseSession(
                pageOf: origin, isSecure: isSecure, host: Array(host.utf8)[...]) == expected)
    }

    @Test func `a request without a host shares no session`() {
        let page = "http://localhost:9002"
        #expect(!Self.origins.mayUseSession(pageOf: page, isSecure: false, host: nil))
    }
}
