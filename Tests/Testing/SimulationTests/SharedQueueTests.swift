import Catalog
import EdgeNode
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// One owner or address floods a queue or table that others need.
@Suite(.short) struct SharedQueueTests {
    /// Runs a test in which one group has all buckets, and clients can forge any address.
    private static func run(
        buckets: [String] = [],
        _ test: @escaping @Sendable (_ ada: APIClient, _ ben: APIClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.dataGroups = 1
        settings.buckets += (["ada", "ben"] + buckets).compactMap { BucketName($0) }
        settings.edge.http.trustedProxies.networks = [try #require(IPNetwork("10.0.1.1"))]
        try Testbed(settings).run { testbed in
            let (ada, ben) = try await (APIClient(testbed, "ada"), APIClient(testbed, "ben"))
            try await ada.call(
                "PATCH", "/v1/users/ben",
                ["may_create_buckets": true, "quota_bytes": .integer(1 << 20)])
            let targets = (0..<16).map { "t\($0) http://app.example/" }.joined(separator: "\n")
            try await testbed.configure(
                .bucketEvents, ["targets": targets, "secret": Base64.encode(bytes(32))])
            try await test(ada, ben)
        }
    }

    private static func create(_ bucket: String, targets: Int = 1, as owner: APIClient) async throws
    {
        let rules = (0..<targets).map {
            "<QueueConfiguration><Queue>arn:aws:sqs:::t\($0)</Queue>"
                + "<Event>s3:ObjectCreated:*</Event></QueueConfiguration>"
        }
        try await owner.expect(200, "PUT /\(bucket)")
        try await owner.expect(
            200, "PUT /\(bucket)?notification",
            text: "<NotificationConfiguration>\(rules.joined())</NotificationConfiguration>")
    }

    @Test func `one owner's slow events in many buckets don't delay another's`() throws {
        let buckets = (0..<30).map { "flood\($0)" }
        try Self.run(buckets: buckets + ["quiet"]) { ada, ben in
            let app = try await ada.testbed.serve("http://app.example") { _ in
                try await ada.wait(.seconds(10))
                return .init()
            }
            for bucket in buckets {
                try await Self.create(bucket, as: ada)
                try await ada.expect(200, "PUT /\(bucket)/a")
            }
            try await ben.wait(.seconds(1))
            try await Self.create("quiet", as: ben)
            try await ben.expect(200, "PUT /quiet/a")
            try await ben.wait(.milliseconds(500))
            expectEqual(app.requests.count, 5)
            expectEqual(app.requests.last.flatMap { JSONValue($0.body)?["Key"]?.text }, "quiet/a")
        }
    }

    @Test(.ci) func `undelivered events beyond the quota are dropped from its largest queues`()
        throws
    {
        try Self.run(buckets: ["flood", "quiet"]) { _, ben in
            try await Self.create("quiet", as: ben)
            try await ben.expect(200, "PUT /quiet/a")
            try await Self.create("flood", targets: 16, as: ben)
            let key = String(repeating: "k", count: 1_000)
            for _ in 0..<65 { try await ben.expect(200, "PUT /flood/\(key)") }
            try await ben.wait(.seconds(6))
            let app = try await ben.testbed.serve("http://app.example") { _ in .init() }
            try await ben.eventually { app.requests.count >= 17 }
            try await ben.wait(.seconds(1))
            expectEqual(app.requests.count, 17)
        }
    }

    @Test(.ci, arguments: [false, true])
    func `one site's empty uploads don't block a file request`(isIPv6: Bool) throws {
        try Self.run { ada, _ in
            try await ada.create("ada/in/a")
            let path = try await ada.link(ada.id("ada/in"), ["role": "uploader"]).string("path")
            func headers(_ address: String) -> [String: String] {
                ["Upload-Key": String(repeating: "k", count: 32), "X-Forwarded-For": address]
            }
            func open(_ number: Int, from address: String, _ status: Int) async throws
                -> APIResponse
            {
                try await ada.anonymous.expect(
                    status, "PUT \(path)?upload", ["name": .text("\(number)"), "size": 1],
                    headers: headers(address))
            }
            func stranger(_ number: Int) -> String {
                isIPv6 ? "2001:db8:1:\(number)::1" : "192.0.2.1"
            }
            for number in 0..<100 { _ = try await open(number, from: stranger(number), 200) }
            let id = try await open(100, from: "198.51.100.1", 200).string("id")
            // A new network can only replace an upload of its own site.
            _ = try await open(101, from: stranger(101), isIPv6 ? 200 : 409)
            try await ada.anonymous.expect(
                200, "PUT \(path)?upload=\(id)&chunk=1", body: [1], headers: headers("198.51.100.2")
            ).has(["complete": true])
        }
    }

    @Test(.ci) func `many addresses neither block a file request nor evict what was sent`() throws {
        try Self.run { ada, _ in
            try await ada.create("ada/in/a")
            let path = try await ada.link(ada.id("ada/in"), ["role": "uploader"]).string("path")
            var headers = ["Upload-Key": String(repeating: "k", count: 32)]
            var parts: [String] = []
            for number in 0..<103 {
                headers["X-Forwarded-For"] = "192.0.2.\(max(number, 1))"
                let id = try await ada.anonymous.expect(
                    200, "PUT \(path)?upload", ["name": .text("\(number)"), "size": 4_194_305],
                    headers: headers
                ).string("id")
                guard number < 2 else { continue }
                parts.append("PUT \(path)?upload=\(id)&chunk=2")
                try await ada.anonymous.expect(200, parts[number], body: [1], headers: headers)
            }
            for part in parts {
                try await ada.anonymous.expect(200, part, body: [1], headers: headers)
            }
        }
    }

    @Test func `one site's failed sign-ins get only its share of the log`() throws {
        try Self.run { ada, _ in
            for address in (0..<30).map({ "2001:db8:1:\($0)::1" }) + ["192.0.2.1"] {
                try await ada.anonymous.expect(
                    401, "POST sessions",
                    ["username": "No such user", "password": "a-wrong-guess"],
                    headers: ["X-Forwarded-For": address])
            }
            let lines = ada.testbed.simulator.trace.lines
            expectEqual(lines.count { $0.contains("message=\"sign-in failed\"") }, 21)
        }
    }

    @Test(.ci) func `guesses don't delay a known address after a restart`() throws {
        try Self.run { ada, _ in
            func signIn(_ password: String, from host: Int, _ status: Int) async throws {
                try await ada.anonymous.expect(
                    status, "POST sessions", ["username": "ada", "password": .text(password)],
                    headers: ["X-Forwarded-For": "192.0.2.\(host)"])
            }
            try await signIn(APIClient.password, from: 100, 201)
            try await ada.testbed.restartEveryNode()
            // The leader counts the guesses in memory, so the preferred one must be back first.
            try await ada.wait(.seconds(60))
            for host in 0..<33 {
                if host >= 30 { try await ada.wait(.seconds(5)) }
                try await signIn("a-wrong-guess-\(host)", from: host, 401)
            }
            try await signIn(APIClient.password, from: 101, 429)
            try await signIn(APIClient.password, from: 100, 201)
        }
    }
}
