import Catalog
import ClusterClient
import Formats
import HTTPSyntax
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Testing

/// What a node does between SIGTERM and its exit.
@Suite struct ShutdownTests {
    /// Stops a node, and returns how long that took.
    private static func stop(_ index: Int, _ testbed: Testbed) async throws -> Duration {
        let (node, loop) = (try testbed.node(index), testbed[index].environment.loops[0])
        let began = testbed.simulator.now
        _ = await testbed.cluster.run(on: testbed[index]) {
            await node.stop(by: loop.now + .seconds(10))
        }
        return testbed.simulator.now - began
    }

    @Test func `a node behind a load balancer hands over, and serves until that has noticed`()
        throws
    {
        try APIClient.run { ada, _ in
            let testbed = ada.testbed
            let slot = try #require(UserName("ada")).slot
            let group = try #require(try testbed.node(0).cluster.group(owning: slot))
            let leader = try #require(await testbed.cluster.leader(of: group))
            let index = try #require(testbed.cluster.machines.firstIndex { $0 === leader })
            let client = ada.at(index)
            #expect(try await client.anonymous.send("GET", "/readyz").status == .ok)

            async let took = Self.stop(index, testbed)
            try await ada.wait(.milliseconds(200))
            let successor = await testbed.cluster.leader(of: group)
            #expect(successor != nil && successor !== leader)
            #expect(try await client.anonymous.send("GET", "/readyz").status == .unavailable)
            try await ada.wait(.milliseconds(2_500))
            let write = try await client.send("PUT", "/v1/content/ada/a", body: [1])
            #expect(write.status == .created && write.headers.text("connection") == "close")
            #expect(try await took < .seconds(5))
        }
    }

    @Test func `a node answers its long polls and closes its WebSockets, without delay`() throws {
        try APIClient.run { ada, _ in
            let state = try #require(try await ada.call("GET", "/v1/notifications")["state"]?.text)
            let poll = try await OpenRequest(
                ada, "GET /v1/notifications?since=\(state)&wait=60", headers: [])
            let socket = try await OpenRequest(
                ada, "GET /v1/notifications", headers: OpenRequest.upgrade)
            try await ada.wait(.seconds(1))

            #expect(try await Self.stop(0, ada.testbed) < .seconds(2))
            #expect(try await poll.read().status == 200)
            // A close frame with status 1001.
            #expect(try await socket.read().bytes.suffix(4) == [0x88, 2, 0x03, 0xe9])
        }
    }
}
