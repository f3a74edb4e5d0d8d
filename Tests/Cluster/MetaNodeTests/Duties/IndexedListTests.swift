import Catalog
import ClusterClient
import Formats
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// The lists that the global index serves stay the same through whatever happens to it.
@Suite struct IndexedListTests {
    private static func run(
        _ test: @escaping @Sendable (_ ada: APIClient, _ ben: APIClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots) = (1, true)
        try Testbed(settings).run { testbed in
            let (ada, ben) = (
                try await APIClient(testbed, "ada"), try await APIClient(testbed, "ben")
            )
            try await Self.expectComplete(testbed)
            try await ada.expect(201, "POST teams", ["name": "crew"])
            try await ada.expect(204, "PUT teams/crew/members/ben", ["role": "manager"])
            try await ada.expect(201, "POST teams/crew/drives", ["name": "archive"])
            try await ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await ben.eventually { try await ben.drives().count == 3 }
            try await ben.expect(204, "POST buckets", ["name": "backups"])
            try await ben.expect(201, "POST access-keys", [:])
            for drive in ["ben", "archive"] {
                try await ben.expect(
                    201, "POST files/\(try await ben.create("\(drive)/a"))/links", [:])
            }
            // At once, before any notice has been delivered.
            try await Self.expectLists(ada, ben)
            try await test(ada, ben)
            try await Self.expectComplete(testbed)
            try await Self.expectLists(ada, ben)
            expectEqual(try await ben.get("directory?q=cr").rows("results", "name"), ["crew"])
        }
    }

    private static func expectLists(_ ada: APIClient, _ ben: APIClient) async throws {
        expectEqual(try await ben.drives().count, 3)
        expectEqual(try await ben.get("buckets").rows("buckets", "name"), ["backups"])
        expectEqual(try await ben.get("access-keys").list("access_keys").count, 1)
        expectEqual(
            try await ben.get("me/links").rows("links", "drive").sorted(), ["archive", "ben"])
        expectEqual(try await ada.get("teams").rows("teams", "name"), ["crew"])
        expectTrue(try await ada.get("users").rows("users", "username").contains("ben"))
    }

    private static func expectComplete(_ testbed: Testbed) async throws {
        expectEqual(
            try await IndexChecker.violations(of: testbed.cluster, through: [testbed[0]]), [])
    }

    @Test(.ci) func `lists stay complete while their slots move`() throws {
        try Self.run { ada, ben in
            let (cluster, client) = (ada.testbed.cluster, try ada.testbed.node(0).cluster)
            for slot in [AccountPolicy.slot]
                + ["ben", "archive"].compactMap({ BucketName($0)?.slot })
            {
                let group = try #require(
                    client.dataGroups.first { $0 != client.group(owning: slot) })
                _ = await cluster.moveSlots(SlotRange(first: slot, last: slot), to: group)
                async let hasMoved = cluster.awaitSlotMoves(within: .seconds(60))
                for _ in 0..<10 {
                    try await ada.wait(.milliseconds(200))
                    try await Self.expectLists(ada, ben)
                }
                let isDone = await hasMoved
                expectTrue(isDone)
            }
        }
    }

    @Test(.ci) func `lists stay complete while the index is rebuilt`() throws {
        try Self.run { ada, ben in
            let admin = ada.testbed.cluster.makeOperator()
            _ = try await ada.testbed.cluster.operate { try await admin.rebuildIndex() }
            try await Self.expectLists(ada, ben)
        }
    }
}
