import MetaNode
import ObjectAccess
import Primitives
import SimulatedRuntime
import StoreNode

/// The result of a `CrashRun`.
package struct CrashReport: Sendable {
    package let scenario: CrashScenario
    package let seed: UInt64
    /// The crash point, or `nil` for a baseline run.
    package let point: CrashPoint?
    /// The failed checks; empty if the run passed.
    package let violations: [String]
    /// The step that the crash prevented, or `nil` if the scenario ended before it.
    package let interrupted: MachineStep?
    /// The number of steps that each watched machine took.
    package let stepsByMachine: [Int]
    /// The step counts of all watched machines, in the order of `MachineStep.allCases`.
    package let stepsByKind: [Int]
    package let traceHash: UInt64

    package var passed: Bool { self.violations.isEmpty }

    /// Returns the number of crash points that a baseline run offers in a mode.
    package func stepCount(of mode: CrashPoint.Mode) -> Int {
        switch mode {
        case .killed(let machine), .powerCut(let machine): self.stepsByMachine[machine]
        case .allPowerCut: self.stepsByMachine.reduce(0, +)
        }
    }

    /// The report as one line.
    package var line: String {
        var words = ["\(self.scenario.rawValue) seed=\(self.seed)"]
        if let point {
            words.append("\(point.mode.name) step=\(point.step)")
            words.append("before=\(self.interrupted.map { "\($0)" } ?? "none")")
        } else {
            words.append("steps=\(self.stepsByMachine.map(String.init).joined(separator: ","))")
            words += zip(MachineStep.allCases, self.stepsByKind).map { "\($0)=\($1)" }
        }
        let hash = withUnsafeBytes(of: self.traceHash.bigEndian) { Hex.encode(Array($0)) }
        return words.joined(separator: " ") + " \(self.passed ? "ok" : "FAILED") trace=\(hash)"
    }
}

/// One run of a scenario on five nodes, with at most one crash.
///
/// Runs with the same seed are identical up to the crash, so a baseline run without one enumerates
/// the crash points. After the crash, the machines restart and the run checks that:
///
/// 1. Every edge returns the acknowledged content of every object. A write of unknown outcome may
///    or may not be visible, but all edges agree.
/// 2. Every referenced chunk is on all of its recorded holders, and no other chunk remains.
/// 3. Replicas that have applied the same entries have the same state.
/// 4. No snapshot or replaced state remains on any disk.
/// 5. No process exits, no job escapes the simulator, no loop blocks, and nothing times out.
package final class CrashRun {
    package let simulator: Simulator
    private let cluster: SimulatedCluster
    private let driver: CrashDriver
    private let scenario: CrashScenario
    private let point: CrashPoint?

    package static let nodeCount = 5
    /// The limit in virtual time. A scenario takes a few seconds.
    private static let limit: Duration = .seconds(600)

    package init(_ scenario: CrashScenario, seed: UInt64, _ point: CrashPoint?) throws {
        self.simulator = Simulator(seed: seed)
        var settings = SimulatedClusterSettings()
        settings.nodeCount = Self.nodeCount
        settings.access.chunkBytes = scenario.chunkBytes
        // Collect deleted, orphaned and abandoned data within seconds.
        settings.access.uploadLifetime = .seconds(4)
        settings.maintenance.orphanGrace = .seconds(6)
        settings.sweep.uploadTimeout = .seconds(6)
        settings.sweep.grace = .seconds(1)
        settings.sweep.period = .milliseconds(250)
        settings.maintenance.pullPeriod = .milliseconds(250)
        settings.maintenance.scanPeriod = .seconds(1)
        if scenario == .convert {
            (settings.placement.grace, settings.placement.repairPause) = (.zero, .milliseconds(100))
        }
        if scenario == .snapshot {
            settings.log.flushBytes = 8 << 10
            settings.log.entriesKeptForSlow = 8
            settings.log.snapshots.pieceBytes = 8 << 10
            settings.log.snapshots.lifetime = .seconds(2)
            settings.log.snapshots.pause = .milliseconds(200)
        }
        self.cluster = try SimulatedCluster(self.simulator, settings)
        self.driver = CrashDriver(self.cluster, scenario, point)
        self.scenario = scenario
        self.point = point
    }

    /// Runs the scenario and its checks, and discards the simulator.
    ///
    /// - Throws: An error if a replica's state cannot be read. Failed checks are in the report.
    package func run() throws -> CrashReport {
        self.cluster.start()
        let driver = self.driver
        self.simulator.spawn("scenario") { await driver.run() }
        let outcome = self.simulator.run(for: Self.limit)
        var violations = outcome.violations
        if outcome.ending == .finished {
            var replicas = ReplicaChecker()
            violations += try replicas.settle(self.cluster)
        }
        let watch = driver.watch
        let report = CrashReport(
            scenario: self.scenario, seed: self.simulator.seed, point: self.point,
            violations: driver.violations + violations,
            interrupted: watch?.interrupted?.step,
            stepsByMachine: watch?.countsByMachine ?? [],
            stepsByKind: watch?.countsByKind ?? [],
            traceHash: self.simulator.trace.hash)
        self.simulator.discard()
        return report
    }
}
