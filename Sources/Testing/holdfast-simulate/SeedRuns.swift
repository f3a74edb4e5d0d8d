import IORuntime
import Primitives
import Settings
import SimulatedRuntime
import Simulation
import Workloads

/// Runs the requested seeds: a single one in this process, or several in worker processes.
struct SeedRuns {
    private let settings: SimulationSettings
    private let seeds: [UInt64]
    /// The real time after which no further seed starts.
    private let timeLimit: Duration?
    private let isTraced: Bool
    private let isRaftOnly: Bool
    /// The duration of the edits if the runs are `SyncSimulation`s.
    private let syncSpan: Duration?
    private let fault: RecoveryRun.Fault?
    /// The options that are passed on to workers.
    private let inherited: [String]
    private let workers: WorkerProcesses

    init(_ options: ParsedOptions, _ workers: WorkerProcesses) throws(UsageError) {
        for name in ["every-step", "sample", "at"] where options.isGiven(name) {
            throw UsageError(reason: "option '--\(name)' can only be used with --scenario")
        }
        var settings = SimulationSettings()
        settings.workloads = Workloads.all
        var inherited: [String] = []
        let first = try HoldfastSimulate.number(options, "seed", in: 0...UInt64.max) ?? 1
        let seconds = try HoldfastSimulate.number(options, "seconds", in: 1...1_000_000)
        let count =
            try HoldfastSimulate.number(options, "seeds", in: 1...1_000_000)
            ?? (seconds == nil ? 1 : 1_000_000)
        self.timeLimit = seconds.map { .seconds($0) }
        if let nodes = try HoldfastSimulate.number(options, "nodes", in: 1...64) {
            guard nodes != 2 else {
                throw UsageError(reason: "a cluster needs 1 node, or at least 3")
            }
            settings.nodeCount = Int(nodes)
            inherited += ["--nodes", String(nodes)]
        }
        if let minutes = try HoldfastSimulate.number(options, "minutes", in: 1...10_000) {
            settings.span = .seconds(Int64(minutes) * 60)
            inherited += ["--minutes", String(minutes)]
        }
        if let name = options.value("workload") {
            settings.workloads = Workloads.all.filter { $0.name == name }
            guard !settings.workloads.isEmpty else {
                throw UsageError(reason: "unknown workload '\(name)'")
            }
            inherited += ["--workload", name]
        }
        inherited += try Self.setHooks(options, in: &settings)
        if options.flag("sync") {
            for name in ["nodes", "workload", "bug", "no-rare-paths"] where options.isGiven(name) {
                throw UsageError(reason: "option '--\(name)' can't be used with --sync")
            }
            self.syncSpan = options.isGiven("minutes") ? settings.span : SyncSimulation.defaultSpan
            inherited.append("--sync")
        } else {
            self.syncSpan = nil
        }
        self.fault = try Self.fault(options)
        if let fault = self.fault { inherited += ["--fault", fault.rawValue] }
        self.isRaftOnly = options.flag("raft")
        if self.isRaftOnly { inherited.append("--raft") }
        self.isTraced = options.flag("trace")
        if self.isTraced { inherited.append("--trace") }
        self.settings = settings
        self.seeds = (0..<count).map { first &+ $0 }
        self.inherited = inherited
        self.workers = workers
    }

    private static func fault(_ options: ParsedOptions) throws(UsageError) -> RecoveryRun.Fault? {
        guard let name = options.value("fault") else { return nil }
        let others = ["sync", "raft", "nodes", "minutes", "workload", "bug", "no-rare-paths"]
        if let other = others.first(where: options.isGiven) {
            throw UsageError(reason: "option '--\(other)' can't be used with --fault")
        }
        if let fault = RecoveryRun.Fault(rawValue: name) { return fault }
        throw UsageError(reason: "unknown fault '\(name)'")
    }

    /// Applies the options for rare paths and planted bugs, and returns them for the workers.
    private static func setHooks(
        _ options: ParsedOptions, in settings: inout SimulationSettings
    ) throws(UsageError) -> [String] {
        let forClusters = ["sync", "nodes", "minutes", "workload", "trace", "no-rare-paths"]
        if options.flag("raft"), let name = forClusters.first(where: options.isGiven) {
            throw UsageError(reason: "option '--\(name)' can't be used with --raft")
        }
        settings.forcesRarePaths = !options.flag("no-rare-paths")
        let inherited = settings.forcesRarePaths ? [] : ["--no-rare-paths"]
        guard let name = options.value("bug") else { return inherited }
        settings.bug = try PlantedBug(name: name)
        return inherited + ["--bug", name]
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
            Terminal.write(report.line + "\n", to: .output)
            for violation in report.violations {
                Terminal.write("  violation: \(violation)\n", to: .output)
            }
            return report.violations.isEmpty
        } catch {
            Terminal.write("seed \(seed): FAILED: could not run: \(error)\n", to: .output)
            return false
        }
    }

    private func report(of seed: UInt64) throws -> (line: String, violations: [String]) {
        if self.isRaftOnly { return RaftRun.report(of: seed, bug: self.settings.bug) }
        let echo: (String) -> Void = { Terminal.write($0 + "\n", to: .errors) }
        if let fault = self.fault {
            let run = try RecoveryRun(fault, seed: seed)
            if self.isTraced { run.simulator.trace.echo = echo }
            return try run.run()
        }
        if let span = self.syncSpan {
            let run = try SyncSimulation(seed: seed, span: span)
            if self.isTraced { run.follow(echo) }
            let report = run.run()
            return (report.line, report.violations)
        }
        let run = try SimulationRun(seed: seed, self.settings)
        if self.isTraced { run.follow(echo) }
        let report = try run.run()
        return (report.line, report.violations)
    }
}
