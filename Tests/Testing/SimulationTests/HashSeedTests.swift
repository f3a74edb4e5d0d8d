import Primitives
import Simulation
import TestSupport
import Testing
import Workloads

/// Replay a failure with `holdfast-simulate --workload hashes --nodes 1 --seed N --trace`.
@Suite(.ci) struct HashSeedTests {
    private static let seeds: ClosedRange<UInt64> = Tier.pick(1...8, ci: 1...2, long: 1...60)

    /// Hashes don't depend on replication, and one node stores the fewest bytes.
    private static var settings: SimulationSettings {
        var settings = SimulationSettings()
        settings.nodeCount = 1
        settings.workloads = Workloads.all.filter { $0.name == "hashes" }
        return settings
    }

    @Test(arguments: Self.seeds)
    func `no recombination of chunks forges a hash`(seed: UInt64) throws {
        let report = try SimulationRun(seed: seed, Self.settings).run()
        #expect(report.violations == [])
        #expect(report.checkedOperations > 0)
    }

    @Test func `the editor forges a hash if digests don't name their chunks`() throws {
        var settings = Self.settings
        settings.bug = .trustUnboundDigests
        let isCaught = try (1...30).contains { seed in
            try !SimulationRun(seed: seed, settings).run().violations.isEmpty
        }
        #expect(isCaught)
    }
}
