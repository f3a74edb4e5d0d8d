import Catalog
import ChunkStore
import ClusterClient
import Consensus
import IORuntime
import Linearizability
import MetaNode
import Node
import ObjectAccess
import OrderedStorage
import Primitives
import SimulatedRuntime
import Telemetry

/// The parameters of a `SimulationRun`.
package struct SimulationSettings: Sendable {
    package var nodeCount = 5
    /// The duration of the workload and the faults, in virtual time.
    package var span: Duration = .seconds(60)
    package var clientCount = 6
    package var keyCount = 8
    /// How long the cluster may take to recover after the last fault.
    package var recoveryTimeout: Duration = .seconds(120)

    package init() {}
}

/// The result of a `SimulationRun`. Node counters cover only the processes that run at the end.
package struct SimulationReport: Sendable {
    package let seed: UInt64
    /// The failed checks; empty if the run passed.
    package let violations: [String]
    package let tally: OperationTally
    package let faultCount: Int
    package let stateComparisons: Int
    /// The number of log truncations.
    package let truncationCount: UInt64
    /// The number of installed snapshots.
    package let snapshotCount: UInt64
    /// The group table's final version. It starts at 1, and grows with voter changes and slot
    /// moves.
    package let groupTableVersion: UInt64
    /// The number of corrupt frames that the stores found.
    package let badFrameCount: UInt64
    package let time: Duration
    package let stepCount: Int
    package let traceHash: UInt64

    package var passed: Bool { self.violations.isEmpty }

    /// The report as one line.
    package var line: String {
        let milliseconds = self.time.wholeNanoseconds / 1_000_000
        let tally = self.tally
        return "seed \(self.seed): \(self.passed ? "ok" : "FAILED")"
            + " operations=\(tally.total) puts=\(tally.puts) uploads=\(tally.uploads)"
            + " gets=\(tally.gets) ranges=\(tally.ranges)"
            + " deletes=\(tally.deletes) versions=\(tally.versions)"
            + " refused=\(tally.refused) unknown=\(tally.unknown)"
            + " unavailable=\(tally.unavailable) unreadable=\(tally.unreadable)"
            + " faults=\(self.faultCount) comparisons=\(self.stateComparisons)"
            + " truncations=\(self.truncationCount) bad_frames=\(self.badFrameCount)"
            + " snapshots=\(self.snapshotCount) table=\(self.groupTableVersion)"
            + " virtual_ms=\(milliseconds) steps=\(self.stepCount)"
            + " trace=\(Hex.encode(withUnsafeBytes(of: self.traceHash.bigEndian) { Array($0) }))"
    }
}

/// One randomized run: clients work while faults are injected, and then everything is healed. The
/// run checks that:
///
/// 1. Each object's history is linearizable, including final reads through every edge. So no
///    acknowledged write is lost, and no stale data is served (P1, P2).
/// 2. Every read returns bytes of one stored body (P3).
/// 3. Replicas that have applied the same entries have the same state.
/// 4. Slot moves finish, and voters and replicas match the group table.
/// 5. No process exits unexpectedly, no job escapes the simulator, and no loop blocks.
package final class SimulationRun {
    package let simulator: Simulator
    package let cluster: SimulatedCluster
    private let driver: SimulationDriver
    private var replicas = ReplicaChecker()
    private var violations: [String] = []

    /// The interval at which replicas are compared during the run.
    private static let observationPeriod: Duration = .seconds(5)

    package init(seed: UInt64, _ settings: SimulationSettings = SimulationSettings()) throws {
        self.simulator = Simulator(seed: seed)
        var clusterSettings = SimulatedClusterSettings()
        let plan = SimulationPlan(settings, seed: seed)
        clusterSettings.nodeCount = plan.machineCount
        clusterSettings.hasSpareVoters = plan.changesVoters
        if plan.hasShortLogs {
            clusterSettings.log.entriesKeptForSlow = 32
            clusterSettings.log.snapshots.pieceBytes = 32 << 10
        }
        self.cluster = try SimulatedCluster(self.simulator, clusterSettings)
        self.driver = SimulationDriver(self.cluster, settings, plan)
    }

    /// The clients' operations on each object.
    package var history: ObjectHistory { self.driver.workload.history }

    /// Calls `line` with each line of the trace as it is written.
    package func follow(_ line: @escaping (String) -> Void) { self.simulator.trace.echo = line }

    /// Runs the simulation and its checks, and discards the simulator.
    ///
    /// - Throws: An error if a replica's state cannot be read. Failed checks are in the report.
    package func run() throws -> SimulationReport {
        self.cluster.start()
        let driver = self.driver
        self.simulator.spawn("scenario") { await driver.run() }
        var outcome = self.simulator.run(for: Self.observationPeriod)
        while outcome.ending == .timeLimit {
            self.violations += try self.replicas.observe(self.cluster)
            outcome = self.simulator.run(for: Self.observationPeriod)
        }
        if outcome.ending != .finished {
            self.violations.append("the run did not finish: \(outcome.ending)")
        } else {
            self.violations += try self.replicas.settle(self.cluster)
        }
        if outcome.blockingCallsOnLoops > 0 {
            self.violations.append("\(outcome.blockingCallsOnLoops) calls blocked a loop")
        }
        self.check()
        let report = SimulationReport(
            seed: self.simulator.seed, violations: driver.workload.violations + self.violations,
            tally: driver.workload.tally, faultCount: driver.plan.faults.events.count,
            stateComparisons: self.replicas.comparisons,
            truncationCount: self.sum { $0.meta?.counters.truncations.value },
            snapshotCount: self.sum { $0.meta?.counters.snapshots.installed.value },
            groupTableVersion: self.cluster.running.compactMap {
                self.cluster.node(on: $0)?.cluster.groupTable?.version
            }.max() ?? 0,
            badFrameCount: self.sum { $0.store?.counters.badFrames.value },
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

    private func check() {
        for (key, operations) in self.history.operations {
            switch LinearizabilityChecker.check(operations) {
            case .linearizable: break
            case .undecided: self.violations.append("\(key): the checker reached its step limit")
            case .notLinearizable:
                let part = LinearizabilityChecker.offendingPart(of: operations).map {
                    "\($0.call)-\($0.end) \($0.action): \($0.outcome)"
                }
                self.violations.append("\(key): not linearizable: \(part.joined(separator: "; "))")
            }
        }
    }
}
