import IORuntime
import Settings
import Simulation
import Workloads

/// Reduces a failing seed of `--sync` to a few steps, and prints them as a story.
///
/// It switches off whole features, shortens the run, and then leaves out steps, for as long as the
/// run still has the kind of violation that came first. Each run is a worker process, because it
/// may trap.
struct SeedShrinker {
    private static let maxRuns = 150
    private static let (stepPrefix, violationPrefix) = ("step ", "  violation: ")

    private let seedArguments: [String]
    private let spanSeconds: Int
    private let workers: WorkerProcesses
    /// The smallest run that has failed so far.
    private var best: SyncReduction
    private var output: [String] = []
    /// What a violation must contain to count.
    private var kept: String?
    private var runCount = 0

    init(_ options: ParsedOptions, _ workers: WorkerProcesses) throws(UsageError) {
        try options.forbid(
            ["seeds", "seconds", "trace", "nodes", "workload", "bug", "fault", "raft"],
            with: "shrink")
        let minutes = try options.number("minutes", in: 1...10_000)
        self.seedArguments =
            ["--sync", "--seed", String(try options.seeds(defaultCount: 1)[0])]
            + (minutes.map { ["--minutes", String($0)] } ?? [])
        self.spanSeconds =
            minutes.map { Int($0) * 60 } ?? Int(SimulationSettings().span.components.seconds)
        self.workers = workers
        self.kept = options.value("keep")
        self.best = try SyncReduction(options)
    }

    /// Returns whether the seed passes, so that there is nothing to shrink.
    mutating func run() async -> Bool {
        let first = await self.workers.run(self.arguments(self.best))
        if self.kept == nil, let violation = Self.violations(first).first {
            let kind = violation.dropFirst(Self.violationPrefix.count).prefix { $0 != ":" }
            self.kept = Self.violationPrefix + kind
        }
        guard self.fails(first) else {
            let rest = Self.lines(first).drop { !$0.hasPrefix("seed ") }
            Terminal.write((rest + ["nothing to shrink\n"]).joined(separator: "\n"), to: .output)
            return first.passed
        }
        self.output = Self.lines(first)
        let stepCount = self.steps.count
        var reducer = Reducer(maxRuns: Self.maxRuns)
        await self.dropFeatures(&reducer)
        for seconds in [16, 8, 4, 2].map({ self.spanSeconds / $0 }) {
            guard seconds < self.best.untilSeconds ?? .max else { break }
            if await self.keepIfFailing({ $0.untilSeconds = seconds }) { break }
        }
        _ = await reducer.reduce(self.steps) { steps in
            await self.keepIfFailing { $0.steps = steps }
        }
        // Fewer steps may need fewer features.
        await self.dropFeatures(&reducer)
        let story = self.output.filter { !$0.hasPrefix(Self.stepPrefix) }
        Terminal.write(
            "shrunk from \(stepCount) steps to \(self.steps.count) in \(self.runCount) runs\n"
                + story.joined(separator: "\n") + "\n", to: .output)
        return false
    }

    private var steps: [String] {
        self.output.filter { $0.hasPrefix(Self.stepPrefix) }
            .map { String($0.dropFirst(Self.stepPrefix.count)) }
    }

    private mutating func dropFeatures(_ reducer: inout Reducer) async {
        let all = SyncReduction.Feature.allCases
        let present = all.filter { !self.best.without.contains($0) }
        _ = await reducer.reduce(present) { kept in
            await self.keepIfFailing { $0.without = all.filter { !kept.contains($0) } }
        }
    }

    /// Runs a change of the best reduction, and keeps it if it fails in the same way.
    private mutating func keepIfFailing(_ change: (inout SyncReduction) -> Void) async -> Bool {
        var candidate = self.best
        change(&candidate)
        self.runCount += 1
        let result = await self.workers.run(self.arguments(candidate))
        guard self.fails(result) else { return false }
        self.best = candidate
        self.output = Self.lines(result)
        if result.abnormalExit != nil {
            self.output.append("  repeat: \(self.arguments(candidate).joined(separator: " "))")
        }
        return true
    }

    private func arguments(_ reduction: SyncReduction) -> [String] {
        self.seedArguments + ["--story"] + reduction.arguments
    }

    /// Returns a worker's output, in which a trap is a violation too.
    private static func lines(_ result: WorkerProcesses.WorkerResult) -> [String] {
        result.output
            + (result.abnormalExit.map { ["\(Self.violationPrefix)the process \($0)"] } ?? [])
    }

    private static func violations(_ result: WorkerProcesses.WorkerResult) -> [String] {
        Self.lines(result).filter { $0.hasPrefix(Self.violationPrefix) }
    }

    private func fails(_ result: WorkerProcesses.WorkerResult) -> Bool {
        guard let kept else { return false }
        return Self.violations(result).contains { $0.contains(kept) }
    }
}

extension SyncReduction {
    init(_ options: ParsedOptions) throws(UsageError) {
        self.init()
        for name in options.value("without")?.split(separator: ",") ?? [] {
            guard let feature = Feature(rawValue: String(name)) else {
                throw UsageError(reason: "--without: unknown feature '\(name)'")
            }
            self.without.append(feature)
        }
        self.steps = options.value("steps")?.split(separator: ",").map(String.init)
        self.untilSeconds = try options.number("until", in: 0...1_000_000).map { Int($0) }
    }

    /// The options that `init` reads.
    fileprivate var arguments: [String] {
        var arguments: [String] = []
        if !self.without.isEmpty {
            arguments += ["--without", self.without.map(\.rawValue).joined(separator: ",")]
        }
        if let untilSeconds { arguments += ["--until", String(untilSeconds)] }
        if let steps {
            arguments += ["--steps", steps.isEmpty ? "none" : steps.joined(separator: ",")]
        }
        return arguments
    }
}
