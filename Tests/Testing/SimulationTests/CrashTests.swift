import Primitives
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Runs each crash scenario at a sample of its steps. `holdfast-simulate --scenario all
/// --every-step` covers all of them.
///
/// Each scenario runs in its own process, because simulations leak memory.
@Suite(.ci) struct CrashTests {
    @Test func `a crash during a put loses nothing that was acknowledged`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.put) }
    }

    @Test(.full) func `a crash during an overwrite leaves the old object or the new one`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.overwrite) }
    }

    @Test(.full) func `a crash during a delete leaves the object or nothing`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.delete) }
    }

    @Test(.full) func `a copy is atomic under crashes, and keeps its source`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.copy) }
    }

    @Test(.full) func `a multipart upload is atomic under crashes`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.upload) }
    }

    @Test(.full) func `a put of many chunks is atomic under crashes`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.long) }
    }

    @Test(.full) func `a crash during garbage collection neither leaks nor loses chunks`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.reclaim) }
    }

    @Test(.full) func `a replica catches up despite a crash during a snapshot transfer`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.snapshot) }
    }

    @Test(.long) func `a crash during a conversion or the way back loses no redundancy`() async {
        await #expect(processExitsWith: .success) { try Self.sweep(.convert) }
    }

    @Test(.full) func `runs with the same seed are identical up to the crash`() throws {
        let baseline = try CrashRun(.put, seed: 3, nil).run()
        expectEqual(baseline.violations, [])
        // A kind of step that isn't counted would never be a crash point.
        for kind in [MachineStep.sync, .batch, .messageSent, .messageArrived] {
            #expect(baseline.stepsByKind[kind.rawValue] > 0)
        }
        let last = baseline.stepCount(of: .allPowerCut)
        let point = CrashPoint(.allPowerCut, step: last)
        let first = try CrashRun(.put, seed: 3, point).run()
        expectEqual(first.violations, [])
        #expect(first.interrupted != nil)
        expectEqual(first.stepsByMachine.reduce(0, +), last)
        let second = try CrashRun(.put, seed: 3, point).run()
        expectEqual(first.traceHash, second.traceHash)
    }

    private static let samplesPerMode = Tier.pick(1, long: 4)
    private static let modes = CrashPoint.Mode.all(nodeCount: CrashRun.nodeCount)

    /// Runs a scenario with a crash at evenly spaced steps, in each mode. The short tier has a
    /// mode of each kind.
    private static func sweep(_ scenario: CrashScenario) throws {
        let baseline = try CrashRun(scenario, seed: 1, nil).run()
        try #require(baseline.passed, "\(baseline.violations)")
        for (number, mode) in Tier.sample(Self.modes.enumerated().reversed()) {
            let count = baseline.stepCount(of: mode)
            for sample in 0..<Self.samplesPerMode {
                // Each mode starts at a different offset, so that together they cover more steps.
                let step = 1 + (sample * count / Self.samplesPerMode + number) % count
                let report = try CrashRun(scenario, seed: 1, CrashPoint(mode, step: step)).run()
                print(report.line)
                try #require(report.passed, "\(report.line): \(report.violations)")
            }
        }
    }
}
