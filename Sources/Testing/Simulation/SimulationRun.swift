import Catalog
import ChunkStore
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Node
import ObjectAccess
import OrderedStorage
import Primitives
import SimulatedRuntime
import Telemetry

/// The parameters of a `SimulationRun`.
package struct SimulationSettings: Sendable {
    /// How soon after the last transient fault every edge of a connected majority must have served
    /// every workload.
    package static let livenessBound: Duration = .seconds(30)
    /// How long the cluster may take to recover after the last fault.
    static let recoveryTimeout: Duration = .seconds(120)

    /// The number of nodes, or `nil` to let the seed choose.
    package var nodeCount: Int?
    /// The duration of the workloads and the faults, in virtual time.
    package var span: Duration = .seconds(30)
    /// The workloads from which the seed chooses. There must be at least one.
    package var workloads: [any SimulatedWorkload.Type] = [ObjectWorkload.self]
    /// Whether the seed's choice of `RarePath`s is forced while the faults last.
    package var forcesRarePaths = true
    /// The bug to switch on, in order to test the checks.
    package var bug: PlantedBug?

    package init() {}
}

/// The result of a `SimulationRun`. Node counters cover only the processes that run at the end.
package struct SimulationReport: Sendable {
    package let seed: UInt64
    /// The failed checks; empty if the run passed.
    package let violations: [String]
    package let plan: SimulationPlan
    /// The number of operations whose results were checked.
    package let checkedOperations: Int
    /// The time that `SimulationSettings.livenessBound` limits.
    package let recoveryTime: Duration
    package let stateComparisons: Int
    /// The number of statements that `AnswerChecker` compared with the disks.
    package let promises: Int
    /// The number of log truncations.
    package let truncationCount: UInt64
    /// The number of installed snapshots.
    package let snapshotCount: UInt64
    /// The group table's final version. It starts at 1, and grows with voter changes and slot
    /// moves.
    package let groupTableVersion: UInt64
    /// The number of corrupt frames that the stores found.
    package let badFrameCount: UInt64
    /// The number of reads and writes that suffered a `DiskError`.
    package let diskErrorCount: Int
    /// The number of times that a witness contradicted a replica's rows.
    package let disagreementCount: UInt64
    /// The number of times that fragments replaced a referenced chunk's copies.
    package let conversionCount: Int
    /// The rare paths that were forced at least once.
    package let rarePaths: [RarePath]
    package let time: Duration
    package let stepCount: Int
    package let traceHash: UInt64

    package var passed: Bool { self.violations.isEmpty }

    package var faultCount: Int {
        let plan = self.plan
        let single = [plan.powerCut, plan.failingDisk?.time, plan.lostDisk?.time]
        return plan.faults.events.count + plan.permanentFailures.count + single.count { $0 != nil }
            + plan.chunkDiskFaults.count
    }

    /// The report as one line.
    package var line: String {
        let milliseconds = self.time.wholeNanoseconds / 1_000_000
        let workloads = self.plan.workloads.map { $0.name }.joined(separator: ",")
        let permanent = self.plan.permanentFailures.map(\.fault.rawValue).joined(separator: ",")
        let rare = self.rarePaths.map { "\($0)" }.joined(separator: ",")
        let scenario = self.plan.scenario?.rawValue ?? "none"
        return "seed \(self.seed): \(self.passed ? "ok" : "FAILED")"
            + " operations=\(self.checkedOperations) faults=\(self.faultCount)"
            + " workloads=\(workloads)"
            + " nodes=\(self.plan.cluster.nodeCount) caches=\(self.plan.cacheCount)"
            + " disks=\(self.plan.cluster.chunkDisks.count)"
            + " permanent=\(permanent.isEmpty ? "none" : permanent)"
            + " recovery_ms=\(self.recoveryTime.wholeNanoseconds / 1_000_000)"
            + " comparisons=\(self.stateComparisons) promises=\(self.promises) scenario=\(scenario)"
            + " truncations=\(self.truncationCount) bad_frames=\(self.badFrameCount)"
            + " disk_errors=\(self.diskErrorCount) coded=\(self.conversionCount)"
            + " disagreements=\(self.disagreementCount)"
            + " snapshots=\(self.snapshotCount) table=\(self.groupTableVersion)"
            + " rare=\(rare.isEmpty ? "none" : rare)"
            + " virtual_ms=\(milliseconds) steps=\(self.stepCount)"
            + " trace=\(Hex.encode(withUnsafeBytes(of: self.traceHash.bigEndian) { Array($0) }))"
    }
}

