import Primitives
import Simulation
import TestSupport
import Testing
import Workloads

/// Replay a failure with `holdfast-simulate --workload history --nodes 3 --seed N --trace`.
@Suite(.ci) struct HistorySeedTests {
    private static let seeds: ClosedRange<UInt64> = Tier.pick(1...3, ci: 1...1, long: 1...30)

    private static func run(_ seed: UInt64, bug: PlantedBug? = nil) throws -> SimulationReport {
        var settings = SimulationSettings()
        // On one node, a job is over before its editor can interfere.
        (settings.nodeCount, settings.bug) = (3, bug)
        settings.workloads = Workloads.all.filter { $0.name == "history" }
        return try SimulationRun(seed: seed, settings).run()
    }

    @Test(arguments: Self.seeds)
    func `no editor or device destroys or reveals content`(seed: UInt64) throws {
        let report = try Self.run(seed)
        #expect(report.violations == [])
        #expect(report.checkedOperations > 0)
    }

    @Test(
        .long,
        arguments: [
            (PlantedBug.purgeWithoutSignIn, "can't restore"),
            (.cleanUpOthersItems, "can't restore"),
            (.revealHistory, "can read"),
        ])
    func `the checks catch a planted bug`(bug: PlantedBug, message: String) throws {
        let isCaught = try (1...300).contains { seed in
            try Self.run(seed, bug: bug).violations.contains { $0.contains(message) }
        }
        #expect(isCaught)
    }
}
