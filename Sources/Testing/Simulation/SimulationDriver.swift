import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import Primitives
import Signing
import SimulatedRuntime

/// Drives the phases of a `SimulationRun`: setup, workloads under faults, service by a majority,
/// and the final checks of the healed cluster.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class SimulationDriver: @unchecked Sendable {
    let plan: SimulationPlan
    let hooks: SimulatedHooks
    let answers: AnswerChecker
    private(set) var workloads: [any SimulatedWorkload] = []
    private(set) var violations: [String] = []
    /// The time from the healing of the majority until all its edges had served all workloads.
    private(set) var recoveryTime = Duration.zero
    private let cluster: SimulatedCluster
    private let settings: SimulationSettings
    /// The first machines, by their numbers in the plan.
    private let machines: [SimulatedNode]
    private var generator: SeededGenerator

    /// The mean time between two bit flips.
    private static let rotInterval: Duration = .seconds(2)
    private static let retryPause: Duration = .milliseconds(250)
    private static let questionPeriod: Duration = .seconds(1)

    /// A failed check after which the run cannot continue.
    private struct Failure: Error, CustomStringConvertible { let description: String }

    private var simulator: Simulator { self.cluster.simulator }

    init(_ cluster: SimulatedCluster, _ settings: SimulationSettings, _ plan: SimulationPlan) {
        self.cluster = cluster
        self.settings = settings
        self.plan = plan
        self.hooks = SimulatedHooks(seed: cluster.simulator.seed, bug: settings.bug)
        self.answers = AnswerChecker(cluster)
        self.machines = cluster.machines
        self.generator = plan.generator
    }

    func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.answers.watch(every: Self.questionPeriod) }
            await self.runPhases()
            group.cancelAll()
        }
    }

    private func runPhases() async {
        do {
            try await self.setUp()
            let injector = FaultInjector(
                self.simulator, self.machines + self.cluster.caches.map(\.machine)
            ) { self.start($0) }
            injector.prepare(self.plan.rates)
            self.simulator.network.nameServer = self.plan.nameServer
            try await self.workUnderFaults(injector)
            for workload in self.workloads { try await workload.verify(through: self.majority) }
            // An empty plan only heals.
            try await injector.run(FaultPlan([]))
            for machine in self.machines { self.simulator.network.setLoss(0, at: machine) }
            try await self.checkHealedCluster()
            try await self.checkHashesAndIndex()
            if let scenario = self.plan.scenario { await self.play(scenario) }
        } catch {
            self.record("the run was aborted: \(error)")
        }
        self.checkTerminations()
        for machine in self.machines where machine.hasWrittenToUnmountedPath {
            self.record("\(machine.name) wrote to an unmounted path")
        }
    }

    /// The seed's zones or erasure code may rightly stop a drain or a repair. So the scenario may
    /// end early, but no answer may be wrong, and nothing may be lost.
    private func play(_ scenario: SafetyScenario) async {
        let driver = SafetyDriver(self.cluster, self.answers)
        do { try await driver.play(scenario) } catch {
            self.simulator.note("operator", "gave up: \(error)")
        }
        for violation in await driver.verify() { self.record(violation) }
    }

    private func record(_ violation: String) {
        self.simulator.note("violation", violation)
        self.violations.append(violation)
    }

    private func makeGenerator() -> SeededGenerator { SeededGenerator(seed: self.generator.next()) }

    /// Starts the node in a machine's new process, unless the machine is lost.
    private func start(_ machine: SimulatedNode) {
        if let cache = self.cluster.caches.first(where: { $0.machine === machine }) {
            cache.start()
        } else {
            self.cluster.start(machine)
        }
    }

    /// Repeats `attempt` until it returns `true`. Fails with `failure` at the recovery timeout.
    private func retry(
        or failure: @autoclosure () -> String, _ attempt: () async -> Bool
    ) async throws {
        let end = self.simulator.now + SimulationSettings.recoveryTimeout
        while !(await attempt()) {
            guard self.simulator.now < end else { throw Failure(description: failure()) }
            try await self.simulator.loop.sleep(for: Self.retryPause)
        }
    }

    private func setUp() async throws {
        try await self.awaitNodes()
        if self.plan.cacheCount > 0 {
            let admin = self.cluster.makeOperator()
            let site = CacheSite(url: "", networks: ["10.0.0.0/8"].compactMap { IPNetwork($0) })
            for _ in 0..<self.plan.cacheCount {
                _ = try await self.cluster.addCache(site, by: admin)
            }
            try await self.awaitNodes()
        }
        self.workloads = self.plan.workloads.map {
            $0.init(self.cluster, span: self.settings.span, random: self.makeGenerator())
        }
        for workload in self.workloads { try await workload.setUp() }
    }

    /// Waits until all healthy nodes have joined, and all cache nodes are ready.
    private func awaitNodes() async throws {
        func missing() -> [String] {
            let nodes = self.cluster.missing.filter(self.isHealthy).map { machine in
                machine.name + (self.cluster.startError(on: machine).map { " (\($0))" } ?? "")
            }
            return nodes + self.cluster.caches.filter { !$0.isReady }.map(\.machine.name)
        }
        try await self.retry(or: "nodes did not join: \(missing())") { missing().isEmpty }
    }
}

