import Formats
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct KnownPortsTests {
    @Test func `a restarted edge knows the ports of an edge that is down`() throws {
        try APIClient.run(nodeCount: 5) { ada, _ in
            let testbed = ada.testbed
            try await ada.eventually { try await ada.get("/ui/edges.json").list("").count == 4 }
            let before = try await ada.get("/ui/edges.json").text
            testbed[4].crash()
            testbed[0].crash()
            testbed.cluster.restart(testbed[0])
            try await testbed.wait("the edge joins") { $0.cluster.running.count == 4 }
            expectEqual(try await ada.get("/ui/edges.json").text, before)
        }
    }
}
