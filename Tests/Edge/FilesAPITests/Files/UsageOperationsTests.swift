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
import TestSupport
import Testing

@Suite struct UsageOperationsTests {
    private static let large = String(repeating: "x", count: 20_000)

    private static func expectRecount(_ user: APIClient) async throws {
        let testbed = user.testbed
        expectEqual(
            try await UsageChecker.violations(of: testbed.cluster, through: [testbed[0]]), [])
    }

    /// Returns the sum of a column over all days, so that it doesn't matter when midnight is.
    private static func sum(_ column: String, _ target: String, _ user: APIClient) async throws
        -> Int
    {
        try await user.get(target).list("days").reduce(0) {
            $0 + ($1[column]?.integer(as: Int.self) ?? 0)
        }
    }

    @Test(.ci) func `administrators see storage, traffic and active users, but no names`() throws {
        try APIClient.run(withSlotsFor: ["zoe"]) { ada, ben in
            try await ada.createTeam((ben, "manager"))
            try await ben.at(1).create("ben/secret.pdf", Self.large)
            try await ben.at(2).create("crew/plan.pdf", "plan")
            try await ben.at(2).get("content/ben/secret.pdf")
            try await ada.wait(.seconds(30))
            for account in ["", "?account=ben", "?account=crew"] {
                try await ada.eventually {
                    let up = try await Self.sum("uploaded_bytes", "cluster/usage\(account)", ada)
                    let down = try await Self.sum(
                        "downloaded_bytes", "cluster/usage\(account)", ada)
                    return up >= 20_004 && down >= 20_000
                }
                expectTrue(
                    try await Self.sum("uploaded_bytes", "cluster/usage\(account)", ada) < 30_000)
            }
            try await Self.expectRecount(ada)
            expectEqual(try await Self.sum("active_users", "cluster/usage?account=ben", ada), 1)
            let first = try await ada.get("cluster/usage/accounts?limit=1")
            expectEqual(first.rows("accounts", "name"), ["ben"])
            expectTrue(first.value("next_cursor") != .null && !first.text.contains("secret"))
            let teams = try await ada.get("cluster/usage/accounts?kind=teams&format=csv").text
            expectTrue(teams.contains("\"crew\",\"crew\","), teams)
            let list = try await ada.get("cluster/usage/accounts?kind=teams")
            expectEqual(list.rows("accounts", "name"), ["crew"])
            expectTrue(
                (list.list("accounts").first?["downloaded_bytes"]?.integer(as: Int.self) ?? 0)
                    >= 20_000)
            try await ada.expect(400, "GET cluster/usage/accounts?kind=teams&order=traffic")
            expectTrue(
                try await ben.get("drives/crew/usage").value("days.0.uploaded_bytes") == .null)
            expectTrue(try await Self.sum("uploaded_bytes", "drives/ben/usage", ben) >= 20_004)
            try await ada.expect(404, "GET drives/ben/usage/largest")
            try await ada.expect(404, "GET cluster/usage?account=zoe")
        }
    }

    @Test func `a known user's traffic is reported after five minutes, unless it is large`() throws
    {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await ben.create("ben/a", Self.large)
            try await ben.wait(.seconds(35))
            try await ben.create("ben/b", Self.large)
            try await ben.wait(.seconds(240))
            let early = try await Self.sum("uploaded_bytes", "drives/ben/usage", ben)
            expectTrue((20_000..<40_000).contains(early))
            try await ben.wait(.seconds(65))
            expectTrue(try await Self.sum("uploaded_bytes", "drives/ben/usage", ben) >= 40_000)
            try await ben.create("ben/c", String(repeating: "x", count: 1 << 20))
            try await ben.wait(.seconds(35))
            expectTrue(try await Self.sum("uploaded_bytes", "drives/ben/usage", ben) >= 1 << 20)
        }
    }

    @Test func `a link's views and downloads are counted at all edges`() throws {
        try APIClient.run { _, ben in
            let url = try await ben.link(try await ben.create("ben/a.txt")).string("url")
            _ = try await ShareLinkFixture.page(url, ben.anonymous)
            for edge in [0, 1, 1, 1] {
                try await ben.anonymous.at(edge).expect(200, "GET \(url)?download")
            }
            try await ben.anonymous.at(2).expect(200, "HEAD \(url)?download")
            try await ben.wait(.seconds(35))
            let link = try await ben.get("drives/ben/usage/links")
            expectEqual([link.value("links.0.views"), link.value("links.0.downloads")], [1, 4])
        }
    }

    @Test func `no name in a CSV is a formula`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let file = try await ben.create("ben/a.txt")
            _ = try await ben.link(file, ["label": " =HYPERLINK(\"x\",1)"])
            let csv = try await ben.get("drives/ben/usage/links?format=csv").text
            expectTrue(
                csv.contains(#"'=HYPERLINK(""x"",1)","ben",0,0"#), csv)
        }
    }

    @Test func `files stay counted after slot moves`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots) = (1, true)
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            try await ben.create("ben/old/a.pdf", Self.large)
            try await ben.eventually {
                try await ben.request("GET drives/ben/usage").json["complete"] == true
            }
            let client = try testbed.node(0).cluster
            for slot in [AccountPolicy.slot, try #require(BucketName("ben")).slot] {
                let group = try #require(
                    client.dataGroups.first { $0 != client.group(owning: slot) })
                _ = await testbed.cluster.moveSlots(SlotRange(first: slot, last: slot), to: group)
                try await ben.create("ben/\(slot.rawValue).zip")
                expectTrue(await testbed.cluster.awaitSlotMoves(within: .seconds(60)))
            }
            try await Self.expectRecount(ben)
            expectEqual(
                try await ben.get("drives/ben/usage/largest").rows("items", "path"),
                ["ben/old/a.pdf"])
        }
    }
}
