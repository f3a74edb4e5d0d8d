import Catalog
import ClusterClient
import Formats
import Health
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// The clocks of all nodes are wrong, and are then corrected.
@Suite struct WrongClockTests {
    private static func jump(_ client: APIClient, hours: Int, restarts: Bool) async throws {
        let cluster = client.testbed.cluster
        for machine in cluster.machines {
            if restarts { machine.crash() }
            machine.jumpWallClock(by: .seconds(hours * 3_600))
            if restarts { cluster.restart(machine) }
        }
        try await client.wait(.seconds(30))
    }

    private static func problems(_ client: APIClient) throws -> [String]? {
        HealthMonitor(try client.testbed.node(0).cluster).latest?.problems.flatMap(\.details)
    }

    @Test(
        .full,
        arguments: [(1, true), (3, false)],
        [
            (8, []), (400 * 24, ["the date jumped 400 days ahead"]),
            (-400 * 24 - 1, ["the date is 400 days behind the log"]),
        ] as [(Int, [String])])
    func `uploads work and history survives`(
        cluster: (nodes: Int, restarts: Bool), clock: (hours: Int, problems: [String])
    ) throws {
        try APIClient.run(nodeCount: cluster.nodes) { _, ben in
            let id = try await Self.createHistory(ben)
            try await Self.jump(ben, hours: clock.hours, restarts: cluster.restarts)
            expectEqual(try Self.problems(ben), clock.problems)
            _ = try await ben.signIn().put("ben/during", String(repeating: "a", count: 50_000))
            try await Self.jump(ben, hours: -clock.hours, restarts: cluster.restarts)
            expectEqual(try Self.problems(ben), [])
            _ = try await ben.put("ben/after", String(repeating: "b", count: 50_000))
            expectEqual(try await Self.history(ben, id), [1, 1])
        }
    }

    @Test func `the operator's command counts the downtime`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let id = try await Self.createHistory(ben)
            try await Self.jump(ben, hours: 31 * 24, restarts: true)
            let later = try await ben.signIn()
            expectEqual(try await Self.history(later, id), [1, 1])
            let admin = ben.testbed.cluster.makeOperator()
            try await ben.testbed.cluster.operate {
                try await admin.adjustClocks(.advance(seconds: 32 * 86_400))
            }
            try await later.eventually {
                try await Self.history(later, id) == [0, 0]
            }
            try await later.eventually { try Self.problems(later) == [] }
        }
    }

    /// Deletes one file and overwrites another, whose ID it returns.
    private static func createHistory(_ ben: APIClient) async throws -> String {
        _ = try await ben.call("DELETE", "/v1/files/" + ben.put("ben/deleted", "1").string("id"))
        _ = try await ben.put("ben/saved", "1")
        return try await ben.put("ben/saved", "2").string("id")
    }

    /// Returns the number of items in the trash, and of the file's versions.
    private static func history(_ ben: APIClient, _ id: String) async throws -> [Int] {
        try await [
            ben.get("trash").list("files").count,
            ben.get("files/\(id)/versions").list("versions").count,
        ]
    }
}
