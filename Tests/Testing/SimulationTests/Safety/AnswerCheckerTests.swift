import Health
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Replay a scenario with `holdfast-simulate --fault NAME --seed N --trace`.
struct AnswerCheckerTests {
    private static let seeds: ClosedRange<UInt64> = Tier.pick(1...1, long: 1...6)
    /// `NearlyFullTests` covers the slowest one in the short tier.
    private static let scenarios: [SafetyScenario] = Tier.pick(
        SafetyScenario.allCases.filter { $0 != .nearlyFull }, long: SafetyScenario.allCases)

    @Test(.ci, arguments: Self.scenarios, Self.seeds)
    func `the disks confirm every answer`(scenario: SafetyScenario, seed: UInt64) throws {
        let report = try SafetyRun(scenario, seed: seed).run()
        expectEqual(report.violations, [])
    }

    @Test func `random runs end with every scenario`() {
        let seeds: ClosedRange<UInt64> = 1...1_000
        let planned = seeds.compactMap { SimulationPlan(SimulationSettings(), seed: $0).scenario }
        expectEqual(Set(planned), Set(SafetyScenario.allCases))
    }

    @Test(.ci) func `only damage that the cluster can't know of excuses an answer`() throws {
        try Testbed(SimulatedClusterSettings()).run { testbed in
            let checker = AnswerChecker(testbed.cluster)
            let empty = testbed[4].snapshotDisk()
            _ = try await testbed.putLarge(8)
            var status = try await testbed.status()
            while status.isDegraded {
                try await testbed.simulator.loop.sleep(for: .seconds(1))
                status = try await testbed.status()
            }

            for extent in DurableRecords(testbed[3].disk).live.values {
                testbed[3].disk.flipBits(1, in: extent.path, at: UInt64(extent.offset))
            }
            await checker.check {
                testbed[4].restoreDisk(empty)
                return status
            }
            #expect(checker.promiseCount > 0)
            expectEqual(checker.violations, [])

            // Now the restore precedes the question.
            await checker.check { status }
            expectEqual(checker.violations.first?.hasPrefix("HEALTHY says"), true)

            status.problems = [HealthProblem(.dataLost, ["forged"])]
            await checker.check { status }
            expectEqual(checker.violations.last?.hasPrefix("data_lost says"), true)

            status.problems = [HealthProblem(.dataUnavailable, ["forged"])]
            checker.expectsAvailability = true
            await checker.check { status }
            expectEqual(checker.violations.last?.hasPrefix("data_unavailable says"), true)
        }
    }

    /// The checker reads printed lines, so it would miss a promise whose wording has changed.
    @Test func `every promise is wrong once unplugged disks should have been noticed`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.zones) = (3, ["a", "b", "c"])
        settings.chunkDisks = [8 << 30]
        try Testbed(settings).run { testbed in
            let checker = AnswerChecker(testbed.cluster)
            _ = try await testbed.putLarge(1)
            try await testbed.cluster.waitForConversions()
            try await testbed.simulator.loop.sleep(for: .seconds(4))
            var status = try await testbed.status()
            while status.isDegraded || !status.isIntact {
                try await testbed.simulator.loop.sleep(for: .seconds(1))
                status = try await testbed.status()
            }

            for machine in testbed.cluster.machines.suffix(2) {
                machine.chunkDisks[0].mountPoint = nil
            }
            await checker.check { status }
            expectEqual(checker.violations, [])

            try await testbed.simulator.loop.sleep(for: .seconds(11))
            await checker.check { status }
            for source in ["HEALTHY", "the durability", "the zones", "ok-to-stop", "tolerated"] {
                let isCaught = checker.violations.contains { $0.hasPrefix(source) }
                #expect(isCaught, "\(source)")
            }
        }
    }
}
