import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

@Suite struct IndexingCostTests {
    /// About 9 KB of words that all differ, which give a large filter.
    private static let text: String = {
        var rest = bytes(9_000).map { (byte: UInt8) -> UInt8 in 0x61 + byte % 26 }
        for offset in stride(from: 0, to: rest.count, by: 9) { rest[offset] = 0x20 }
        return "walrus" + String(decoding: rest, as: UTF8.self)
    }()

    /// Returns the commands that the first edge has submitted, and the content that it has read.
    private static func costs(_ user: APIClient) throws -> (commands: Int, bytesRead: Int) {
        let lines = try user.testbed.node(0).registry.exposition.splitBytes(separator: "\n")
        func value(_ metric: String) throws -> Int {
            let line = try #require(lines.first { $0.hasPrefix(metric + " ") })
            return try #require(Int(line.dropFirst(metric.count + 1)))
        }
        let commands = try value("holdfast_cluster_commands_total")
        return (commands, try value("holdfast_access_bytes_read_total"))
    }

    /// Returns how many files aren't indexed.
    private static func unindexed(_ user: APIClient) async throws -> JSONValue {
        try await user.get("search?content=true&q=nonesuch").value("content.unindexed")
    }

    /// Waits until the user's drive is indexed, and the edge knows it.
    private static func prepare(_ user: APIClient) async throws {
        try await user.create("\(user.name)/first.txt", "first")
        try await user.awaitIndex()
        try await user.eventually {
            let content = try await user.get("search?content=true&q=nonesuch").value("content")
            let cursors = try await WorkRateTests.backlog(user.testbed)[0]
            return content["searched"] == true && content["unindexed"] == 0 && cursors == 0
        }
    }

    @Test func `a small text is indexed by the command of its upload, in every API`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await Self.prepare(ben)
            let id = try await ben.id("ben/first.txt")
            let targets = [
                "content/ben/a.txt", "/dav/ben/b.md", "/ben/c.txt", "content/ben/README",
                "content/\(id)",
            ]
            let before = try Self.costs(ben)
            for target in targets + targets {
                let response = try await ben.request("PUT \(target)", text: Self.text)
                expectTrue(response.status.isSuccess, target)
                // Without a cursor, nothing is left to cost a further command.
                expectEqual(try await WorkRateTests.backlog(ben.testbed)[0], 0, target)
            }
            expectTrue(try Self.costs(ben).commands - before.commands <= 12)
            try await ben.expect(201, "PUT content/ben/binary", body: bytes(200_000))
            expectEqual(try await WorkRateTests.backlog(ben.testbed)[0], 0)
            expectEqual(try Self.costs(ben).bytesRead, before.bytesRead)
            expectEqual(try await Self.unindexed(ben), 0)
            let found = try await ben.pages("search?content=true&q=walrus")
            expectEqual(found.flatMap { $0.list("files") }.count, targets.count)
        }
    }

    /// A request has 30 s for each step. The texts are inline, since a simulated cluster would
    /// collect a chunk that waits for so long.
    @Test func `a busy compute lane fails no text, and doesn't delay a short one`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.access.inlineBytes) = (1, 8 << 10)
        settings.buckets.append(try #require(BucketName("ben")))
        try Testbed(settings).run { testbed in
            var ben = try await APIClient(testbed, "ben")
            try await Self.prepare(ben)
            ben.timeout = .seconds(60)
            testbed[0].durations.lanes[.compute] = .seconds(33)
            for (sizeBytes, waits) in [(4_000, false), (6_000, true)] {
                let began = testbed.simulator.now
                try await ben.create("ben/\(sizeBytes).txt", String(Self.text.prefix(sizeBytes)))
                expectEqual(testbed.simulator.now - began >= .seconds(33), waits)
            }
        }
    }

    /// With their filters, the files that fill a batch wouldn't fit into one call.
    @Test func `a batch of texts is indexed by a few commands`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await Self.prepare(ben)
            let before = try Self.costs(ben)
            try await ben.create((0..<60).map { "\($0).txt" }, in: "ben/notes") { _ in Self.text }
            let after = try Self.costs(ben)
            expectTrue(after.commands - before.commands <= 10)
            expectEqual(after.bytesRead, before.bytesRead)
            expectEqual(try await WorkRateTests.backlog(ben.testbed)[0], 0)
            expectEqual(try await Self.unindexed(ben), 0)
        }
    }

    @Test(.ci, arguments: [32, 320])
    func `background work indexes texts by the batch, and waits for no timer`(count: Int) throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await Self.prepare(ben)
            try await ada.expect(200, "PATCH config/search", ["contents": "off"])
            try await ben.eventually {
                try await ben.get("search?content=true&q=a").value("content.searched") == false
            }
            try await ben.create((0..<count).map { "\($0).txt" }, in: "ben/notes")
            try await ada.expect(200, "PATCH config/search", ["contents": "on"])
            let before = try Self.costs(ben)
            try await ben.eventually { try Self.costs(ben).bytesRead > before.bytesRead }
            let began = ben.testbed.simulator.now
            try await ben.eventually { try await WorkRateTests.backlog(ben.testbed)[0] == 0 }
            // One assignment in each of the leader's pauses would take 2 s for 320 texts.
            expectTrue(ben.testbed.simulator.now - began < .milliseconds(1_500))
            expectTrue(try Self.costs(ben).commands - before.commands <= count / 16 + 6)
            expectEqual(try await Self.unindexed(ben), 0)
        }
    }

    @Test func `a text that its upload can't index is left to background work`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            try await Self.prepare(ben)
            let long = String(repeating: " ", count: 128 << 10) + "walrus"
            try await ben.create("ben/a.txt", long)
            try await ben.create("ben/b.html", "<html>wal<b>rus</b>")
            let wide: [UInt8] = [0xff, 0xfe] + long.utf8.flatMap { [$0, 0] }
            try await ben.expect(201, "PUT content/ben/c", body: wide)
            try await ben.testbed.restartEveryNode()
            try await ben.eventually {
                let page = try await ben.request("GET search?content=true&q=walrus")
                return page.status.isSuccess && page.list("files").count == 3
            }
        }
    }
}
