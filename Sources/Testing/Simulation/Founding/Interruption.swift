import SimulatedRuntime

/// A fault that hits some of the `IdenticalNodes` at one of their steps.
package struct Interruption: Sendable {
    enum Kind: String, CaseIterable {
        case killed
        case powerCut = "power-cut"
        case isolated
        case emptied
        /// The victims are cut off while the other nodes go on. Then those are emptied.
        case orphaned
    }

    /// The name in options and reports, such as `n1-emptied`.
    package let name: String
    let kind: Kind
    /// The indexes of the machines.
    let victims: Range<Int>

    private init(_ subject: String, _ kind: Kind, _ victims: Range<Int>) {
        self.name = "\(subject)-\(kind.rawValue)"
        self.kind = kind
        self.victims = victims
    }

    static func all(nodeCount count: Int) -> [Interruption] {
        var all: [Interruption] = []
        for index in 0..<count {
            for kind in Kind.allCases where kind != .orphaned {
                all.append(Interruption("n\(index + 1)", kind, index..<index + 1))
            }
        }
        let minority = (count / 2 + 1)..<count
        if minority.count > 1 { all.append(Interruption("minority", .isolated, minority)) }
        all.append(Interruption("minority", .orphaned, minority))
        all.append(Interruption("all", .powerCut, 0..<count))
        return all
    }

    /// Selects the steps of a founding that make a difference to this fault.
    func distinctSteps(of nodes: IdenticalNodes) -> StepWatch.Filter {
        return { (step: MachineStep, machine: Int, receiver: Int?) -> Bool in
            guard self.victims.contains(machine) else { return false }
            // Just before a sync, a power cut can leave any state since the previous one.
            if self.kind == .powerCut { return step == .sync }
            switch step {
            // A kill keeps unsynced data, and a received message matters only by a later step.
            case .sync, .messageArrived: return false
            // A partition doesn't interrupt the disk, and emptying discards it.
            case .name, .extent: return self.kind == .killed
            // The first votes and log entries, which stand for the messages between members.
            case .batch: return true
            case .messageSent:
                guard let receiver, receiver != machine else { return false }
                return nodes.waiting.contains(machine) || nodes.waiting.contains(receiver)
            }
        }
    }

    /// Runs until the victims' chosen step, counted from 1, and injects the fault. A crash comes
    /// just before the step, and a partition just after it.
    ///
    /// - Returns: `false` if the limit has passed first.
    func strike(
        _ nodes: IdenticalNodes, at step: Int, counting filter: StepWatch.Filter? = nil,
        within limit: Duration
    ) throws -> Bool {
        let victims = Array(nodes.machines[self.victims])
        let crash: StepWatch.Crash?
        switch self.kind {
        case .killed, .emptied: crash = StepWatch.Crash(beforeStep: step, .killed)
        case .powerCut: crash = StepWatch.Crash(beforeStep: step, .powerCut)
        case .isolated, .orphaned: crash = nil
        }
        let watch = nodes.simulator.watchSteps(of: victims, until: crash, counting: filter)
        try nodes.pass(limit) { watch.count >= step }
        watch.end()
        guard watch.count >= step else { return false }
        if crash == nil { nodes.isolate(victims) }
        for victim in victims where self.kind == .emptied { try nodes.empty(victim) }
        return true
    }
}
