import ChaosKit
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    /// A short run of `chaos/run partitions`. It doesn't check times, because other tests share
    /// the processors and the disk.
    @Test(.full) func `a cut-off edge refuses, and a cut link leaves histories linearizable`()
        async throws
    {
        try await withCluster(startsNodes: false) { fixture in
            let report = try await Partitions(on: fixture.cluster) { _ in }
                .run([.link, .leader], each: .seconds(6), seed: 1)
            let table = Comment(rawValue: report.lines.joined(separator: "\n"))
            #expect(report.rows.allSatisfy { $0.violations.isEmpty && $0.recovery != nil }, table)
            #expect(report.rows[1].timeToUnready != nil, table)
        }
    }

    @Test(.long) func `every network fault meets its targets`() async throws {
        try await withCluster(startsNodes: false) { fixture in
            let report = try await Partitions(on: fixture.cluster) { _ in }
                .run(Partitions.Fault.allCases, each: .seconds(12), seed: 1)
            #expect(report.passed, Comment(rawValue: report.lines.joined(separator: "\n")))
        }
    }
}
