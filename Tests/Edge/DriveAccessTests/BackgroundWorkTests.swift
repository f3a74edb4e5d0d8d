import Catalog
import Formats
import HTTPSyntax
import Node
import ObjectAccess
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

@Suite struct BackgroundWorkTests {
    private static func upload(_ count: Int, to drive: String, _ user: APIClient) async throws
        -> [String]
    {
        for machine in user.testbed.cluster.machines { machine.durations.isolated = .seconds(1) }
        var ids: [String] = []
        for index in 0..<count {
            ids.append(try await user.create("\(drive)/\(index).gif", "GIF89a\(index)"))
        }
        return ids
    }

    private static func drain(_ drive: String, _ user: APIClient) async throws {
        try await user.eventually {
            try await user.wait(.milliseconds(400))
            let backlog = try await user.request("GET drives/\(drive)/backlog").json
            return backlog["thumbnails"] == 0 && backlog["blocked"] == 0
                && backlog["scanning"] == false
        }
    }

    /// Without the tools, a request can't generate what is missing.
    private static func expectThumbnails(_ ids: [String], _ user: APIClient) async throws {
        for machine in user.testbed.cluster.machines { machine.hasTools = false }
        for id in ids { try await user.expect(200, "GET files/\(id)/thumbnail") }
    }

