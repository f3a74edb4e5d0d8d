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

/// The design's load on four groups, where each write goes to another drive.
@Suite struct WorkRateTests {
    private static let writesPerSecond = 231
    private static let seconds = 3

    /// Returns the number of cursors, and of undelivered notices, notifications and audit entries.
    static func backlog(_ testbed: Testbed) async throws -> [Int] {
        let node = try testbed.node(0)
        let states = try node.cluster.dataGroups.map { try #require(node.meta?.states[$0]) }
        return try await testbed[0].environment.blocking(.metadata) { () throws -> [Int] in
            var (cursors, messages) = (0, 0)
            for state in states {
                let view = CatalogView(state.store.snapshot())
                cursors += try DriveWork.backlogs(limit: .max, in: view).count
                messages += try view.shareNotices(limit: .max).count
                messages += try view.queuedNotifications(limit: .max).count
                messages += try view.queuedAudit(limit: .max).count
            }
            return [cursors, messages]
        }
    }

    /// An edge decodes only two images at a time, so they need several edges.
    @Test(.full, arguments: [("a.txt", 1), ("a.gif", 5)])
    func `background work keeps up with files that are stored and shared`(
        file: String, nodeCount: Int
    ) throws {
        let names = (0..<Self.writesPerSecond * Self.seconds).map { "user\($0)" }
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.dataGroups) = (nodeCount, 4)
        settings.buckets += names.compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let (simulator, loop) = (testbed.simulator, testbed.simulator.loop)
            for machine in testbed.cluster.machines {
                machine.durations.isolated = .milliseconds(1)
            }
            let users = try await names.concurrentResults(limit: 64) { name in
                try await APIClient(testbed, name)
            }.map { try $0.get() }
            // The first drives of a group wait for their `Coverage`.
            try await loop.sleep(for: .seconds(5))
            let start = simulator.now
            let cursors = try await Array(users.indices).concurrentResults { index -> Int in
                try await loop.sleep(for: .seconds(index) / Self.writesPerSecond)
                let user = users[index].at(index % nodeCount)
                // Under its final name, a small text would be indexed by its upload.
                let first = file == "a.txt" ? "a.bin" : file
                let id = try await user.create("\(names[index])/\(first)", "GIF89a")
                if file == "a.txt" {
                    try await user.expect(200, "PATCH files/\(id)", ["name": .text(file)])
                    try await user.grant("viewer", on: id, to: names[(index + 1) % names.count])
                }
                guard index % 50 == 0 else { return 0 }
                return try await Self.backlog(testbed)[0]
            }.map { try $0.get() }
            expectTrue(simulator.now - start < .seconds(Self.seconds) + .milliseconds(500))
            // An idle leader looks once a second, so the first second's work may pile up.
            let late = cursors.suffix(Self.writesPerSecond).max() ?? 0
            #expect(late > 0 && late < Self.writesPerSecond * 2 / 3)
            // A share passes through two queues, each of which may pause for half a second.
            try await loop.sleep(for: .milliseconds(1_200))
            expectEqual(try await Self.backlog(testbed), [0, 0])
        }
    }
}
