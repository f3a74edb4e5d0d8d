import IORuntime
import Primitives

/// Injects the faults of a `FaultPlan`, and heals all machines afterwards.
///
/// It must be used only on the simulator's own loop.
package struct FaultInjector: Sendable {
    private let simulator: Simulator
    private let nodes: [SimulatedNode]
    private let started: @Sendable (SimulatedNode) -> Void
    /// The disks' original capacities.
    private let capacities: [UInt64]

    /// - Parameter started: Called after a machine restarts, to launch what runs in its new
    ///   process.
    package init(
        _ simulator: Simulator, _ nodes: [SimulatedNode],
        started: @escaping @Sendable (SimulatedNode) -> Void
    ) {
        self.simulator = simulator
        self.nodes = nodes
        self.started = started
        self.capacities = nodes.map(\.disk.capacityBytes)
    }

    /// Applies the baseline network and disk conditions.
    package func prepare(_ rates: FaultRates) {
        self.simulator.network.conditions = rates.link
        for node in self.nodes { node.disk.conditions = rates.disk }
    }

    /// Injects and heals each fault at its scheduled time, then heals whatever is left.
    ///
    /// - Throws: `CancellationError` if the task is cancelled.
    package func run(_ plan: FaultPlan) async throws {
        let begin = self.simulator.now
        for step in Self.steps(of: plan) {
            let due = begin + step.time
            if due > self.simulator.now {
                try await self.simulator.loop.sleep(for: due - self.simulator.now)
            }
            if step.isStart { self.inject(step.event) } else { self.heal(step.event.fault) }
        }
        self.healAll()
    }

    private struct Step {
        let time: Duration
        let isStart: Bool
        let event: FaultPlan.Event
    }

    private static func steps(of plan: FaultPlan) -> [Step] {
        let steps = plan.events.flatMap { event in
            [
                Step(time: event.start, isStart: true, event: event),
                Step(time: event.end, isStart: false, event: event),
            ]
        }
        return steps.sorted { $0.time < $1.time }
    }

    private func inject(_ event: FaultPlan.Event) {
        let network = self.simulator.network
        switch event.fault {
        case .crash(let node): self.nodes[node].crash()
        case .powerCut(let node): self.nodes[node].powerCut()
        case .crashDuringIO(let node, let crashKind, let count):
            self.nodes[node].die(crashKind, afterDiskOperations: count)
        case .pause(let node): self.nodes[node].pause()
        case .partition(let first, let second, let direction):
            network.partition(self.machines(first), from: self.machines(second), direction)
        case .clog(let from, let to):
            network.clog(from: self.nodes[from], to: self.nodes[to], for: event.length)
        case .resetConnections(let a, let b):
            network.resetConnections(between: self.nodes[a], and: self.nodes[b])
        case .slowDisk(let node, let factor):
            self.nodes[node].disk.conditions.slowdown = factor
        case .fullDisk(let node, let freeBytes):
            let disk = self.nodes[node].disk
            disk.capacityBytes = disk.usedBytes + freeBytes
            self.simulator.note(self.nodes[node].name, "\(freeBytes) bytes of disk space left")
        case .failedSync(let node): self.nodes[node].disk.failingSync = 0
        case .wallClockJump(let node, let span): self.nodes[node].jumpWallClock(by: span)
        case .clockDrift(let node, let drift):
            self.nodes[node].setClockDrift(partsPerMillion: drift)
        case .packetLoss(let node, let probability):
            network.setLoss(probability, at: self.nodes[node])
        case .diskErrors(let node, let error, let probability):
            self.supervise(self.nodes[node])
            self.nodes[node].disk.conditions[error] = probability
        }
    }

    /// Restarts a process a second after a disk error made it exit, as a service manager would.
    /// This outlasts the fault, because the process may come upon the damage much later.
    private func supervise(_ node: SimulatedNode) {
        node.onExitAfterDiskError = {
            let (process, loop) = (node.environment, self.simulator.loop)
            loop.spawn {
                do { try await loop.sleep(for: .seconds(1)) } catch { return }
                guard node.environment === process, node.hasPower else { return }
                node.restart()
                self.started(node)
            }
        }
    }

    private func heal(_ fault: Fault) {
        switch fault {
        case .crash(let node), .powerCut(let node), .failedSync(let node), .pause(let node),
            .crashDuringIO(let node, _, _):
            self.revive(self.nodes[node])
        case .partition(let first, let second, _):
            self.simulator.network.heal(self.machines(first), self.machines(second))
        case .slowDisk(let node, _): self.nodes[node].disk.conditions.slowdown = 1
        case .fullDisk(let node, _):
            self.restoreCapacity(node)
            self.revive(self.nodes[node])
        case .clockDrift(let node, _): self.nodes[node].setClockDrift(partsPerMillion: 0)
        case .packetLoss(let node, _): self.simulator.network.setLoss(0, at: self.nodes[node])
        case .diskErrors(let node, let error, _): self.nodes[node].disk.conditions[error] = 0
        case .clog, .resetConnections, .wallClockJump: break
        }
    }

    /// Disarms a machine's pending faults, and resumes or restarts it.
    private func revive(_ node: SimulatedNode) {
        node.disk.crashPoint = nil
        node.disk.failingSync = nil
        node.resume()
        if !node.isRunning {
            node.restart()
            self.started(node)
        }
    }

    private func restoreCapacity(_ node: Int) {
        self.nodes[node].disk.capacityBytes = self.capacities[node]
    }

    private func healAll() {
        self.simulator.network.heal()
        for (position, node) in self.nodes.enumerated() {
            self.restoreCapacity(position)
            node.disk.conditions.slowdown = 1
            self.revive(node)
        }
        self.simulator.note("faults", "all healed")
    }

    private func machines(_ positions: [Int]) -> [SimulatedNode] {
        positions.map { self.nodes[$0] }
    }
}