// MARK: - Faults

extension SimulationDriver {
    private func workUnderFaults(_ injector: FaultInjector) async throws {
        let (plan, cluster, loop) = (self.plan, self.cluster, self.simulator.loop)
        let end = self.simulator.now + self.settings.span
        // `checkTerminations` judges them.
        self.simulator.allowsTermination = true
        self.hooks.forcesRarePaths = self.settings.forcesRarePaths
        try await withThrowingTaskGroup(of: Void.self) { group in
            for workload in self.workloads { group.addTask { try await workload.run(until: end) } }
            if let time = plan.powerCut {
                group.addTask { try await self.cutAllPower(after: time) }
            }
            if let (machine, time) = plan.failingDisk {
                group.addTask {
                    try await loop.sleep(for: time)
                    self.machines[machine].disk.failingSync = 0
                }
            }
            if let (machine, time) = plan.lostDisk {
                group.addTask { try await self.lose(self.machines[machine], after: time) }
            }
            if let machine = plan.rottingDisk {
                group.addTask { try await self.rot(self.machines[machine], until: end) }
            }
            if let (machine, time) = plan.skippingStore {
                group.addTask { try await cluster.skipRows(on: machine, after: time, until: end) }
            }
            for (machine, disk, fault, time) in plan.chunkDiskFaults {
                group.addTask {
                    let (machine, span) = (
                        self.machines[machine], time.upperBound - time.lowerBound
                    )
                    try await loop.sleep(for: time.lowerBound)
                    self.simulator.note(machine.name, "disk \(disk + 1) \(fault) for \(span)")
                    let heal = fault.inject(into: machine, disk: disk)
                    try await loop.sleep(for: span)
                    heal()
                }
            }
            let (slotSeed, voterSeed) = (self.makeGenerator(), self.makeGenerator())
            if plan.movesSlots {
                group.addTask { await cluster.moveSlots(of: plan.buckets, until: end, slotSeed) }
            }
            if plan.changesVoters {
                group.addTask { await cluster.changeVoters(until: end, voterSeed) }
            }
            if plan.changesCoding {
                let seed = self.makeGenerator()
                group.addTask { try await cluster.changeCoding(until: end, seed) }
            }
            try await injector.run(plan.faults)
            if self.simulator.now < end { try await loop.sleep(for: end - self.simulator.now) }
            self.hooks.forcesRarePaths = false
            try await self.checkLiveness()
            try await group.waitForAll()
        }
    }

    /// Cuts the power of all machines at once, and restarts them.
    private func cutAllPower(after delay: Duration) async throws {
        try await self.simulator.loop.sleep(for: delay)
        let machines = self.cluster.machines + self.cluster.caches.map(\.machine)
        for machine in machines { machine.powerCut() }
        try await self.simulator.loop.sleep(for: .milliseconds(500))
        for machine in machines where !machine.isRunning {
            machine.restart()
            self.start(machine)
        }
    }

    /// Destroys a machine and its disk, and replaces it as an operator would.
    private func lose(_ machine: SimulatedNode, after delay: Duration) async throws {
        try await self.simulator.loop.sleep(for: delay)
        let node = self.cluster.nodeID(of: machine)
        self.cluster.lose(machine)
        machine.loseDisk()
        // Then there is a spare, and `changeVoters` removes the node.
        if self.plan.changesVoters { return }
        let admin = self.cluster.makeOperator()
        let zone = self.generator.pick(self.plan.cluster.zones) ?? "a"
        var reason = ""
        func succeeds(_ command: () async throws -> Void) async -> Bool {
            do { try await command() } catch {
                reason = "\(error)"
                return false
            }
            return true
        }
        try await self.retry(or: "no node could be added: \(reason)") {
            await succeeds { try await self.cluster.addNode(zone: zone, by: admin) }
        }
        try await self.retry(or: "\(machine.name) could not be removed: \(reason)") {
            await succeeds { try await self.cluster.remove(node, isLost: true, by: admin) }
        }
    }

    /// Flips random bits in segment files until `end`.
    private func rot(_ machine: SimulatedNode, until end: Instant) async throws {
        while self.simulator.now < end {
            let pause = self.generator.duration(in: .zero...(Self.rotInterval * 2))
            try await self.simulator.loop.sleep(for: pause)
            let disk = self.generator.pick(machine.chunkDisks) ?? machine.disk
            let segments = disk.filePaths.filter { $0.hasByteSuffix(".segment") }
            guard let path = self.generator.pick(segments),
                let offset = disk.flipRandomBit(in: path)
            else { continue }
            self.simulator.note("faults", "flipped a bit at offset \(offset) of \(path)")
        }
    }
}

