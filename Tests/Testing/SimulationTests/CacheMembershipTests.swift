import CacheNode
import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests how cache nodes join, report, choose an edge and leave.
struct CacheMembershipTests {
    private static func isAssigned(_ client: APIClient, to cache: SimulatedCache?) async throws
        -> Bool
    {
        for edge in client.atEveryEdge {
            guard try await edge.call("GET", "/v1/edges")["cache_url"]?.text == cache?.url else {
                return false
            }
        }
        return true
    }

    @Test(.ci) func `a client is assigned the live cache node with the longest prefix`() throws {
        try APIClient.run { ada, ben in
            let (testbed, cluster) = (ada.testbed, ada.testbed.cluster)
            let wide = try await testbed.addCache(networks: ["10.0.0.0/8"])
            let narrow = try await testbed.addCache(networks: ["10.0.2.0/24", "10.0.1.0/24"])
            #expect(try await Self.isAssigned(ben, to: narrow))
            let listed = try await ben.call("GET", "/v1/edges").rows("edges", "role", "zone", "url")
            expectEqual(
                listed,
                [
                    "edge a http://10.0.0.1:9000", "edge a http://10.0.0.2:9000",
                    "edge b http://10.0.0.3:9000", "cache branch \(wide.url)",
                    "cache branch \(narrow.url)",
                ])

            narrow.machine.crash()
            try await ben.eventually { try await Self.isAssigned(ben, to: wide) }
            try await ada.call("GET", "/v1/cluster").has([
                "nodes": [["reachable": true], ["reachable": true], ["reachable": true]],
                "caches": [
                    ["role": "edge"], ["role": "edge"], ["role": "edge"],
                    ["up": true, "site": ["networks": ["10.0.0.0/8"], "forwarding": false]],
                    ["up": false],
                ],
            ])

            try await cluster.changeCacheSite(of: wide.id, by: cluster.makeOperator()) { site in
                (site.networks, site.allowsForwarding) = ([], true)
            }
            try await ben.eventually { try await Self.isAssigned(ben, to: nil) }
            try await testbed.wait("the node learns its settings") { _ in
                wide.process?.origin.site?.allowsForwarding == true
            }
        }
    }

    @Test func `every edge reports the bytes that a cache node has saved`() throws {
        try APIClient.run { ada, _ in
            let testbed = ada.testbed
            let cache = try await testbed.addCache(networks: ["10.0.1.0/24"])
            let content = bytes(600_000)
            try await ada.send("PUT", "/v1/content/ada/file", body: content)
            let url = try await ada.call(
                "POST", "/v1/download-urls", ["files": [["path": "ada/file"]]]
            ).string("files.0.url")
            for _ in 0..<3 {
                let response = await testbed.send(
                    .get, String(url.dropFirst(cache.url.count)), [], token: "", at: cache.machine)
                expectEqual(response?.body, content)
            }
            for edge in ada.atEveryEdge {
                try await edge.eventually {
                    let own = try await edge.call("GET", "/v1/cluster").value("caches.3")
                    return own["memory_bytes"] == .integer(2 * content.count)
                        && own["origin_bytes"] == .integer(content.count)
                }
            }
        }
    }

    @Test(arguments: [false, true])
    func `a cache node moves to another edge if its own fails`(isCutOff: Bool) throws {
        try APIClient.run { ada, _ in
            let testbed = ada.testbed
            let cache = try await testbed.addCache()
            let first = try #require(cache.edge)
            if isCutOff {
                // The cache node still reaches it.
                testbed.simulator.network.partition([first], from: testbed.others(than: first))
            } else {
                first.crash()
            }
            try await testbed.wait("the node moves") { _ in cache.isReady && cache.edge !== first }
        }
    }

    @Test func `a cache node starts while the cluster is down, and joins it later`() throws {
        try APIClient.run { ada, _ in
            let (testbed, cluster) = (ada.testbed, ada.testbed.cluster)
            let cache = try await testbed.addCache()
            for machine in cluster.machines + [cache.machine] { machine.crash() }
            cache.machine.restart()
            cache.start()
            try await testbed.wait("the node starts") { _ in cache.process != nil }
            let response = await testbed.send(.get, "/f/photos/a", [], token: "", at: cache.machine)
            expectEqual(response?.status, .unavailable)
            #expect(!cache.isReady)

            for machine in cluster.machines { cluster.restart(machine) }
            try await testbed.wait("the node joins") { _ in cache.isReady }
        }
    }

    @Test func `a removed cache node is refused within two seconds, on its open connections`()
        throws
    {
        try APIClient.run { ada, _ in
            let (testbed, cluster) = (ada.testbed, ada.testbed.cluster)
            let cache = try await testbed.addCache()
            let origin = try #require(cache.process?.origin)
            let loop = cache.machine.environment.loops[0]
            let request = try OutgoingRequest(.get, target: "/_/ping", host: "edge")
            func isServed() async -> Bool? {
                await cluster.run(on: cache.machine) {
                    let deadline = loop.now + .seconds(5)
                    return (try? await origin.send(request, deadline: deadline, on: loop)) != nil
                }
            }
            await expectEqual(isServed(), true)

            try await cluster.remove(cache.id, isLost: false, by: cluster.makeOperator())
            try await ada.wait(.seconds(2))
            await expectEqual(isServed(), false)
            try await expectEqual(ada.call("GET", "/v1/edges").list("edges").count, 3)
        }
    }
}
