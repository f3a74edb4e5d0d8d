import Catalog
import ClusterClient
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

/// The design's load on one node with four groups, where each write goes to another drive.
@Suite struct WorkRateTests {
    private static let writesPerSecond = 231
    private static let seconds = 3

    /// Returns the number of cursors, share notices, notifications and audit entries that wait.
    private static func backlog(_ testbed: Testbed) throws -> Int {
        let node = try testbed.node(0)
        var count = 0
        for group in node.cluster.dataGroups {
            let view = CatalogView(try #require(node.meta?.states[group]).store.snapshot())
            count += try DriveWork.backlogs(limit: .max, in: view).count
            count += try view.shareNotices(limit: .max).count
            count += try view.queuedNotifications(limit: .max).count
            count += try view.queuedAudit(limit: .max).count
        }
        return count
    }

    @Test(.full, arguments: ["a.txt", "a.gif"])
    func `background work keeps up with files that are stored and shared`(file: String) throws {
        let names = (0..<Self.writesPerSecond * Self.seconds).map { "user\($0)" }
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.dataGroups) = (1, 4)
        settings.buckets += names.compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let (simulator, loop) = (testbed.simulator, testbed.simulator.loop)
            testbed[0].durations.isolated = .milliseconds(1)
            let users = try await names.concurrentResults(limit: 64) { name in
                try await APIClient(testbed, name)
            }.map { try $0.get() }
            // The first drives of a group wait for their `Coverage`.
            try await loop.sleep(for: .seconds(5))
            let start = simulator.now
            let backlogs = try await Array(users.indices).concurrentResults { index -> Int in
                try await loop.sleep(for: .seconds(index) / Self.writesPerSecond)
                let id = try await users[index].create("\(names[index])/\(file)", "GIF89a")
                if file == "a.txt" {
                    try await users[index].grant(
                        "viewer", on: id, to: names[(index + 1) % names.count])
                }
                return index % 50 == 0 ? try Self.backlog(testbed) : 0
            }.map { try $0.get() }
            expectTrue(simulator.now - start < .seconds(Self.seconds) + .milliseconds(200))
            // An idle leader looks once a second, so the first second's work may pile up.
            #expect((1...2 * Self.writesPerSecond).contains(backlogs.max() ?? 0))
            #expect(backlogs.suffix(200).allSatisfy { $0 < Self.writesPerSecond / 2 })
            try await loop.sleep(for: .milliseconds(600))
            expectEqual(try Self.backlog(testbed), 0)
        }
    }
}