/// One randomized run: clients work while faults are injected. Then a majority is healed, and
/// finally everything. The run checks that:
///
/// 1. Every answer agrees with its workload's model, including final reads through every edge.
/// 2. The majority serves within `SimulationSettings.livenessBound` (P4).
/// 3. Replicas that have applied the same entries have the same state, and reference counts
///    always match the manifests.
/// 4. Slot moves finish, and voters and replicas match the group table, and the stores
///    hold exactly the referenced chunks.
/// 5. No process exits unexpectedly, no job escapes the simulator, and no loop blocks.
/// 6. With erasure coding, P1 holds on the disks at every instant (`DurabilityChecker`).
/// 7. Whatever the cluster calls safe or lost is so on the disks (`AnswerChecker`).
/// 8. Every hash in a drive equals that of the bytes that it names (`HashChecker`).
/// 9. No witness contradicts a replica unless its scans skip rows, and then no file is lost.
package final class SimulationRun {
    package let simulator: Simulator
    package let cluster: SimulatedCluster
    private let driver: SimulationDriver
    /// The virtual time after which the run counts as hung.
    private let timeLimit: Duration
    private var replicas = ReplicaChecker()
    private var violations: [String] = []

    /// The interval at which replicas are checked during the run.
    private static let observationPeriod: Duration = .seconds(5)

    package init(seed: UInt64, _ settings: SimulationSettings = SimulationSettings()) throws {
        self.simulator = Simulator(seed: seed)
        let plan = SimulationPlan(settings, seed: seed)
        self.cluster = try SimulatedCluster(self.simulator, plan.cluster)
        self.timeLimit = settings.span + SimulationSettings.recoveryTimeout * 10
        self.driver = SimulationDriver(self.cluster, settings, plan)
    }

    /// Runs the simulation and its checks, and discards the simulator.
    ///
    /// - Throws: An error if a replica's state cannot be read. Failed checks are in the report.
    package func run() throws -> SimulationReport {
        try self.driver.hooks.whileInstalled { try self.runAndCheck() }
    }

    private func runAndCheck() throws -> SimulationReport {
        let durability =
            self.driver.plan.changesCoding ? DurabilityChecker.watching(self.cluster) : nil
        self.cluster.start()
        let driver = self.driver
        self.simulator.spawn(
            "scenario", on: self.cluster.clientMachine.environment.simulatedLoops[0]
        ) { await driver.run() }
        var outcome = self.simulator.run(for: Self.observationPeriod)
        while outcome.ending == .timeLimit, outcome.time < Instant(nanoseconds: 0) + self.timeLimit
        {
            self.violations += try self.replicas.observe(self.cluster)
            self.violations += try StoreChecker(cluster: self.cluster).miscounts()
            outcome = self.simulator.run(for: Self.observationPeriod)
        }
        self.violations += driver.answers.violations + outcome.violations
        if outcome.ending == .finished {
            self.violations += try self.replicas.settle(self.cluster)
        }
        let disagreementCount = self.sum { $0.meta?.dutyReports.comparison.disagreements.value }
        if disagreementCount > 0, driver.plan.skippingStore == nil {
            self.violations.append("a witness contradicted rows that are complete")
        }
        let found = driver.workloads.flatMap { workload in
            workload.violations.map { "\(type(of: workload).name): \($0)" }
        }
        let report = SimulationReport(
            seed: self.simulator.seed, violations: found + driver.violations + self.violations,
            plan: driver.plan,
            checkedOperations: driver.workloads.reduce(0) { $0 + $1.checkedOperations },
            recoveryTime: driver.recoveryTime,
            stateComparisons: self.replicas.comparisons, promises: driver.answers.promiseCount,
            truncationCount: self.sum { $0.meta?.counters.truncations.value },
            snapshotCount: self.sum { $0.meta?.counters.snapshots.installed.value },
            groupTableVersion: self.cluster.running.compactMap {
                self.cluster.node(on: $0)?.cluster.groupTable?.version
            }.max() ?? 0,
            badFrameCount: self.sum { $0.store?.counters.badFrames.value },
            diskErrorCount: self.simulator.nodes.flatMap(\.disks).reduce(0) { $0 + $1.errorCount },
            disagreementCount: disagreementCount,
            conversionCount: durability?.conversionCount ?? 0, rarePaths: driver.hooks.taken,
            time: self.simulator.now - Instant(nanoseconds: 0),
            stepCount: self.simulator.stepCount, traceHash: self.simulator.trace.hash)
        self.simulator.discard()
        return report
    }

    /// Returns the sum of a counter over the running nodes.
    private func sum(_ counter: (Node) -> UInt64?) -> UInt64 {
        self.cluster.running.reduce(0) { sum, machine in
            sum + (self.cluster.node(on: machine).flatMap(counter) ?? 0)
        }
    }
}
