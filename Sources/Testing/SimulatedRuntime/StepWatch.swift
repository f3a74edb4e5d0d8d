import Primitives

/// An action of a machine whose effect can outlive a crash, on its disk or on another machine.
package enum MachineStep: Int, Sendable, CaseIterable, CustomStringConvertible {
    /// A sync of a file, directory or store.
    case sync
    /// The creation, renaming or removal of a directory entry.
    case name
    /// A hole punch, truncation or preallocation.
    case extent
    /// A write batch to a store, such as log entries or applied commands.
    case batch
    case messageSent
    case messageArrived

    package var description: String {
        switch self {
        case .sync: "sync"
        case .name: "name"
        case .extent: "extent"
        case .batch: "batch"
        case .messageSent: "send"
        case .messageArrived: "receive"
        }
    }
}

/// Counts the steps of some machines, and optionally crashes them just before a chosen step.
///
/// Two crashes with no step between them are equivalent, so one run per step covers every distinct
/// crash point. Plain file writes are not steps: a crash before one is equivalent to a crash after
/// the previous step.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class StepWatch: @unchecked Sendable {
    /// Returns whether a step counts. It gets the indexes of the machine and, for a message that is
    /// sent, of the receiver.
    package typealias Filter = (_ step: MachineStep, _ machine: Int, _ receiver: Int?) -> Bool

    /// A crash to inject.
    package struct Crash: Sendable, Equatable {
        /// The first step that is not taken, counted from 1.
        package let step: Int
        package let kind: CrashKind

        package init(beforeStep step: Int, _ kind: CrashKind) {
            invariant(step > 0, "steps are counted from 1")
            self.step = step
            self.kind = kind
        }
    }

    /// The number of steps since the watch began.
    package private(set) var count = 0
    /// The step counts in the order of the watched machines.
    package private(set) var countsByMachine: [Int]
    /// The step counts in the order of `MachineStep.allCases`.
    package private(set) var countsByKind = [Int](repeating: 0, count: MachineStep.allCases.count)

    /// The step that the crash prevented, or `nil` before the crash.
    package private(set) var interrupted: (step: MachineStep, machine: String)?

    private let machines: [SimulatedNode]
    private let crash: Crash?
    private let filter: Filter?
    private var isOver = false

    init(_ machines: [SimulatedNode], _ crash: Crash?, _ filter: Filter?) {
        self.machines = machines
        self.crash = crash
        self.filter = filter
        self.countsByMachine = [Int](repeating: 0, count: machines.count)
    }

    /// Stops counting and cancels the crash.
    package func end() { self.isOver = true }

    /// Counts a step of `machine`. If it is the chosen one, all watched machines crash first.
    func willTake(_ step: MachineStep, of machine: SimulatedNode, to receiver: Int?) {
        guard !self.isOver, let position = self.machines.firstIndex(where: { $0 === machine })
        else { return }
        if let filter = self.filter, !filter(step, machine.index, receiver) { return }
        self.count += 1
        self.countsByMachine[position] += 1
        self.countsByKind[step.rawValue] += 1
        guard let crash, self.count == crash.step else { return }
        self.isOver = true
        self.interrupted = (step, machine.name)
        for machine in self.machines { machine.crash(by: crash.kind) }
    }
}

extension SimulatedNode {
    /// Reports an imminent step, and returns whether the process is still alive to take it.
    func survives(_ step: MachineStep, to receiver: Int? = nil) -> Bool {
        if self.isRunning { self.simulator.stepWatch?.willTake(step, of: self, to: receiver) }
        return self.isRunning
    }
}
