import SimulatedRuntime

/// The start of empty `IdenticalNodes`, until all have reached their cluster.
///
/// Runs with the same seed are identical up to the fault, so a run without one enumerates the
/// steps; see `Interruption.distinctSteps`.
package enum FoundingScenario: String, CaseIterable, Sendable {
    case founding
    case foundingOfThree = "founding-of-three"
    /// The first of five members returns with empty volumes.
    case lostVolumes = "lost-volumes"
    /// It has kept its identity volume.
    case lostData = "lost-data"

    /// The time within which nodes without faults must serve.
    private static let startLimit: Duration = .seconds(15)
    private static let downtime: Duration = .seconds(1)
    /// Long enough for the requests in progress to time out.
    private static let partitionTime: Duration = .seconds(6)
    /// Long enough for that, and for a founding afterwards.
    private static let observationTime: Duration = .seconds(9)

    private var nodeCount: Int { self == .foundingOfThree ? 3 : 5 }
    package var interruptions: [Interruption] { Interruption.all(nodeCount: self.nodeCount) }

    /// Runs the scenario and its checks.
    ///
    /// - Parameters:
    ///   - point: An index into `interruptions` and a step, or `nil` to count the steps.
    ///   - echo: Receives each line of the trace.
    package func run(
        seed: UInt64, at point: (mode: Int, step: Int)?, echo: ((String) -> Void)? = nil
    ) -> StepReport {
        IdenticalNodes.run(count: self.nodeCount, seed: seed) { nodes -> StepReport in
            nodes.simulator.trace.echo = echo
            var report = StepReport(
                line: "\(self.rawValue) seed=\(seed)", violations: [], stepCounts: [])
            do {
                if let point {
                    let interruption = self.interruptions[point.mode]
                    report.line += " \(interruption.name) step=\(point.step)"
                    try self.play(on: nodes, interruption, at: point.step)
                } else {
                    let counts = try self.countSteps(on: nodes)
                    report.line += " steps=" + counts.map { String($0) }.joined(separator: ",")
                    report.stepCounts = counts
                }
            } catch { report.violations = ["\(error)"] }
            let verdict = report.violations.isEmpty ? "ok" : "FAILED"
            report.line += " \(verdict) trace=\(String(nodes.simulator.trace.hash, radix: 16))"
            return report
        }
    }

    private func begin(on nodes: IdenticalNodes) throws {
        if self == .lostVolumes || self == .lostData {
            try nodes.settle()
            try nodes.empty(nodes.machines[0], keepsIdentity: self == .lostData)
        }
        try nodes.start(nodes.machines)
    }

    /// Returns the number of steps for each of `interruptions`.
    private func countSteps(on nodes: IdenticalNodes) throws -> [Int] {
        try self.begin(on: nodes)
        let filters: [StepWatch.Filter] = self.interruptions.map { $0.distinctSteps(of: nodes) }
        var counts = [Int](repeating: 0, count: filters.count)
        let tally: StepWatch.Filter = { step, machine, receiver in
            for (mode, filter) in filters.enumerated() where filter(step, machine, receiver) {
                counts[mode] += 1
            }
            return true
        }
        let watch = nodes.simulator.watchSteps(of: nodes.machines, counting: tally)
        try nodes.pass(Self.startLimit) { nodes.haveJoined }
        watch.end()
        guard nodes.haveJoined else { throw FoundingViolation("the nodes did not join in time") }
        guard !counts.contains(0) else { throw FoundingViolation("a mode has no steps: \(counts)") }
        try nodes.settle()
        return counts
    }

    private func play(on nodes: IdenticalNodes, _ interruption: Interruption, at step: Int) throws {
        try self.begin(on: nodes)
        let filter = interruption.distinctSteps(of: nodes)
        guard try interruption.strike(nodes, at: step, counting: filter, within: Self.startLimit)
        else { throw FoundingViolation("step \(step) was not reached") }
        switch interruption.kind {
        case .killed, .powerCut, .emptied:
            try nodes.pass(Self.downtime)
            try nodes.settle()
        case .isolated:
            try nodes.pass(Self.partitionTime)
            try nodes.settle()
        case .orphaned:
            // A founder may wait for the victims in two rounds before it gets its identity.
            try nodes.pass(Self.partitionTime * 2)
            for machine in nodes.machines where !interruption.victims.contains(machine.index) {
                try nodes.empty(machine)
            }
            nodes.simulator.network.heal()
            try nodes.start(nodes.machines)
            // A cluster that has lost its majority makes no progress, so only safety is checked.
            try nodes.pass(Self.observationTime) { nodes.haveJoined }
        }
    }
}