// MARK: - Checks

extension SimulationDriver {
    /// Returns whether a machine's disk hasn't failed. The checks apply only to such machines.
    private func isHealthy(_ machine: SimulatedNode) -> Bool {
        machine.index != self.plan.lostDisk?.machine
            && !machine.terminations.contains {
                $0.status == MetaSettings.logFailureStatus && !$0.followsDiskError
            }
    }

    /// The first machines that are healthy and have no permanent fault.
    private var majority: [SimulatedNode] {
        self.machines.filter { machine in
            self.isHealthy(machine)
                && !self.plan.permanentFailures.contains { $0.machine == machine.index }
        }
    }

    /// Injects the permanent faults, and checks that each edge of the majority serves each workload
    /// in time.
    private func checkLiveness() async throws {
        self.simulator.network.conditions = .local
        if self.plan.cluster.usesNames { self.simulator.network.nameServer = .slow(.seconds(5)) }
        for machine in self.cluster.machines + self.cluster.caches.map(\.machine) {
            machine.correctWallClock()
        }
        for (machine, fault) in self.plan.permanentFailures {
            let majority = self.majority.shuffled(using: &self.generator)
            fault.inject(at: self.machines[machine], outside: majority, in: self.simulator)
        }
        let start = self.simulator.now
        try await withThrowingTaskGroup(of: Void.self) { group in
            for workload in self.workloads {
                group.addTask { try await self.probe(workload, since: start) }
            }
            try await group.waitForAll()
        }
        self.recoveryTime = self.simulator.now - start
    }

    private func probe(_ workload: any SimulatedWorkload, since start: Instant) async throws {
        let bound = SimulationSettings.livenessBound
        for machine in self.majority {
            let what = "\(machine.name) did not serve \(type(of: workload).name) within \(bound)"
            try await self.retry(or: "\(what), nor later") {
                // Its disk may have failed since `majority` was computed.
                if !self.isHealthy(machine) { return true }
                return await workload.probe(through: machine)
            }
            let time = self.simulator.now - start
            if time > bound { return self.record("\(what), but after \(time)") }
        }
    }

    private func checkHealedCluster() async throws {
        let timeout = SimulationSettings.recoveryTimeout
        // Nothing supervises a cache node that failed to start.
        for cache in self.cluster.caches where cache.process == nil {
            cache.machine.crash()
            cache.machine.restart()
            cache.start()
        }
        try await self.awaitNodes()
        guard await self.cluster.awaitSlotMoves(within: timeout) else {
            return self.record("a slot move did not finish")
        }
        guard await self.cluster.awaitVoterChanges(within: timeout) else {
            return self.record("the voters do not match the group table")
        }
        // A flipped bit can remove a record from its store's index.
        let stores = self.cluster.machines.filter {
            self.isHealthy($0)
                && ![self.plan.rottingDisk, self.plan.corruptingDisk].contains($0.index)
        }
        // Data stamped by a clock that was ahead stays within its grace period until that time. The
        // check then repeats until the timeout, and each round reads the rows of all chunks.
        // A replica that was set aside keeps the chunks that it references.
        let mayKeepGarbage =
            self.plan.faults.events.contains(where: \.fault.setsClock)
            || self.plan.skippingStore != nil
        var checker = StoreChecker(cluster: self.cluster)
        if mayKeepGarbage { checker.pause = .seconds(4) }
        let findings = try await checker.settle(stores, within: timeout)
        for finding in findings.violations { self.record(finding) }
        guard !mayKeepGarbage else { return }
        for finding in findings.leftover { self.record(finding) }
    }

    private func checkHashesAndIndex() async throws {
        let findings = try await HashChecker.violations(
            in: self.plan.buckets, of: self.cluster, through: self.majority)
        let index = try await IndexChecker.violations(of: self.cluster, through: self.majority)
        let usage = try await UsageChecker.violations(of: self.cluster, through: self.majority)
        for finding in findings + index + usage { self.record(finding) }
    }

    /// Checks that a node exited only if its disk failed or was full, and with the matching status.
    private func checkTerminations() {
        for machine in self.simulator.nodes {
            for exit in machine.terminations where !self.isExpectedExit(machine, exit) {
                self.record("\(machine.name) exited with status \(exit.status): \(exit.reason)")
            }
        }
    }

    private func isExpectedExit(
        _ machine: SimulatedNode, _ termination: SimulatedNode.Termination
    ) -> Bool {
        switch termination.status {
        case MetaSettings.logFailureStatus:
            termination.followsDiskError || machine.index == self.plan.failingDisk?.machine
        case MetaSettings.damagedStatus:
            termination.followsDiskError && machine.index == self.plan.corruptingDisk
        case MetaSettings.diskFullStatus:
            self.plan.faults.events.contains { $0.fault.fillsDisk(of: machine.index) }
        default: false
        }
    }
}
