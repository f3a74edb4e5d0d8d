import Primitives
import SimulatedRuntime

/// Three or five `IdenticalNodes` under random faults that overlap. They found a cluster, replace
/// emptied volumes, and finally must wait when all volumes but one are emptied.
package struct FoundingRun {
    private static let faultsPerPhase = 6
    /// The largest number of its victims' steps before a fault.
    private static let maxSteps = 200
    private static let maxPause: Duration = .seconds(3)
    /// Longer than a founding takes.
    private static let observationTime: Duration = .seconds(15)

    private let nodes: IdenticalNodes
    private var generator: SeededGenerator
    private var faultCount = 0

    private init(_ nodes: IdenticalNodes) {
        self.nodes = nodes
        self.generator = SeededGenerator(seed: nodes.simulator.generator.next())
    }

    /// Runs a seed. Returns a summary, and the failed checks.
    ///
    /// - Parameter echo: Receives each line of the trace.
    package static func report(of seed: UInt64, echo: ((String) -> Void)? = nil)
        -> (line: String, violations: [String])
    {
        let count = seed.isMultiple(of: 3) ? 3 : 5
        return IdenticalNodes.run(count: count, seed: seed) { nodes in
            nodes.simulator.trace.echo = echo
            var run = FoundingRun(nodes)
            var violations: [String] = []
            do { try run.play() } catch { violations = ["\(error)"] }
            var line = "seed \(seed): \(violations.isEmpty ? "ok" : "FAILED")"
            line += " faults=\(run.faultCount) nodes=\(count)"
            line += " virtual_ms=\(nodes.simulator.now.nanoseconds / 1_000_000)"
            line += " trace=\(String(nodes.simulator.trace.hash, radix: 16))"
            return (line: line, violations: violations)
        }
    }

    private mutating func play() throws {
        let nodes = self.nodes
        for machine in self.shuffledMachines() {
            try self.pause()
            try nodes.start([machine])
        }
        for hasFormed in [false, true] {
            let minority = Array(self.shuffledMachines().prefix(nodes.machines.count / 2))
            for machine in minority where hasFormed {
                try nodes.empty(machine, keepsIdentity: self.generator.chance(0.5))
            }
            try nodes.start(minority)
            try self.injectFaults(emptying: minority.map { $0.index })
            try nodes.settle()
        }
        try self.emptyAllButOne()
    }

    /// - Parameter emptying: The indexes of the machines that may lose their volumes.
    private mutating func injectFaults(emptying: [Int]) throws {
        let nodes = self.nodes
        let choices = Interruption.all(nodeCount: nodes.machines.count).filter {
            $0.kind == .emptied ? emptying.contains($0.victims.lowerBound) : $0.kind != .orphaned
        }
        for _ in 0..<Self.faultsPerPhase {
            let interruption = choices[self.generator.below(choices.count)]
            let step = 1 + self.generator.below(Self.maxSteps)
            if try interruption.strike(nodes, at: step, within: Self.maxPause) {
                self.faultCount += 1
            }
            try self.pause()
            if self.generator.chance(0.7) { try nodes.start(nodes.machines) }
            if self.generator.chance(0.7) { nodes.simulator.network.heal() }
        }
    }

    /// The last member is silent at first, and then answers without a quorum.
    private mutating func emptyAllButOne() throws {
        let nodes = self.nodes
        let machines = self.shuffledMachines()
        if self.generator.chance(0.5) { machines[0].crash() } else { nodes.isolate([machines[0]]) }
        for machine in machines.dropFirst() { try nodes.empty(machine) }
        try nodes.start(machines.dropFirst())
        try nodes.pass(Self.observationTime)
        nodes.simulator.network.heal()
        try nodes.start(machines)
        try nodes.pass(Self.observationTime)
        let members: [UInt32] = try nodes.nodeIDs().compactMap { $0 }
        guard members.count == 1 else { throw FoundingViolation("a node joined without a quorum") }
        for machine in machines {
            guard try nodes.probe("/readyz", of: machine) != nil else {
                throw FoundingViolation("\(machine.name) is ready without a quorum")
            }
        }
    }

    private mutating func shuffledMachines() -> [SimulatedNode] {
        let machines = self.nodes.machines
        return machines.shuffled(using: &self.generator)
    }

    private mutating func pause() throws {
        guard self.generator.chance(0.5) else { return }
        let span = self.generator.duration(in: .zero...Self.maxPause)
        try self.nodes.pass(span)
    }
}
