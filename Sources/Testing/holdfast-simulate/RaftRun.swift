import Primitives
import RaftSimulation
import SimulatedRuntime

/// One seed of `--raft`: many short runs of a `SimulatedGroup`. They have far more elections than a
/// whole cluster's run, and Raft's safety properties are checked after every step.
enum RaftRun {
    private static let groupCount = 50
    private static let stepsPerNode = 1000

    static func report(of seed: UInt64, bug: PlantedBug?) -> (line: String, violations: [String]) {
        var generator = SeededGenerator(seed: seed)
        var coverage = SimulatedGroup.Coverage.zero
        var violations: [String] = []
        SimulatedHooks(seed: seed, bug: bug).whileInstalled {
            for number in 0..<Self.groupCount where violations.isEmpty {
                let nodeCount = number % 4 == 3 ? 5 : 3
                var group = SimulatedGroup(seed: generator.next(), nodes: nodeCount)
                do {
                    for _ in 0..<Self.stepsPerNode * nodeCount { try group.step() }
                    try group.heal()
                } catch { violations.append("group \(number): \(error)") }
                coverage = coverage + group.coverage
            }
        }
        let line =
            "seed \(seed): \(violations.isEmpty ? "ok" : "FAILED") leaders=\(coverage.leaders)"
            + " commits=\(coverage.commits) crashes=\(coverage.crashes)"
        return (line, violations)
    }
}
