import ChaosKit
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    /// A short run of `chaos/run failover`. It doesn't check recovery times, because other tests
    /// share the processors and the disk.
    @Test(.full) func `writes resume after a leader is killed or paused`()
        async throws
    {
        try await withCluster { fixture in
            let report = try await Failover(on: fixture.cluster) { _ in }.run(kills: 2, pauses: 1)
            #expect(report.outages.map(\.fault) == [.killed, .killed, .paused])
            #expect(report.outages.allSatisfy { $0.recovery != nil && !$0.ledGroups.isEmpty })
        }
    }
}
