import Catalog
import ClusterClient
import Formats
import IORuntime
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct BroadcastTests {
    private static func changeServer(to host: String, _ testbed: Testbed) async throws {
        try await testbed.configure(.mail, ["host": host, "from": "files@example.com"])
        try await testbed.simulator.loop.sleep(for: .seconds(2))
    }

    /// Returns whether each of the user's notifications is read.
    private static func marks(_ user: APIClient) async throws -> [Bool] {
        try await user.get("me/notifications").list("notifications").map { $0["read"] == true }
    }

    /// Returns the number of notifications in the user's own row.
    private static func stored(for user: APIClient) async throws -> Int? {
        let (node, name) = (try user.testbed.node(0), try #require(UserName(user.name)))
        let group = try #require(node.cluster.group(owning: name.slot))
        let state = try #require(node.meta?.states[group])
        return try await user.testbed[0].environment.blocking(.metadata) { () throws -> Int? in
            let view = CatalogView(state.store.snapshot())
            return try InboxQuery(of: name).answer(from: view).found?.entries.count
        }
    }

    @Test func `every user sees a changed setting once, although it is stored for none`() throws {
        try APIClient.run(nodeCount: 1, withSlotsFor: ["cleo", "dan"]) { ada, ben in
            let cleo = try await APIClient(ada.testbed, "cleo")
            try await Self.changeServer(to: "one.example", ada.testbed)
            expectEqual(try await Self.stored(for: ben), 0)
            let dan = try await APIClient(ada.testbed, "dan")
            for user in [ada, ben, cleo] { expectEqual(try await Self.marks(user), [false]) }
            expectEqual(try await Self.marks(dan), [])

            let id = try await ben.get("me/notifications").list("notifications")[0]["id"]
            let body: JSONValue = ["ids": .array([try #require(id)])]
            try await ben.expect(204, "POST me/notifications/read", body)
            expectEqual(try await Self.marks(ben), [true])
            expectEqual(try await Self.marks(cleo), [false])

            try await Self.changeServer(to: "two.example", ada.testbed)
            try await ben.expect(204, "POST me/notifications/read", body)
            for user in [ada, ben, cleo, dan] { expectEqual(try await Self.marks(user), [false]) }
        }
    }
}
