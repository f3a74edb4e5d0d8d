import Catalog
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedRuntime

/// Drives the phases of a `SimulationRun`: setup, workload under faults, recovery, and final
/// checks.
struct SimulationDriver: Sendable {
    let workload: Workload
    let plan: SimulationPlan
    private let cluster: SimulatedCluster
    private let settings: SimulationSettings

    /// The mean time between two bit flips.
    private static let rotInterval: Duration = .seconds(2)

    private var simulator: Simulator { self.cluster.simulator }

    init(_ cluster: SimulatedCluster, _ settings: SimulationSettings, _ plan: SimulationPlan) {
        self.cluster = cluster
        self.settings = settings
        self.plan = plan
        guard let bucket = BucketName("simulated") else {
            brokenInvariant("the bucket name is valid")
        }
        self.workload = Workload(
            SimulatedClient(cluster, bucket: bucket), keyCount: settings.keyCount)
    }

    func run() async {
        do {
            guard await self.allJoin() else {
                return self.workload.recordViolation("the cluster did not start")
            }
            guard await self.workload.client.ensureBucket(within: self.settings.recoveryTimeout)
            else {
                return self.workload.recordViolation("the bucket could not be created")
            }
            if self.plan.isVersioned { try await self.enableVersioning() }
            var generator = self.plan.generator
            await self.workload.fill(SeededGenerator(seed: generator.next()))
            try await self.workUnderFaults(&generator)
            guard await self.allJoin() else {
                return self.workload.recordViolation("nodes did not rejoin: \(self.missing)")
            }
            guard await self.cluster.awaitSlotMoves(within: self.settings.recoveryTimeout) else {
                return self.workload.recordViolation("a slot move did not finish")
            }
            guard await self.cluster.awaitVoterChanges(within: self.settings.recoveryTimeout) else {
                return self.workload.recordViolation("the voters do not match the group table")
            }
            try await self.readBack()
            try await self.auditStores()
        } catch {
            self.workload.recordViolation("the scenario was aborted: \(error)")
        }
    }

    private func enableVersioning() async throws {
        let first = self.cluster.machines[0]
        for _ in 0..<Self.readAttempts {
            if case .success = await self.workload.client.enableVersioning(through: first) {
                return
            }
            try await self.simulator.loop.sleep(for: .seconds(1))
        }
        self.workload.recordViolation("versioning could not be enabled")
    }

    private func workUnderFaults(_ generator: inout SeededGenerator) async throws {
        let injector = FaultInjector(self.simulator, self.cluster.machines) {
            self.cluster.start($0)
        }
        injector.prepare(self.plan.rates)
        let loop = self.simulator.loop
        let end = self.simulator.now + self.settings.span
        var tasks: [SpawnedTask] = []
        for _ in 0..<self.settings.clientCount {
            let seed = SeededGenerator(seed: generator.next())
            tasks.append(loop.spawn { await self.workload.run(until: end, seed) })
        }
        if let powerCut = self.plan.powerCut {
            tasks.append(
                loop.spawn {
                    do {
                        try await loop.sleep(for: powerCut)
                        try await self.cutAllPower()
                    } catch { return }
                })
        }
        if let failingDisk = self.plan.failingDisk {
            self.simulator.allowsTermination = true
            tasks.append(
                loop.spawn {
                    do { try await loop.sleep(for: failingDisk.time) } catch { return }
                    self.cluster.machines[failingDisk.machine].disk.failingSync = 0
                })
        }
        if let rottingDisk = self.plan.rottingDisk {
            let seed = SeededGenerator(seed: generator.next())
            tasks.append(
                loop.spawn {
                    await self.rot(self.cluster.machines[rottingDisk].disk, until: end, seed)
                })
        }
        if self.plan.movesSlots {
            let (cluster, bucket) = (self.cluster, self.workload.client.bucket)
            let seed = SeededGenerator(seed: generator.next())
            tasks.append(loop.spawn { await cluster.moveSlot(of: bucket, until: end, seed) })
        }
        if self.plan.changesVoters {
            let cluster = self.cluster
            let seed = SeededGenerator(seed: generator.next())
            tasks.append(loop.spawn { await cluster.changeVoters(until: end, seed) })
        }
        self.simulator.allowsTermination = self.simulator.allowsTermination || self.mayFillDisk
        try await injector.run(self.plan.faults)
        for task in tasks { await task.finished() }
        self.simulator.network.conditions = .local
        for machine in self.cluster.machines { machine.correctWallClock() }
        self.checkTerminations()
    }

