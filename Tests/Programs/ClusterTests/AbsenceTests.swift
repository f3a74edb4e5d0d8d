import ChaosKit
import FileClient
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    @Test(.full) func `a node that lags beyond the log retention gets a snapshot under load`()
        async throws
    {
        try await withCluster(arguments: ["--raft-retention-mib", "1"]) { fixture in
            let (cluster, away) = (fixture.cluster, NodeID(5))
            let others = cluster.nodes.filter { $0 != away }
            // Inline objects in one group, totalling more than twice its log retention.
            let objects = KnownObjects(on: cluster, "absent", buckets: 1, sizeBytes: 8_000)
            try await objects.makeBuckets()
            try await cluster.kill([away])
            try await objects.write(320)
            for node in others {
                try await fixture.untilMetricsOf(
                    node, say: "holdfast_meta_truncations_total", above: 0)
            }

            async let written: Void = objects.write(80)
            try await cluster.start(away)
            try await cluster.awaitReady([away])
            try await fixture.untilMetricsOf(
                away, say: "holdfast_snapshots_installed_total", above: 0)
            try await written

            // With two of five down, every write needs the node that was offline.
            try await cluster.kill([NodeID(1), NodeID(2)])
            try await objects.write(20)
            try await objects.compareAll(through: [NodeID(3), NodeID(4), away])
        }
    }
}
