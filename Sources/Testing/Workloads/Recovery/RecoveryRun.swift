import Catalog
import ClusterClient
import Health
import IORuntime
import Node
import Primitives
import SimulatedRuntime
import Simulation

/// One run in which disks return to a snapshot, a node is cloned, or all clocks are wrong (P14).
///
/// A `CheckedDrive` and a `DevicePair` are used before and after the fault. The `ObjectWorkload`
/// runs across it, unless all disks go back, which no history survives.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class RecoveryRun: @unchecked Sendable {
    package enum Fault: String, CaseIterable, Sendable {
        case restoreOne = "restore-one"
        case restoreAll = "restore-all"
        case clone
        case wrongClocks = "wrong-clocks"
    }

    private static let loadSpan: Duration = .seconds(8)
    /// Long enough for every duty that deletes by age to run.
    private static let sweepSpan: Duration = .seconds(30)

    package let simulator: Simulator
    private let cluster: SimulatedCluster
    private let fault: Fault
    private let objects: ObjectWorkload
    /// The machines in random order. A fault of one machine hits the first.
    private let machines: [SimulatedNode]
    private var random: SeededGenerator
    private var violations: [String] = []

    /// As many machines as the cluster may lose, without the first.
    private var minority: [SimulatedNode] { self.machines.suffix(self.machines.count / 2) }
    private var majority: [SimulatedNode] { self.machines.dropLast(self.machines.count / 2) }

    package init(_ fault: Fault, seed: UInt64) throws {
        var random = SeededGenerator(seed: StableHash.mix(seed))
        var settings = SimulatedClusterSettings()
        let hitsOne = fault == .restoreOne || fault == .clone
        settings.nodeCount = random.pick(hitsOne ? [3, 5] : [1, 1, 3, 5]) ?? 3
        settings.buckets += [CheckedDrive.owner, DevicePair.owner].compactMap { BucketName($0) }
        self.fault = fault
        self.simulator = Simulator(seed: seed)
        self.cluster = try SimulatedCluster(self.simulator, settings)
        self.machines = self.cluster.machines.shuffled(using: &random)
        self.objects = ObjectWorkload(
            self.cluster, span: Self.loadSpan, random: SeededGenerator(seed: random.next()))
        self.random = random
    }

    /// Runs the simulation and discards the simulator. Returns a summary, and the failed checks.
    package func run() throws -> (line: String, violations: [String]) {
        defer { self.simulator.discard() }
        self.simulator.allowsTermination = true
        self.cluster.start()
        let loop = self.cluster.clientMachine.environment.simulatedLoops[0]
        self.simulator.spawn("scenario", on: loop) { await self.check { try await self.drive() } }
        let outcome = self.simulator.run()
        var found = self.violations + self.objects.violations + outcome.violations
        found += self.machines.flatMap(\.terminations).map { "a node exited: \($0.reason)" }
        var replicas = ReplicaChecker()
        if found.isEmpty { found = try replicas.settle(self.cluster) }
        let line =
            "seed \(self.simulator.seed): \(found.isEmpty ? "ok" : "FAILED") faults=1"
            + " nodes=\(self.machines.count) operations=\(self.objects.checkedOperations)"
            + " virtual_ms=\(outcome.time.nanoseconds / 1_000_000)"
            + " trace=\(String(outcome.traceHash, radix: 16))"
        return (line, found)
    }

    /// Records a step's error, so that one violation doesn't hide the others.
    private func check(_ step: () async throws -> Void) async {
        do { try await step() } catch { self.violations.append("\(error)") }
    }

    private func drive() async throws {
        try await self.simulator.expect("the nodes to start") {
            self.cluster.running.count == self.machines.count
        }
        let drive = try await CheckedDrive(self.cluster)
        let devices = try await DevicePair(self.cluster)
        try await self.objects.setUp()
        try await drive.upload(through: self.machines)
        try await self.simulator.expect("a file's history") { await drive.addHistory() }
        if self.machines.count == 5, self.simulator.seed.isMultiple(of: 2) {
            // Later uploads are converted during the fault and the backups.
            try await self.cluster.codeEverything()
            try await self.cluster.waitForConversions()
        }
        await self.check {
            switch self.fault {
            case .restoreOne: try await self.restoreOne(drive)
            case .restoreAll: try await self.restoreAll(drive, devices)
            case .clone: try await self.clone(drive)
            case .wrongClocks: try await self.shiftClocks(drive)
            }
        }
        await self.check { try await devices.verify() }
        await self.check { try await drive.verifyBackups() }
        self.violations += try await StoreChecker(cluster: self.cluster)
            .settle(self.machines, within: Self.sweepSpan * 2).violations
        self.violations += try await HashChecker.violations(
            in: self.cluster.settings.buckets, of: self.cluster, through: self.machines)
        // The node that was hit must count again.
        for machine in self.minority { machine.crash() }
        await self.check { try await drive.verify(through: self.machines[0]) }
        try await self.objects.verify(through: self.majority)
    }

    private func underLoad(_ steps: () async throws -> Void) async throws {
        async let load: Void = self.objects.run(until: self.simulator.now + Self.loadSpan)
        try await self.simulator.loop.sleep(for: self.random.duration(in: .zero...(.seconds(2))))
        try await steps()
        await load
    }

    /// Restarts the machines in half of the runs.
    private func mayRestart(_ machines: [SimulatedNode]) {
        guard self.random.chance(0.5) else { return }
        for machine in machines { machine.crash() }
        for machine in machines { self.cluster.restart(machine) }
    }

    /// Often only a bare majority has the writes that the node forgets, and an election follows.
    private func restoreOne(_ drive: CheckedDrive) async throws {
        try await self.underLoad {
            let snapshot = self.machines[0].snapshotDisk()
            self.mayRestart([self.machines[0]])
            if self.random.chance(0.7) {
                self.simulator.network.partition(self.minority, from: self.majority)
            }
            try await drive.upload(through: self.majority)
            self.machines[0].restoreDisk(snapshot)
            self.mayRestart(Array(self.machines.dropFirst()))
            // A voter that is still starting would be a further loss.
            try await self.simulator.loop.sleep(for: .milliseconds(500))
            self.simulator.network.heal()
            self.cluster.restart(self.machines[0])
            try await drive.upload(through: self.machines)
        }
    }

    /// Takes the same steps twice from one snapshot, so that anything that is counted repeats.
    private func restoreAll(_ drive: CheckedDrive, _ devices: DevicePair) async throws {
        let (snapshots, files) = (self.machines.map { $0.snapshotDisk() }, drive.files)
        self.mayRestart(self.machines)
        devices.desktop.pause()
        try await devices.work(on: devices.laptop, creating: "thesis", saves: 1)
        try await drive.upload(through: self.machines)
        try await drive.backUp()
        if self.random.chance(0.7) { devices.laptop.pause() }

        for (machine, snapshot) in zip(self.machines, snapshots) { machine.restoreDisk(snapshot) }
        for machine in self.machines { self.cluster.restart(machine) }
        drive.files = files
        try await drive.upload(through: self.machines)
        devices.desktop.resume()
        defer { devices.laptop.resume() }
        try await devices.work(
            on: devices.desktop, creating: "shopping", saves: 1 + self.random.below(4))
    }

    /// The clone may refuse anything, but what it acknowledges must last.
    private func clone(_ drive: CheckedDrive) async throws {
        let (original, others) = (self.machines[0], Array(self.machines.dropFirst()))
        let snapshot = self.random.chance(0.5) ? original.snapshotDisk() : nil
        let name = "\(self.cluster.nodeID(of: original))"
        try await self.underLoad {
            let clone = self.cluster.startClone(
                of: original, from: snapshot, advertises: self.random.chance(0.5))
            defer { self.cluster.lose(clone) }
            try await self.simulator.expect("node_cloned to name node \(name)") {
                guard let client = self.cluster.node(on: others[0])?.cluster else { return false }
                return HealthMonitor(client).problems?.contains {
                    $0.check.rawValue == "node_cloned" && $0.details.joined().contains(name)
                } == true
            }
            self.mayRestart(self.minority)
            for machine in [clone, original] { _ = await drive.tryUpload(through: machine) }
            try await drive.upload(through: others)
        }
        try await drive.upload(through: self.machines)
    }

    /// Nothing has to work while the clocks are wrong, but what is acknowledged must last.
    private func shiftClocks(_ drive: CheckedDrive) async throws {
        // In turn, so that a few seeds cover both directions and both extremes.
        let hours = [2, 8, 400 * 24, -400 * 24, -8, 23, -23, 25, -25, 31 * 24, -31 * 24]
        let offset = Duration.seconds(3600 * hours[Int(self.simulator.seed % UInt64(hours.count))])
        try await self.underLoad {
            for machine in self.machines { machine.jumpWallClock(by: offset) }
            self.mayRestart(self.machines)
            try await self.simulator.loop.sleep(for: Self.sweepSpan)
        }
        _ = await drive.addHistory()
        for machine in self.machines { machine.correctWallClock() }
        self.mayRestart(self.machines)
        try await drive.upload(through: self.machines)
        try await self.simulator.loop.sleep(for: Self.sweepSpan)
    }
}

/// A failed check of a `RecoveryRun`.
struct RecoveryError: Error, CustomStringConvertible { let description: String }

extension Simulator {
    /// Polls a condition, and throws unless it holds within a minute.
    func expect(
        _ goal: @autoclosure () -> String, _ condition: () async throws -> Bool
    ) async throws {
        let end = self.now + .seconds(60)
        while self.now < end {
            if try await condition(), self.now <= end { return }
            try await self.loop.sleep(for: .milliseconds(500))
        }
        throw RecoveryError(description: "expected within a minute: \(goal())")
    }
}
