import Catalog
import ClusterClient
import IORuntime
import Node
import ObjectAccess
import Placement
import Primitives
import SimulatedRuntime
import StoreNode

/// Plays a `SafetyScenario` on a cluster whose nodes all run, while an `AnswerChecker` watches.
///
/// An operator turns off a machine because the cluster has called that safe, so a wrong answer
/// loses data. Random faults rarely produce the situations in which it is likely, and each scenario
/// here builds one. The driver judges little itself: the checker compares the cluster's answers
/// with the disks, and `verify` reads back every acknowledged object.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class SafetyDriver: @unchecked Sendable {
    private static let stepTimeout: Duration = .seconds(90)
    /// The time in which the checker asks a few times about a new situation.
    private static let observationSpan: Duration = .seconds(3)
    private static let objectBytes = 48 << 10
    private static let slowRepairBytesPerSecond = 128 << 10

    private let cluster: SimulatedCluster
    private let checker: AnswerChecker
    private let client: SimulatedClient
    private var generator: SeededGenerator
    private var acknowledged: [(key: ObjectKey, body: [UInt8])] = []
    private var objectCount = 0
    /// Whether the slow uploads still hold back their last byte.
    private var holdsUploads = true

    private var simulator: Simulator { self.cluster.simulator }
    private var edge: SimulatedNode { self.cluster.machines[0] }
    private var layout: Layout? { self.cluster.node(on: self.edge)?.cluster.layout }

    init(_ cluster: SimulatedCluster, _ checker: AnswerChecker) {
        guard let bucket = BucketName(ObjectWorkload.buckets[0]) else {
            brokenInvariant("the bucket name is valid")
        }
        self.cluster = cluster
        self.checker = checker
        self.client = SimulatedClient(cluster, bucket: bucket)
        self.generator = SeededGenerator(seed: StableHash.mix(cluster.simulator.seed &+ 1))
    }

    /// Plays a scenario to its end.
    ///
    /// - Throws: `OperatorError` if the cluster refuses a step, or doesn't finish it in time.
    func play(_ scenario: SafetyScenario) async throws {
        self.simulator.note("operator", scenario.rawValue)
        guard await self.client.ensureBucket(within: Self.stepTimeout) else {
            throw OperatorError.refused("the bucket could not be created")
        }
        switch scenario {
        case .slowUpload: try await self.replaceStoresDuringUploads()
        case .forcedDrain: try await self.moveSingleNode()
        case .restoredStore: try await self.restoreStore()
        case .dyingStores: try await self.loseStoresInTurn()
        case .nearlyFull: try await self.loseStoreWhenNearlyFull()
        }
        try await self.simulator.loop.sleep(for: Self.observationSpan)
    }

    /// Reads back what was acknowledged, and describes the first object for which that fails.
    func verify() async -> [String] {
        for (key, body) in self.acknowledged {
            var found: [UInt8]?
            await self.simulator.poll(every: .seconds(1), within: SimulationSettings.livenessBound)
            {
                let reply = await self.client.get(key, through: self.edge)
                if case .success(let object) = reply { found = object.body }
                return found != nil
            }
            if found != body { return ["\(key) was acknowledged, but can't be read back"] }
        }
        return []
    }

    // MARK: Scenarios

    /// Drains the holders of chunks that have no row yet, and which a drain therefore doesn't move.
    /// The uploads must then fail, or commit without depending on the drained stores.
    private func replaceStoresDuringUploads() async throws {
        try await self.store(4)
        let (old, admin) = (Array(self.cluster.machines.suffix(3)), self.cluster.makeOperator())
        // Otherwise the drained stores still answer when the uploads commit.
        let removesFirst = !self.simulator.seed.isMultiple(of: 3)
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { self.holdsUploads = false }
            group.addTask { try await self.uploadSlowly(inParts: false) }
            group.addTask { try await self.uploadSlowly(inParts: true) }
            try await self.simulator.loop.sleep(for: .seconds(1))
            // Perhaps only one node stays. Three copies need two more, and 2+2 fragments need
            // three.
            try await self.addNodes(self.layout?.coding == nil ? 2 : 3, by: admin)
            for machine in old {
                try await self.drain(machine, by: admin)
                if removesFirst { try await self.remove(machine, by: admin) }
            }
            self.holdsUploads = false
            try await group.waitForAll()
        }
        for machine in old where !removesFirst { try await self.remove(machine, by: admin) }
        try await self.store(1)
    }

    /// Drains the only holder of all chunks. Even a forced drain must not finish before they move.
    private func moveSingleNode() async throws {
        try await self.store(30)
        let (old, admin) = (self.edge, self.cluster.makeOperator())
        try await self.addNodes(1, by: admin)
        // At full speed the chunks move before the votes, which hides a drain that ignores them.
        let rate = Self.slowRepairBytesPerSecond / max(1, self.cluster.settings.chunkDisks.count)
        let maintenance = self.cluster.node(on: self.cluster.machines[1])?.maintenance
        _ = maintenance?.throttle(MaintenanceRates(repair: UInt64(rate), scrub: 0))
        try await self.drain(old, by: admin, force: true)
        try await self.simulator.loop.sleep(for: Self.observationSpan)
        try await self.remove(old, by: admin)
        try await self.store(1)
    }

    /// Takes a store back to before it had its chunks. The rows still list it as their holder, so
    /// the cluster must find out that the copies are missing, and replace them.
    private func restoreStore() async throws {
        let machine = self.generator.pick(Array(self.cluster.machines.dropFirst())) ?? self.edge
        let snapshots = machine.disks.map { $0.snapshot() }
        try await self.store(16)
        try await self.settle()
        machine.crash()
        for (disk, snapshot) in zip(machine.disks, snapshots) { disk.restore(snapshot) }
        self.cluster.restart(machine)
        try await self.awaitRepair()
    }

    /// Loses one store after another. Of seven it loses three, so the data survives only by repair.
    private func loseStoresInTurn() async throws {
        try await self.store(16)
        // A majority of the machines stays.
        for _ in 0..<(self.cluster.machines.count - 1) / 2 {
            try await self.settle()
            try await self.loseLastStore()
            try await self.awaitRepair()
        }
    }

    /// Loses a store while the others have little space for its chunks. The repair must finish once
    /// new nodes provide some.
    private func loseStoreWhenNearlyFull() async throws {
        try await self.store(80)
        for disk in self.cluster.machines.flatMap(\.chunkDisks) {
            // Shrink the disk until it is 80 % full, apart from the reserve.
            disk.sizeBytes = disk.usedBytes * 5 / 4 + self.cluster.settings.reserveBytes
            disk.capacityBytes = disk.sizeBytes
        }
        try await self.loseLastStore()
        // These compete with the repair for the last space, and may be refused.
        for _ in 0..<40 {
            _ = await self.put()
            try await self.simulator.loop.sleep(for: .milliseconds(250))
        }
        try await self.addNodes(3, by: self.cluster.makeOperator())
        try await self.store(4)
        try await self.awaitRepair()
    }

    // MARK: Steps

    private func wait(for event: String, until condition: () async -> Bool) async throws {
        let isDone = await self.simulator.poll(
            every: .milliseconds(500), within: Self.stepTimeout, until: condition)
        guard isDone else { throw OperatorError.refused("timed out waiting for \(event)") }
    }

    private func makeObject(sizeBytes: Int) -> (key: ObjectKey, body: [UInt8]) {
        self.objectCount += 1
        guard let key = ObjectKey("safety-\(self.objectCount)") else {
            brokenInvariant("the key is valid")
        }
        return (key, self.generator.bytes(sizeBytes))
    }

    private func put() async -> Bool {
        let object = self.makeObject(sizeBytes: Self.objectBytes)
        let reply = await self.client.put(object.key, object.body, through: self.edge)
        guard case .success = reply else { return false }
        self.acknowledged.append(object)
        return true
    }

    private func store(_ count: Int) async throws {
        for _ in 0..<count { try await self.wait(for: "an upload") { await self.put() } }
    }

    /// Uploads a body that ends when `holdsUploads` does. The cluster may refuse it then.
    private func uploadSlowly(inParts: Bool) async throws {
        // Any full chunks are stored at once, and grow old while the short last one waits.
        let sizeBytes = min(14 * self.cluster.settings.access.chunkBytes, 3 << 20) + 100
        let (key, body) = self.makeObject(sizeBytes: sizeBytes)
        let (bucket, edge) = (self.client.bucket, self.edge)
        var client = self.client
        client.requestTimeout = .seconds(600)
        let source: @Sendable (any EventLoop) -> any BodySource = { loop in
            HeldBody(body, on: loop) { !self.holdsUploads }
        }
        var reply: SimulatedClient.Reply<StoredObject> = nil
        if !inParts {
            reply = await client.put(key, through: edge, from: source)
        } else if case .success(let upload) = await client.openUpload(of: key, through: edge) {
            let part: SimulatedClient.Reply<StoredPart> = await client.withAccess(on: edge) {
                access, loop, deadline in
                try await access.putPart(
                    .min, of: upload, of: key, in: bucket, source(loop), declared: DeclaredBody(),
                    on: loop, deadline: deadline)
            }
            if case .success = part {
                reply = await client.completeUpload(
                    upload, of: key, etag: ObjectBodies.uploadETag(of: 0), through: edge)
            }
        }
        if self.holdsUploads { throw OperatorError.refused("\(key) did not outlast the drains") }
        if case .success = reply { self.acknowledged.append((key, body)) }
        // A repair would soon hide that a commit has counted on drained stores.
        self.checker.checkDrainedNodes(in: self.checker.surveyor.survey())
    }

    /// Adds nodes to the zones of the last ones.
    private func addNodes(_ count: Int, by admin: ClusterOperator) async throws {
        for identity in self.cluster.identities.suffix(count) {
            try await self.cluster.addNode(zone: identity.configuration.zone, by: admin)
        }
        try await self.wait(for: "the new nodes") { self.cluster.missing.isEmpty }
    }

    private func drain(
        _ machine: SimulatedNode, by admin: ClusterOperator, force: Bool = false
    ) async throws {
        try await self.cluster.drain(machine, by: admin, force: force)
        self.checker.drainFinished(of: self.cluster.nodeID(of: machine))
    }

    /// Removes a drained node. That is refused while other chunks move, so it is retried.
    private func remove(_ machine: SimulatedNode, by admin: ClusterOperator) async throws {
        let node = self.cluster.nodeID(of: machine)
        try await self.wait(for: "the removal of node \(node)") {
            do { try await self.cluster.remove(node, isLost: false, by: admin) } catch {
                self.simulator.note("operator", "\(error)")
                return false
            }
            return true
        }
        self.cluster.lose(machine)
    }

    /// Destroys a machine as soon as that loses nothing, and waits until it has left the layout.
    private func loseLastStore() async throws {
        let machine = self.cluster.machines.last ?? self.edge
        let node = self.cluster.nodeID(of: machine)
        try await self.wait(for: "node \(node) to be dispensable") {
            let survey = self.checker.surveyor.survey()
            return survey.losses(keeping: survey.nodes.subtracting([node])).isEmpty
        }
        self.cluster.lose(machine)
        try await self.wait(for: "a layout without node \(node)") {
            self.layout?.allHomes.contains(node) == false
        }
    }

    /// Waits until all chunks are on their homes, and the leaders have had time to report that.
    private func settle() async throws {
        try await self.cluster.waitForConversions()
        try await self.simulator.loop.sleep(for: Self.observationSpan)
    }

    /// Waits until the disks have every chunk without any two nodes.
    private func awaitRepair() async throws {
        try await self.wait(for: "the repair") {
            let survey = self.checker.surveyor.survey()
            return DiskSurvey.choices(of: 2, among: survey.nodes).allSatisfy {
                survey.lostChunks(keeping: survey.nodes.subtracting($0)).isEmpty
            }
        }
    }
}