    /// Flips random bits in segment files until `end`.
    private func rot(_ disk: SimulatedDisk, until end: Instant, _ seed: SeededGenerator) async {
        var generator = seed
        let loop = self.simulator.loop
        while loop.now < end {
            let pause = generator.duration(in: .zero...(Self.rotInterval + Self.rotInterval))
            do { try await loop.sleep(for: pause) } catch { return }
            let segments = disk.filePaths.filter { $0.hasByteSuffix(".segment") }
            guard let path = generator.pick(segments), let offset = disk.flipRandomBit(in: path)
            else { continue }
            self.simulator.note("faults", "flipped a bit at offset \(offset) of \(path)")
        }
    }

    /// Whether the plan fills any disk.
    private var mayFillDisk: Bool {
        self.plan.faults.events.contains { $0.fault.fillsDisk(of: nil) }
    }

    /// Checks that a node exited only if its disk failed or was full, and with the matching status.
    private func checkTerminations() {
        for machine in self.cluster.machines {
            for termination in machine.terminations where !self.isExpectedExit(machine, termination)
            {
                self.workload.recordViolation(
                    "\(machine.name) exited with status \(termination.status): "
                        + termination.reason)
            }
        }
    }

    private func isExpectedExit(
        _ machine: SimulatedNode, _ termination: SimulatedNode.Termination
    ) -> Bool {
        switch termination.status {
        case MetaSettings.logFailureStatus: machine.index == self.plan.failingDisk?.machine
        case MetaSettings.diskFullStatus:
            self.plan.faults.events.contains { $0.fault.fillsDisk(of: machine.index) }
        default: false
        }
    }

    /// The machines whose disks have not failed. The final checks apply only to them.
    private var healthy: [SimulatedNode] {
        self.cluster.machines.filter { machine in
            !machine.terminations.contains { $0.status == MetaSettings.logFailureStatus }
        }
    }

    /// Cuts the power of all machines at once, and restarts them.
    func cutAllPower() async throws {
        for machine in self.cluster.machines { machine.powerCut() }
        try await self.simulator.loop.sleep(for: .milliseconds(500))
        for machine in self.cluster.machines where !machine.isRunning {
            self.cluster.restart(machine)
        }
    }

    /// Waits until all healthy nodes have joined. Returns `false` on a timeout.
    private func allJoin() async -> Bool {
        await self.cluster.awaitJoin(self.healthy, within: self.settings.recoveryTimeout)
    }

    private var missing: [String] {
        let healthy = self.healthy.map(\.index)
        return self.cluster.missing.filter { healthy.contains($0.index) }.map { machine in
            let error = self.cluster.startError(on: machine)
            return machine.name + (error.map { " (\($0))" } ?? "")
        }
    }

    /// Compares the chunks on healthy stores with those that objects reference.
    private func auditStores() async throws {
        let audit = StoreAudit(cluster: self.cluster, bucket: self.workload.client.bucket)
        // A flipped bit can remove a record from its store's index.
        let stores = self.healthy.filter { $0.index != self.plan.rottingDisk }
        let findings = try await audit.settle(stores, within: self.settings.recoveryTimeout)
        for finding in findings.violations { self.workload.recordViolation(finding) }
        // Data stamped by a clock that was ahead stays within its grace period until that time.
        guard !self.plan.faults.events.contains(where: \.fault.setsClock) else { return }
        for finding in findings.leftover { self.workload.recordViolation(finding) }
    }

    /// Reads every object through every healthy node. An object that is unreadable now is lost.
    private func readBack() async throws {
        for key in self.workload.keys {
            for machine in self.healthy {
                var failure: String?
                for _ in 0..<Self.readAttempts {
                    failure = await self.workload.get(key, through: machine)
                    if failure == nil {
                        failure = await self.workload.s3Get(key, through: machine)
                    }
                    if failure == nil { break }
                    try await self.simulator.loop.sleep(for: .seconds(1))
                }
                if let failure {
                    self.workload.recordViolation("\(key) through \(machine.name): \(failure)")
                }
            }
        }
        for machine in self.healthy { await self.workload.checkListing(through: machine) }
        for version in self.workload.sampledVersions {
            var failure: String?
            for attempt in 0..<Self.readAttempts {
                let machine = self.healthy[attempt % self.healthy.count]
                failure = await self.workload.failure(reading: version, through: machine)
                if failure == nil { break }
                try await self.simulator.loop.sleep(for: .seconds(1))
            }
            if let failure { self.workload.recordViolation(failure) }
        }
    }

    private static let readAttempts = 5
}
