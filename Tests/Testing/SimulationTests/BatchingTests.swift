import Catalog
import ClusterClient
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Tests group commit: everything that a node's groups write during one sync shares the next.
/// `MetaNodeTests` check that commands share log entries.
struct BatchingTests {
    /// One node's counts of applied entries and log syncs.
    private struct Counts {
        let entries: UInt64
        let syncs: UInt64

        init(of index: Int, on testbed: Testbed) throws {
            let counters = try #require(try testbed.node(index).meta).counters
            self.entries = counters.entriesApplied.value
            self.syncs = counters.logSyncs.value
        }
    }

    @Test(.full) func `entries of all groups share the syncs of a node`() throws {
        // Otherwise the commands would share a few large entries.
        var settings = SimulatedClusterSettings()
        settings.log.minBatch = 1
        try Testbed(seed: 31, settings).run { testbed in
            let other = SimulatedClient(
                testbed.cluster, bucket: try #require(BucketName("simulated")))
            _ = try await testbed.retry { _ in await other.createBucket(through: testbed[0]) }
            let cluster = try testbed.node(0).cluster
            let clients = [testbed.client, other]
            #expect(
                cluster.group(owning: clients[0].bucket.slot)
                    != cluster.group(owning: clients[1].bucket.slot))

            let before = try (0..<5).map { try Counts(of: $0, on: testbed) }
            let failures = await withTaskGroup(of: Bool.self) { group in
                for number in 0..<600 {
                    group.addTask {
                        guard let name = ObjectKey("object \(number)") else { return true }
                        let result = await clients[number % 2].put(
                            name, bytes(100), through: testbed[number % 5])
                        if case .success = result { return false }
                        return true
                    }
                }
                return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
            }
            expectEqual(failures, 0)
            for index in 0..<5 {
                let after = try Counts(of: index, on: testbed)
                let entries = after.entries - before[index].entries
                let syncs = after.syncs - before[index].syncs
                #expect(entries > 100)
                #expect(syncs * 4 < entries, "\(syncs) syncs for \(entries) entries on \(index)")
            }
        }
    }
}
