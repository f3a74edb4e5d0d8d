import SimulatedRuntime
import Simulation

/// A scenario into which a fault can be injected at any step.
protocol SteppedScenario: Sendable {
    var rawValue: String { get }
    /// The names of its faults, such as `n1-killed`.
    var modes: [String] { get }

    /// - Parameter point: An index into `modes` and a step, or `nil` to count the steps.
    func run(seed: UInt64, at point: (mode: Int, step: Int)?, echo: ((String) -> Void)?) throws
        -> StepReport
}

extension FoundingScenario: SteppedScenario {
    var modes: [String] { self.interruptions.map { $0.name } }
}

extension CrashScenario: SteppedScenario {
    private static let crashModes = CrashPoint.Mode.all(nodeCount: CrashRun.nodeCount)

    var modes: [String] { Self.crashModes.map { $0.name } }

    func run(seed: UInt64, at point: (mode: Int, step: Int)?, echo: ((String) -> Void)?) throws
        -> StepReport
    {
        let crash = point.map { CrashPoint(Self.crashModes[$0.mode], step: $0.step) }
        let run = try CrashRun(self, seed: seed, crash)
        run.simulator.trace.echo = echo
        let report = try run.run()
        let hasCounts = point == nil && report.passed
        return StepReport(
            line: report.line, violations: report.violations,
            stepCounts: hasCounts ? Self.crashModes.map { report.stepCount(of: $0) } : [])
    }
}