    @Test(.full) func `work survives restarts, and the loss of a leader and its edge`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/text.jpg", "not a photo")
            let ids = try await Self.upload(80, to: "ben", ben)
            try await ben.wait(.seconds(2))
            try await ben.testbed.restartEveryNode()
            try await ben.wait(.seconds(5))
            let (cluster, slot) = (ben.testbed.cluster, try #require(UserName("ben")).slot)
            let group = try #require(await cluster.groupTable()?.group(owning: slot))
            let leader = try #require(await cluster.leader(of: group))
            let user = ben.at(leader === ben.testbed[0] ? 1 : 0)
            expectTrue(try await user.get("drives/ben/backlog").value("thumbnails") != 0)
            leader.crash()
            try await Self.drain("ben", user)
            try await Self.expectThumbnails(ids, user)
        }
    }

    @Test(arguments: [(1, 200), (2, 404)])
    func `a file is given up if the only node keeps dying while it decodes it`(
        crashes: Int, status: Int
    ) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let machine = ben.testbed[0]
            machine.durations.isolated = .seconds(60)
            let id = try await ben.create("ben/a.gif", "GIF89a")
            for count in 1...crashes {
                try await ben.eventually {
                    machine.disk.filePaths.count { $0.contains("/decoding/") } == count
                }
                try await ben.wait(.milliseconds(500))
                if count == crashes { machine.durations.isolated = .milliseconds(1) }
                try await ben.testbed.restartEveryNode()
            }
            try await Self.drain("ben", ben)
            let response = try await ben.request("GET files/\(id)/thumbnail")
            expectEqual(Int(response.status.rawValue), status)
        }
    }

    /// The process outlasts the leader's pause, so whichever comes second finds it running.
    @Test(arguments: [false, true])
    func `a request and background work decode a new image once`(isRequestLate: Bool) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let machine = ben.testbed[0]
            machine.durations.isolated = .seconds(4)
            let id = try await ben.create("ben/a.gif", "GIF89a")
            if isRequestLate { try await ben.eventually { machine.isolatedCount > 0 } }
            for size in ["small", "medium", "large"] {
                try await ben.expect(200, "GET files/\(id)/thumbnail?size=\(size)")
            }
            try await Self.drain("ben", ben)
            expectEqual(machine.isolatedCount, 1)
        }
    }

    @Test func `a drive doesn't wait for the backlog of another`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            _ = try await Self.upload(20, to: "ben", ben)
            try await ben.wait(.seconds(2))
            let ids = try await Self.upload(1, to: "ada", ada)
            try await ada.wait(.seconds(7))
            try await Self.expectThumbnails(ids, ada)
        }
    }

    @Test func `an endless document doesn't delay the files of other users`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            ben.testbed[0].durations.isolated = .seconds(90)
            try await ben.create("ben/endless.doc", "endless")
            try await ben.wait(.seconds(5))
            let ids = try await Self.upload(3, to: "ada", ada)
            try await ada.create("ada/a.txt", "walrus")
            try await ada.create("ada/b.pdf", "%PDF- walrus")
            try await ada.wait(.seconds(9))
            expectEqual(try await ada.get("search?content=true&q=walrus").list("files").count, 2)
            try await Self.expectThumbnails(ids, ada)
        }
    }

    @Test func `a file that may have lacked memory isn't decoded again`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.access.decoderBytes) = (1, 256 << 20)
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            let id = try await ben.create("ben/a.doc", "damaged")
            // A second process would report the missing tools.
            for hasTools in [true, false] {
                testbed[0].hasTools = hasTools
                let refusal = try await ben.expect(404, "GET files/\(id)/thumbnail").text
                expectTrue(refusal.contains("lacks memory"))
            }
        }
    }

    @Test func `a viewer of one folder gets thumbnails ahead of the backlog`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let last = try #require(try await Self.upload(40, to: "ada/trip", ada).last)
            try await ada.wait(.seconds(2))
            try await ada.grant("viewer", on: try await ada.id("ada/trip"), to: "ben")
            try await ben.eventually {
                try await ben.request("GET files/\(last)/thumbnail").status == .ok
            }
            expectTrue(try await ada.get("drives/ada/backlog").value("thumbnails") != 0)
        }
    }

    @Test func `a file for which the decoder lacks memory is not given up`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.access.decoderBytes) = (1, 16)
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            _ = try await Self.upload(1, to: "ben", ben)
            try await ben.wait(.seconds(15))
            try await ben.get("drives/ben/backlog").has(["thumbnails": 0, "blocked": 1])
        }
    }

    @Test func `a file that only has a video's name says why, and waits for no package`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            ben.testbed[0].hasTools = false
            let id = try await ben.create("ben/a.mts", "export const a = 1")
            try await Self.drain("ben", ben)
            let refusal = try await ben.expect(404, "GET files/\(id)/thumbnail").text
            expectTrue(refusal.contains("format isn't supported"))
        }
    }

    @Test(.full, arguments: [false, true])
    func `files that have waited for long follow an installation soon`(restarts: Bool) throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            ben.testbed[0].hasTools = false
            let ids = try await Self.upload(20, to: "ben", ben)
            // A pause of 256 s has just begun.
            try await ben.wait(.seconds(280))
            ben.testbed[0].hasTools = true
            if restarts { try await ben.testbed.restartEveryNode() }
            try await ben.wait(.seconds(restarts ? 45 : 160))
            try await Self.expectThumbnails(ids, ben)
        }
    }

    @Test(.ci) func `files wait for a missing tool, and are done once it is installed`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            ben.testbed[0].hasTools = false
            let ids = try await Self.upload(2, to: "ben", ben)
            try await ben.wait(.seconds(15))
            try await ben.get("drives/ben/backlog").has(["thumbnails": 0, "blocked": 2])
            let metrics = try ben.testbed.node(0).registry.exposition
            expectTrue(metrics.contains("\nholdfast_work_blocked_files 2\n"))
            let packages = try await ada.get("cluster/packages").list("packages")
            expectTrue(packages.count == 1 && packages[0]["files"] == 2)
            let refusal = try await ben.expect(404, "GET files/\(ids[0])/thumbnail").text
            expectTrue(refusal.contains("install"))
            ben.testbed[0].hasTools = true
            try await Self.drain("ben", ben)
            expectTrue(try await ada.get("cluster/packages").list("packages").isEmpty)
            try await Self.expectThumbnails(ids, ben)
        }
    }

    @Test func `a file that reports a missing package pauses only its own drive`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            // Otherwise the simulator kills some processes.
            ada.testbed[0].durations.isolated = .milliseconds(1)
            for (user, hasTools, status) in [(ben, false, 404), (ben, true, 404), (ada, true, 200)]
            {
                user.testbed[0].hasTools = hasTools
                let id = try await user.create("\(user.name)/\(hasTools).pdf", "%PDF- \(hasTools)")
                try await user.expect(status, "GET files/\(id)/thumbnail")
            }
        }
    }
}
