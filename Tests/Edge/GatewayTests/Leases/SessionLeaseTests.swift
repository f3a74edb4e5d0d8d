import Catalog
import EdgeNode
import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// An edge repeats a session's download without its API, and nobody can tell.
@Suite(.short) struct SessionLeaseTests {
    private static let hits = "holdfast_edge_lease_hits_total"
    private static let content = bytes(9_000)

    /// Downloads a file until it is served from a lease.
    private static func heat(_ target: String, for client: APIClient) async throws {
        try await client.eventually {
            let before = try client.metricSum(Self.hits)
            try await client.get(target)
            return try client.metricSum(Self.hits) > before
        }
    }

    /// Returns the headers that must be the same for each download of a file.
    private static func lines(of response: APIResponse) -> [String] {
        (0..<response.headers.count).compactMap { index -> String? in
            let name = String(decoding: response.headers.name(at: index), as: UTF8.self)
            if ["date", "x-amz-request-id", "age", "cache-status"].contains(name) { return nil }
            return name + ": " + String(decoding: response.headers.value(at: index), as: UTF8.self)
        }.sorted()
    }

    @Test(arguments: ["content/ben/a.bin", "/dav/ben/a.bin"])
    func `a repeated download takes no query, and has the same headers`(target: String) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.awaitIndex()
            try await ben.expect(201, "PUT content/ben/a.bin", body: Self.content)
            let first = try await ben.get(target)
            try await Self.heat(target, for: ben)
            try await ben.get(target)
            let metrics = ["holdfast_hot_responses_total", "holdfast_cluster_queries_total"]
            let before = try metrics.map(ben.metricSum)
            for _ in 0..<20 {
                let again = try await ben.get(target)
                expectTrue(again.body == Self.content)
                expectEqual(Self.lines(of: again), Self.lines(of: first))
            }
            let costs = try zip(metrics, before).map { try ben.metricSum($0) - $1 }
            expectEqual(costs, [20, 0])
            try await ben.expect(
                304, "GET \(target)", headers: ["If-None-Match": first.requiredHeader("etag")])
        }
    }

    @Test(arguments: [1, 3])
    func `the next download sees every acknowledged change`(nodeCount: Int) throws {
        try APIClient.run(nodeCount: nodeCount) { ada, ben in
            let owner = ada.at(nodeCount - 1)
            let file = try await owner.create("ada/d/a", "old")
            let folder = try await owner.id("ada/d")
            try await owner.grant("viewer", on: folder, to: "ben")
            let target = "/dav/\(folder)/a"
            try await Self.heat(target, for: ben)
            try await owner.expect(200, "PUT content/ada/d/a", text: "new")
            expectEqual(try await ben.get(target).text, "new")

            try await Self.heat(target, for: ben)
            try await owner.expect(200, "PATCH files/\(file)", ["name": "b"])
            try await ben.expect(404, "GET \(target)")

            try await Self.heat("/dav/\(folder)/b", for: ben)
            try await owner.expect(204, "DELETE files/\(folder)/grants/ben")
            try await ben.expect(404, "GET /dav/\(folder)/b")

            try await Self.heat("content/ada/d/b", for: ada)
            try await owner.expect(204, "DELETE sessions/current")
            try await ada.expect(401, "GET content/ada/d/b")
        }
    }

    @Test func `a lease serves neither another credential nor a password`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ben.create("ben/a")
            try await Self.heat("/dav/ben/a", for: ben)
            try await ada.expect(404, "GET /dav/ben/a")
            try await ben.anonymous.expect(401, "GET /dav/ben/a")
            let before = try ben.metricSum(Self.hits)
            let basic = "Basic " + Base64.encode(Array("ben:\(APIClient.password)".utf8))
            for _ in 0..<6 {
                try await ben.expect(200, "GET /dav/ben/a", headers: ["Authorization": basic])
                try await ben.wait(.milliseconds(100))
            }
            expectEqual(try ben.metricSum(Self.hits), before)
        }
    }

    @Test func `a session gets no lease until the upgrade is confirmed`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (1, .release03)
        settings.buckets += [BucketName("ben")].compactMap { $0 }
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            try await ben.create("ben/a")
            for _ in 0..<20 {
                try await ben.get("/dav/ben/a")
                try await ben.wait(.milliseconds(100))
            }
            expectEqual(try ben.metricSum(Self.hits), 0)
        }
    }

    @Test func `the access log names the user of each hit`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        settings.buckets += [BucketName("ben")].compactMap { $0 }
        settings.edge.logsAccess = true
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            try await ben.create("ben/a", "text")
            try await Self.heat("/dav/ben/a", for: ben)
            try await ben.get("/dav/ben/a")
            // A range takes the lease, but not the hot path.
            try await ben.expect(206, "GET /dav/ben/a", headers: ["Range": "bytes=0-0"])
            try await ben.wait(.milliseconds(100))
            let lines = testbed.simulator.trace.lines.filter { $0.contains("path=/dav/ben/a ") }
            expectTrue(lines.count >= 4)
            expectEqual(lines.filter { !$0.hasSuffix(" user=ben") }, [])
        }
    }

    @Test func `each hit is audited, and counts against the rate limit`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        settings.buckets += [BucketName("ben")].compactMap { $0 }
        settings.edge.clientRequests = 20
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            try await ben.create("ben/a")
            var served = 0
            while served < 500, try await ben.request("GET content/ben/a").status == .ok {
                served += 1
            }
            expectTrue(try ben.metricSum(Self.hits) > 0 && served < 500, "\(served)")
            try await ben.wait(.seconds(15))
            let reads = try await ben.get("audit?drive=ben").list("entries")
                .filter { $0["action"] == "read" }
            expectEqual(reads.reduce(0) { $0 + ($1["count"]?.integer(as: Int.self) ?? 1) }, served)
        }
    }
}
