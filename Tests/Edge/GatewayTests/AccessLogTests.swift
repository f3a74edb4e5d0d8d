import EdgeNode
import HTTPSyntax
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

@Suite(.short) struct AccessLogTests {
    private static func lines(_ branch: Branch) -> [String] {
        branch.testbed.simulator.trace.lines.filter { $0.contains("component=access") }
    }

    @Test func `nothing is logged by default`() throws {
        try Branch.run { branch in
            try await branch.ben.get("me")
            expectEqual(Self.lines(branch), [])
        }
    }

    @Test func `the response's ID finds a request's lines, which have no secrets`() throws {
        var settings = SimulatedClusterSettings()
        settings.edge.logsAccess = true
        settings.logLevel = .error
        try Branch.run(allowsForwarding: true, settings) { branch in
            let (_, url) = try await branch.publish("a", [1, 2, 3])
            try await branch.cache(url, [1, 2, 3])
            let id = try await branch.ben.through(branch.cache).get("me")
                .requiredHeader("x-amz-request-id")
            try await branch.settle()

            let lines = Self.lines(branch)
            let own = lines.filter { $0.contains(id) }
            let client = "client=\(branch.testbed.cluster.clientMachine.host) "
            expectEqual(own.count { $0.contains(client) && $0.contains("status=200") }, 2)
            expectEqual(own.count { $0.contains("user=ben") }, 1)
            expectEqual(lines.count { $0.contains("cache=reused") && $0.contains("sent=3 ") }, 1)
            for secret in [url.suffix(20), branch.ben.token.suffix(20)] {
                expectEqual(lines.filter { $0.contains(secret) }, [])
            }
        }
    }
}
