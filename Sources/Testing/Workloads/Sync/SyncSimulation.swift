import Catalog
import IORuntime
import MetaNode
import Primitives
import SimulatedRuntime
import Simulation
import Telemetry

/// The result of a `SyncSimulation`.
package struct SyncRunReport: Sendable {
    /// The failed checks; empty if the run passed.
    package let violations: [String]
    package let editCount: Int
    /// A summary that begins with the seed and ends with the hash of the trace.
    package let line: String
}

/// One run of the `SyncWorkload` alone, on a small cluster, in which the devices suffer faults too.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SyncSimulation: @unchecked Sendable {
    package let simulator: Simulator
    private let cluster: SimulatedCluster
    private let workload: SyncWorkload
    private let span: Duration

    private var scenario: SyncScenario { self.workload.scenario }
    private var model: EditModel { self.workload.model }
    private var devices: [SimulatedDevice] { self.workload.devices }

    /// Prepares a run in which users edit for `span` of virtual time.
    ///
    /// - Parameter story: Receives what users do and which faults occur; see `SyncScript.echo`.
    package init(
        seed: UInt64, span: Duration = SimulationSettings().span,
        _ reduction: SyncReduction = SyncReduction(), story: ((String) -> Void)? = nil
    ) throws {
        var random = SeededGenerator(seed: StableHash.mix(seed))
        let scenario = SyncScenario(span: span, reduction, &random)
        self.span = min(span, reduction.untilSeconds.map { .seconds($0) } ?? span)
        self.simulator = Simulator(seed: seed)
        // A node exits when its disk is full.
        self.simulator.allowsTermination = true
        var settings = SimulatedClusterSettings()
        settings.nodeCount = scenario.nodeCount
        settings.buckets = SyncWorkload.buckets.compactMap { BucketName($0) }
        settings.logLevel = .error
        self.cluster = try SimulatedCluster(self.simulator, settings)
        let script = SyncScript(
            seed: StableHash.mix(seed), keeping: reduction.steps, in: self.simulator)
        script.echo = story
        self.workload = SyncWorkload(self.cluster, scenario, script)
    }

    /// Runs the simulation and its checks, and discards the simulator.
    package func run() -> SyncRunReport {
        self.cluster.start()
        self.simulator.spawn(
            "scenario", on: self.cluster.clientMachine.environment.simulatedLoops[0]
        ) {
            do { try await self.drive() } catch {
                self.model.fail(.run, "the run was aborted: \(error)")
            }
        }
        let seconds = Int(self.span.wholeNanoseconds / 1_000_000_000)
        let outcome = self.simulator.run(
            for: self.span + SyncWorkload.recoveryTimeout * 3, steps: 5_000_000 + seconds * 100_000)
        for violation in outcome.violations { self.model.fail(.run, violation) }
        for exit in self.simulator.nodes.flatMap(\.terminations)
        where exit.status != MetaSettings.diskFullStatus {
            self.model.fail(.run, "a process exited with status \(exit.status): \(exit.reason)")
        }
        let report = SyncRunReport(
            violations: self.model.violations, editCount: self.model.editCount,
            line: "seed \(self.simulator.seed): \(self.model.violations.isEmpty ? "ok" : "FAILED")"
                + " devices=\(self.devices.count) nodes=\(self.scenario.nodeCount)"
                + " edits=\(self.model.editCount)"
                + " conflicts=\(self.devices.reduce(0) { $0 + $1.conflictCount })"
                + " faults=\(self.scenario.faults.events.count)"
                + " virtual_ms=\(outcome.time.nanoseconds / 1_000_000) steps=\(outcome.stepCount)"
                + " trace=\(String(outcome.traceHash, radix: 16))")
        self.simulator.discard()
        return report
    }

    private func drive() async throws {
        let machines = self.cluster.machines
        guard await self.cluster.awaitJoin(machines, within: SyncWorkload.recoveryTimeout) else {
            return self.model.fail(.run, "the cluster did not start")
        }
        try await self.workload.setUp()
        let injector = FaultInjector(
            self.simulator, self.devices.map(\.machine) + self.cluster.machines
        ) { machine in
            if let device = self.devices.first(where: { $0.machine === machine }) {
                device.start()
            } else {
                self.cluster.start(machine)
            }
        }
        injector.prepare(self.scenario.rates)
        let (end, faults) = (self.simulator.now + self.span, self.plannedFaults())
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.workload.run(until: end) }
            group.addTask { try await injector.run(faults) }
            try await group.waitForAll()
        }
        self.simulator.network.conditions = .local
        for machine in self.cluster.machines { machine.correctWallClock() }
        try await self.workload.verify(through: machines)
        let findings = try await HashChecker.violations(
            in: self.cluster.settings.buckets, of: self.cluster, through: machines)
        for finding in findings { self.model.fail(.run, finding) }
    }

    /// Returns the faults that aren't left out, each of which is a step.
    private func plannedFaults() -> FaultPlan {
        let script = self.model.script
        let events = self.scenario.faults.ending(by: self.span).events.enumerated()
            .filter { script.step("fault-\($0.offset)") != nil }.map(\.element)
        if !events.isEmpty {
            let names = (self.devices.map(\.machine) + self.cluster.machines).map(\.name)
            script.tell("faults", "machines count from 0: \(names.joined(separator: ", "))")
        }
        for event in events {
            let (start, length) = (SyncScript.text(event.start), SyncScript.text(event.length))
            script.tell("faults", "in \(start), for \(length): \(event.fault)")
        }
        return FaultPlan(events)
    }
}
