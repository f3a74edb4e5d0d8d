import IORuntime
import Primitives
import Settings
import SimulatedRuntime
import Simulation
import Workloads

/// Runs the requested seeds: a single one in this process, or several in worker processes.
struct SeedRuns {
    /// The options that can't be used with each mode.
    private static let conflicts: KeyValuePairs<String, [String]> = [
        "raft": ["sync", "nodes", "minutes", "workload", "trace", "no-rare-paths"],
        "sync": ["nodes", "workload", "bug", "no-rare-paths"],
        "fault": ["sync", "raft", "nodes", "minutes", "workload", "no-rare-paths"],
    ]

    private static let foundingName = "empty-volumes"

    private let options: ParsedOptions
    private let workers: WorkerProcesses
    private let seeds: [UInt64]
    /// The real time after which no further seed starts.
    private let timeLimit: Duration?
    /// The options that are passed on to workers.
    private var inherited: [String] = []
    private var settings = SimulationSettings()
    private let reduction: SyncReduction
    private var fault: RecoveryRun.Fault?
    private var scenario: SafetyScenario?

    init(_ options: ParsedOptions, _ workers: WorkerProcesses) throws(UsageError) {
        for name in ["every-step", "sample", "at"] where options.isGiven(name) {
            throw UsageError(reason: "option '--\(name)' can only be used with --scenario")
        }
        for (mode, others) in Self.conflicts { try options.forbid(others, with: mode) }
        self.options = options
        self.workers = workers
        self.timeLimit = try options.number("seconds", in: 1...1_000_000).map { .seconds($0) }
        self.seeds = try options.seeds(defaultCount: options.isGiven("seconds") ? 1_000_000 : 1)
        self.reduction = try SyncReduction(options)
        for name in ["nodes", "minutes", "workload", "bug", "fault", "without", "steps", "until"] {
            if let value = options.value(name) { self.inherited += ["--\(name)", value] }
        }
        for name in ["no-rare-paths", "sync", "raft", "trace", "story"] where options.flag(name) {
            self.inherited.append("--\(name)")
        }
        self.settings.nodeCount = try options.number("nodes", in: 1...64).map { Int($0) }
        guard self.settings.nodeCount != 2 else {
            throw UsageError(reason: "a cluster needs 1 node, or at least 3")
        }
        if let minutes = try options.number("minutes", in: 1...10_000) {
            self.settings.span = .seconds(minutes * 60)
        }
        let workload = options.value("workload")
        self.settings.workloads = Workloads.all.filter { workload == nil || $0.name == workload }
        if let workload, self.settings.workloads.isEmpty {
            throw UsageError(reason: "unknown workload '\(workload)'")
        }
        self.settings.forcesRarePaths = !options.flag("no-rare-paths")
        if let name = options.value("bug") { self.settings.bug = try PlantedBug(name: name) }
        if let name = options.value("fault") {
            self.fault = RecoveryRun.Fault(rawValue: name)
            self.scenario = SafetyScenario(rawValue: name)
            if self.scenario == nil { try options.forbid(["bug"], with: "fault") }
            if self.fault == nil, self.scenario == nil, name != Self.foundingName {
                throw UsageError(reason: "unknown fault '\(name)'")
            }
        }
    }

    /// Returns whether every seed passed, and whether enough seeds reached every rare path.
    func run() async -> Bool {
        if self.seeds.count == 1 {
            if self.runHere(self.seeds[0]) { return true }
            HoldfastSimulate.showCommand(self.arguments(for: self.seeds[0]))
            return false
        }
        var failed: [UInt64] = []
        var coverage = RarePathCoverage()
        let jobs = self.seeds.map(self.arguments)
        await self.workers.run(jobs, within: self.timeLimit) { index, result in
            result.show(jobs[index])
            coverage.record(result.output.first ?? "")
            if !result.passed { failed.append(self.seeds[index]) }
        }
        // Options narrow what a run can reach.
        let isCovered = !self.inherited.isEmpty || coverage.check()
        guard !failed.isEmpty else { return isCovered }
        let seeds = failed.map(String.init).joined(separator: " ")
        Terminal.write("error: failed seeds: \(seeds)\n", to: .errors)
        return false
    }

    private func arguments(for seed: UInt64) -> [String] {
        ["--seed", String(seed)] + self.inherited
    }

    private func runHere(_ seed: UInt64) -> Bool {
        do {
            let report = try self.report(of: seed)
            HoldfastSimulate.show(report.line, report.violations)
            return report.violations.isEmpty
        } catch {
            Terminal.write("seed \(seed): FAILED: could not run: \(error)\n", to: .output)
            return false
        }
    }

    private func report(of seed: UInt64) throws -> (line: String, violations: [String]) {
        if self.options.flag("raft") { return RaftRun.report(of: seed, bug: self.settings.bug) }
        if self.options.value("fault") == Self.foundingName {
            return FoundingRun.report(of: seed, echo: self.options.traceEcho)
        }
        if let fault = self.fault {
            let run = try RecoveryRun(fault, seed: seed)
            run.simulator.trace.echo = self.options.traceEcho
            return try run.run()
        }
        if let scenario = self.scenario {
            let run = try SafetyRun(scenario, seed: seed)
            run.simulator.trace.echo = self.options.traceEcho
            return SimulatedHooks(seed: seed, bug: self.settings.bug).whileInstalled { run.run() }
        }
        if self.options.flag("sync") {
            let tell: (String) -> Void = { Terminal.write($0 + "\n", to: .output) }
            let run = try SyncSimulation(
                seed: seed, span: self.settings.span, self.reduction,
                story: self.options.flag("story") ? tell : nil)
            run.simulator.trace.echo = self.options.traceEcho
            let report = run.run()
            return (report.line, report.violations)
        }
        let run = try SimulationRun(seed: seed, self.settings)
        run.simulator.trace.echo = self.options.traceEcho
        let report = try run.run()
        return (report.line, report.violations)
    }
}
