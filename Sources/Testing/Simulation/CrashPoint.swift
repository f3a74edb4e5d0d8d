import Primitives
import SimulatedRuntime

/// A crash to inject into a scenario: which machines, how, and at which step.
@Memberwise package struct CrashPoint: Sendable, Equatable {
    /// Which machines crash, and how.
    package enum Mode: Sendable, Equatable {
        case killed(machine: Int)
        case powerCut(machine: Int)
        /// All machines lose power at the same instant.
        case allPowerCut
    }

    @Label("_") package let mode: Mode
    /// The first step that the crashing machines don't take, counted from 1.
    package let step: Int

    func victims(in cluster: SimulatedCluster) -> [SimulatedNode] {
        switch self.mode {
        case .killed(let machine), .powerCut(let machine): [cluster.machines[machine]]
        case .allPowerCut: cluster.machines
        }
    }

    var crash: StepWatch.Crash {
        switch self.mode {
        case .killed: StepWatch.Crash(beforeStep: self.step, .killed)
        case .powerCut, .allPowerCut: StepWatch.Crash(beforeStep: self.step, .powerCut)
        }
    }
}

extension CrashPoint.Mode {
    /// Returns all modes for a cluster of the given size.
    package static func all(nodeCount: Int) -> [Self] {
        (0..<nodeCount).flatMap { [.killed(machine: $0), .powerCut(machine: $0)] }
            + [.allPowerCut]
    }

    /// The name in options and reports: `n1-killed`, `n1-power-cut`, `all-power-cut`.
    package var name: String {
        switch self {
        case .killed(let machine): "n\(machine + 1)-killed"
        case .powerCut(let machine): "n\(machine + 1)-power-cut"
        case .allPowerCut: "all-power-cut"
        }
    }
}
