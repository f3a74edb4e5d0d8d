import IORuntime
import Settings
import Simulation

/// Runs the requested crash scenarios: given crash points in this process, or sweeps over many
/// steps in worker processes.
struct ScenarioRuns {
    private enum Extent {
        /// Runs without a crash, and reports the step counts.
        case baseline
        case at(mode: Int, ClosedRange<Int>)
        /// Crashes at `sampleCount` steps in each mode, or at all steps if it is `nil`.
        case sweeps(sampleCount: Int?)
    }

    /// The number of crash points per worker, which balances its memory against its startup cost.
    private static let stepsPerWorker = 10

    private static let crashes: [any SteppedScenario] = CrashScenario.allCases
    private static let foundings: [any SteppedScenario] = FoundingScenario.allCases

    private let scenarios: [any SteppedScenario]
    private let seeds: [UInt64]
    private let extent: Extent
    private let options: ParsedOptions
    private let workers: WorkerProcesses

    init(_ options: ParsedOptions, _ workers: WorkerProcesses) throws(UsageError) {
        let forSeeds = [
            "nodes", "minutes", "seconds", "sync", "workload", "bug", "raft", "no-rare-paths",
            "fault",
        ]
        try options.forbid(forSeeds, with: "scenario")
        let name = options.value("scenario") ?? "all"
        let scenario = (Self.crashes + Self.foundings).first { $0.rawValue == name }
        guard scenario != nil || name == "all" else {
            throw UsageError(reason: "unknown scenario '\(name)'")
        }
        if let scenario { self.scenarios = [scenario] } else { self.scenarios = Self.crashes }
        self.seeds = try options.seeds(defaultCount: 1)
        self.extent = try Self.extent(options, modes: self.scenarios[0].modes)
        self.options = options
        self.workers = workers
    }

    private static func extent(_ options: ParsedOptions, modes: [String]) throws(UsageError)
        -> Extent
    {
        let sample = try options.number("sample", in: 1...1_000_000)
        let given = [sample != nil, options.flag("every-step"), options.isGiven("at")]
        guard given.count(where: { $0 }) <= 1 else {
            throw UsageError(reason: "--every-step, --sample and --at are mutually exclusive")
        }
        if let crashPoint = options.value("at") { return try Self.crashPoint(crashPoint, modes) }
        if let sample { return .sweeps(sampleCount: Int(sample)) }
        return options.flag("every-step") ? .sweeps(sampleCount: nil) : .baseline
    }

    private static func crashPoint(_ text: String, _ modes: [String]) throws(UsageError) -> Extent {
        let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
        let ends = parts.last?.split(separator: "-", maxSplits: 1).map { Int($0) } ?? []
        guard parts.count == 2,
            let mode = modes.firstIndex(of: parts[0]),
            let first = ends.first ?? nil, let last = ends.last ?? nil, first > 0, first <= last
        else {
            throw UsageError(reason: "--at: invalid value '\(text)': expected e.g. n3-killed:117")
        }
        return .at(mode: mode, first...last)
    }

    /// Returns whether every run passed.
    func run() async -> Bool {
        var passed = true
        for scenario in self.scenarios {
            for seed in self.seeds {
                switch self.extent {
                case .baseline:
                    passed = self.runOnce(scenario, seed, nil)?.violations.isEmpty == true && passed
                case .at(let mode, let steps):
                    for step in steps {
                        let report = self.runOnce(scenario, seed, (mode: mode, step: step))
                        passed = report?.violations.isEmpty == true && passed
                    }
                case .sweeps(let sampleCount):
                    passed = await self.sweep(scenario, seed, sampleCount) && passed
                }
            }
        }
        return passed
    }

    private func runOnce(
        _ scenario: any SteppedScenario, _ seed: UInt64, _ point: (mode: Int, step: Int)?
    )
        -> StepReport?
    {
        do {
            let report = try scenario.run(seed: seed, at: point, echo: self.options.traceEcho)
            HoldfastSimulate.show(report.line, report.violations)
            if !report.violations.isEmpty { Self.showCommand(scenario, seed, point) }
            return report
        } catch {
            Terminal.write(
                "\(scenario.rawValue) seed=\(seed): could not run: \(error)\n", to: .output)
            return nil
        }
    }

    private static func showCommand(
        _ scenario: any SteppedScenario, _ seed: UInt64, _ point: (mode: Int, step: Int)?
    ) {
        HoldfastSimulate.showCommand(
            ["--scenario", scenario.rawValue, "--seed", String(seed)]
                + (point.map { ["--at", "\(scenario.modes[$0.mode]):\($0.step)"] } ?? []))
    }

    // MARK: Sweeps

    private func sweep(_ scenario: any SteppedScenario, _ seed: UInt64, _ sampleCount: Int?) async
        -> Bool
    {
        guard let baseline = self.runOnce(scenario, seed, nil), baseline.violations.isEmpty else {
            return false
        }
        var passed = true
        for (mode, stepCount) in baseline.stepCounts.enumerated() {
            let parts = Self.parts(of: stepCount, sampleCount)
            passed = await self.sweep(scenario, seed, mode, parts) && passed
        }
        return passed
    }

    /// Returns each worker's steps: batches of consecutive steps, or evenly spaced single ones.
    private static func parts(of stepCount: Int, _ sampleCount: Int?) -> [ClosedRange<Int>] {
        guard let sampleCount, sampleCount < stepCount else {
            return stride(from: 1, through: stepCount, by: Self.stepsPerWorker).map {
                $0...min($0 + Self.stepsPerWorker - 1, stepCount)
            }
        }
        return (0..<sampleCount).map { number in
            let step = 1 + number * stepCount / sampleCount
            return step...step
        }
    }

    private func sweep(
        _ scenario: any SteppedScenario, _ seed: UInt64, _ mode: Int,
        _ parts: [ClosedRange<Int>]
    ) async -> Bool {
        let name = scenario.modes[mode]
        let jobs = parts.map { steps in
            [
                "--scenario", scenario.rawValue, "--seed", String(seed),
                "--at", "\(name):\(steps.lowerBound)-\(steps.upperBound)",
            ]
        }
        var runCount = 0
        var failed = 0
        await self.workers.run(jobs) { index, result in
            // Each run prints one line, followed by its violations, indented.
            let runs = result.output.count { !$0.hasPrefix(" ") }
            runCount += runs
            guard !result.passed else { return }
            var isInFailedRun = false
            for line in result.output {
                if !line.hasPrefix(" ") { isInFailedRun = !line.contains(" ok ") }
                guard isInFailedRun else { continue }
                if !line.hasPrefix(" ") { failed += 1 }
                Terminal.write(line + "\n", to: .output)
            }
            if let abnormalExit = result.abnormalExit {
                failed += 1
                let step = parts[index].lowerBound + runs
                Terminal.write(
                    "\(scenario.rawValue) seed=\(seed) \(name) step=\(step) FAILED: "
                        + "the process \(abnormalExit)\n", to: .output)
                Self.showCommand(scenario, seed, (mode: mode, step: step))
            }
        }
        Terminal.write(
            "\(scenario.rawValue) seed=\(seed) \(name): \(runCount) runs, \(failed) failed\n",
            to: .output)
        return failed == 0
    }
}
