// Simulation runs clusters of production nodes on SimulatedRuntime, with workloads and checkers.
// Start with `SimulatedCluster` and `SimulatedClient`, on which tests build their own scenarios.
// `SimulationRun` runs a random workload under random faults for one seed, and `CrashRun` runs a
// short `CrashScenario` with a crash at a chosen step. The checkers are `LinearizabilityChecker`,
// `ReplicaChecker`, `DurabilityChecker`, `AnswerChecker`, `StoreChecker`, `HashChecker` and
// `IndexChecker`. In `Founding/`, `IdenticalNodes` start without identities, and form their cluster
// themselves.

import Catalog
import ClusterClient
import Consensus
import Cryptography
import EdgeNode
import HTTPTransport
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedRuntime
import StoreNode
import Synchronization
import Telemetry

/// A cluster of production nodes on simulated machines: the deterministic equivalent of
/// `cluster/up`.
///
/// Everything above `Environment` is the production code. TLS is replaced by `PlaintextChannel`,
/// which is much faster, and RocksDB by `SimulatedStore`.
package final class SimulatedCluster: Sendable {
    package let simulator: Simulator
    /// The machine on which clients run. It never fails.
    package let clientMachine: SimulatedNode
    package let settings: SimulatedClusterSettings
    package let credentials: SimulatedCredentials
    package let mailServer = SimulatedMailServer()
    private let members: Mutex<[Member]>
    let addedCaches = Mutex<[SimulatedCache]>([])

    /// A node and its machine.
    private struct Member: Sendable {
        let machine: SimulatedNode
        var identity: NodeIdentity
        var process: Process?
        /// The installed release, if it differs from the one in the settings.
        var release: ClusterVersion?
        var isClone = false
    }

    /// A node's current process.
    private struct Process: Sendable {
        let environment: SimulatedEnvironment
        var node: Node?
        var error: NodeError?
    }

    /// Adds the machines to a simulator and generates the nodes' identities. Call `start` to run
    /// them.
    ///
    /// - Throws: An error if the settings don't describe a valid cluster.
    package init(
        _ simulator: Simulator, _ settings: SimulatedClusterSettings
    ) throws {
        self.simulator = simulator
        self.settings = settings
        let machines = (1...settings.nodeCount).map {
            simulator.makeNode("n\($0)", host: "10.0.0.\($0)", capacityBytes: settings.diskBytes)
        }
        self.clientMachine = simulator.makeNode("client", host: "10.0.1.1")
        let plan = SimulatedIdentities(settings)
        self.credentials = plan.credentials
        let identities = try plan.make { count in simulator.generator.bytes(count) }
        self.members = Mutex(zip(machines, identities).map { Member(machine: $0, identity: $1) })
        for machine in machines {
            self.addChunkDisks(to: machine)
            let files = machine.environment.files
            try files.makeDirectoryDurably(Self.identityDirectory)
        }
    }

    private func addChunkDisks(to machine: SimulatedNode) {
        for size in self.settings.chunkDisks {
            machine.addDisk(capacityBytes: size, conditions: self.settings.chunkDiskConditions)
        }
    }

    static let identityDirectory = "/identity"
    package static let dataDirectory = "/data"

    // MARK: Members

    /// The nodes' machines, ordered by node ID. Until one is lost, node n is at index n - 1.
    package var machines: [SimulatedNode] { self.originals.map(\.machine) }

    private var originals: [Member] { self.members.withLock { $0.filter { !$0.isClone } } }

    /// The cache nodes, in the order in which they were added.
    package var caches: [SimulatedCache] { self.addedCaches.withLock { $0 } }

    /// The nodes' identities, in the order of `machines`.
    var identities: [NodeIdentity] { self.originals.map(\.identity) }

    /// Adds a machine and starts its node.
    func add(_ machine: SimulatedNode, as identity: NodeIdentity) {
        self.addChunkDisks(to: machine)
        self.members.withLock { $0.append(Member(machine: machine, identity: identity)) }
        self.start(machine)
    }

    /// Starts a second node with the identity of `original` and a copy of its disk, on another
    /// address. It is not among `machines`, and `lose` stops it.
    ///
    /// - Parameters:
    ///   - snapshot: The clone's disk, or `nil` for the original's current one.
    ///   - advertises: Whether it advertises its own address, instead of the original's.
    package func startClone(
        of original: SimulatedNode, from snapshot: DiskSnapshot? = nil, advertises: Bool = true
    ) -> SimulatedNode {
        guard let member = self.member(on: original) else {
            brokenInvariant("\(original.name) is not a machine of the cluster")
        }
        let host = "10.0.9.\(self.simulator.nodes.count)"
        let machine = self.simulator.makeNode(
            "\(original.name)-clone", host: host, capacityBytes: self.settings.diskBytes)
        machine.restoreDisk(snapshot ?? original.snapshotDisk())
        var clone = Member(
            machine: machine, identity: member.identity, release: member.release, isClone: true)
        clone.identity.configuration.peer.host = host
        if advertises {
            clone.identity.configuration.peers[member.identity.configuration.node]?.host = host
        }
        clone.identity.configuration.edge.host = host
        clone.identity.configuration.https.host = host
        clone.identity.configuration.admin.host = host
        self.members.withLock { [clone] in $0.append(clone) }
        self.restart(machine)
        return machine
    }

    /// Kills a machine and removes it permanently, together with its disk.
    package func lose(_ machine: SimulatedNode) {
        machine.crash()
        self.members.withLock { $0.removeAll { $0.machine === machine } }
    }

    /// Gives a machine another name, as `--host` does from its node's next start.
    package func rename(_ machine: SimulatedNode, to host: String) {
        self.simulator.network.rename(machine, to: host)
        self.change(machine) { member in
            let node = member.identity.configuration.node
            member.identity.configuration.peers[node]?.host = host
        }
    }

    /// Installs the release whose newest version this is. It runs from the node's next start.
    package func install(_ release: ClusterVersion, on machine: SimulatedNode) {
        self.change(machine) { $0.release = release }
    }

    private func change(_ machine: SimulatedNode, _ edit: (inout Member) -> Void) {
        self.members.withLock { members in
            guard let index = members.firstIndex(where: { $0.machine === machine }) else { return }
            edit(&members[index])
        }
    }

    private func member(on machine: SimulatedNode) -> Member? {
        self.members.withLock { $0.first { $0.machine === machine } }
    }

    // MARK: Processes

    /// Starts the node of every machine.
    package func start() {
        for machine in self.machines { self.start(machine) }
    }

    /// Starts the node in a machine's new process.
    package func start(_ machine: SimulatedNode) {
        let environment = machine.environment
        self.change(machine) { $0.process = Process(environment: environment) }
        environment.simulatedLoops[0].spawn { await self.runNode(machine, in: environment) }
    }

    func security(of identity: NodeIdentity) -> NodeSecurity {
        let configuration = identity.configuration
        let peer = PeerIdentity.node(
            configuration.node, cluster: configuration.cluster, roles: configuration.roles)
        return NodeSecurity(
            peers: PlaintextChannelSecurity(identity: peer, requiresNode: true), https: nil,
            outbound: OutboundNetwork { _ in PlaintextChannelSecurity(identity: .anonymous) })
    }

    private func runNode(_ machine: SimulatedNode, in environment: SimulatedEnvironment) async {
        guard let member = self.member(on: machine) else { return }
        let (identity, security) = (member.identity, self.security(of: member.identity))
        var options = self.settings.nodeOptions
        options.maxClusterVersion = (member.release ?? self.settings.release).rawValue
        do {
            let node = try await Node.start(
                identity, options, security: security, in: environment,
                stores: SimulatedStoreFactory(machine),
                mail: SimulatedMailServer.Transport(
                    server: self.mailServer, loop: environment.loops[0]))
            self.change(machine) { $0.process?.node = node }
        } catch {
            self.startFailed(on: machine, in: environment, error as? NodeError ?? .file("\(error)"))
        }
    }

    private func startFailed(
        on machine: SimulatedNode, in environment: SimulatedEnvironment, _ error: NodeError
    ) {
        self.change(machine) { $0.process?.error = error }
        environment.log("failed to start: \(error)")
        var mayRestart = error.isTransient || machine.disk.hasFailedProcess
        if case .diskFailing(_, _, let note) = error, machine.disk.errorCount > 0 {
            // The operator follows the message's advice.
            mayRestart = machine.disk.loseFile(note)
        }
        if mayRestart {
            self.simulator.loop.spawn { await self.superviseRestart(of: machine) }
        }
    }

    /// Restarts a process whose node failed to start, as a service manager would.
    private func superviseRestart(of machine: SimulatedNode) async {
        let environment = machine.environment
        do { try await self.simulator.loop.sleep(for: .seconds(1)) } catch { return }
        guard environment.isAlive else { return }
        machine.crash()
        self.restart(machine)
    }

    /// Restarts a crashed machine and its node.
    package func restart(_ machine: SimulatedNode) {
        machine.restart()
        self.start(machine)
    }

    /// Returns the node on a machine, or `nil` if it is down or still starting.
    package func node(on machine: SimulatedNode) -> Node? {
        guard let process = self.member(on: machine)?.process, process.environment.isAlive else {
            return nil
        }
        return process.node
    }

    /// Returns the error with which a machine's node failed to start, if any.
    package func startError(on machine: SimulatedNode) -> NodeError? {
        self.member(on: machine)?.process?.error
    }

    /// The machines that are not `running`, in order.
    var missing: [SimulatedNode] {
        let running = self.running.map(\.index)
        return self.machines.filter { !running.contains($0.index) }
    }

    /// Waits until the nodes on `machines` have joined the cluster, and returns `false` on a
    /// timeout.
    package func awaitJoin(_ machines: [SimulatedNode], within limit: Duration) async -> Bool {
        await self.simulator.poll(every: .milliseconds(50), within: limit) {
            Set(self.missing.map(\.index)).isDisjoint(with: machines.map(\.index))
        }
    }

    /// The machines whose nodes are up, not paused, and have joined the cluster, in order.
    package var running: [SimulatedNode] {
        self.machines.filter { machine in
            !machine.isPaused && self.node(on: machine)?.cluster.isStarted == true
        }
    }

    /// Returns the machine whose replica acts as the leader of a group in the highest term, if any.
    package func leader(of group: GroupID) async -> SimulatedNode? {
        var best: (term: Term, machine: SimulatedNode)?
        for machine in self.running {
            guard let meta = self.node(on: machine)?.meta else { continue }
            let statuses = await self.run(on: machine) { await meta.groupStatuses() } ?? []
            for (id, status) in statuses
            where id == group && status.role == .leader && status.term > best?.term ?? .zero {
                best = (status.term, machine)
            }
        }
        return best?.machine
    }

    /// Runs `work` in a machine's process. Returns `nil` if the process dies or the timeout passes
    /// first, in which case the work may or may not have been done.
    package func run<Value: Sendable>(
        on machine: SimulatedNode, timeout: Duration = .seconds(40),
        _ work: @escaping @Sendable () async -> Value
    ) async -> Value? {
        let environment = machine.environment
        return await withUnsafeContinuation { (caller: UnsafeContinuation<Value?, Never>) in
            // Unlike a `OneShot`, this keeps waiting when the caller is cancelled.
            let waiter = Mutex(Optional(caller))
            environment.simulatedLoops[0].spawn {
                let value = await work()
                waiter.withLock { $0.take() }?.resume(returning: value)
            }
            self.simulator.loop.spawn {
                await self.simulator.poll(every: .milliseconds(20), within: timeout) {
                    !environment.isAlive || waiter.withLock { $0 == nil }
                }
                waiter.withLock { $0.take() }?.resume(returning: nil)
            }
        }
    }
}

extension NodeError {
    /// Whether a restart may succeed without an operator's help.
    fileprivate var isTransient: Bool {
        switch self {
        case .file, .store, .cannotListen, .stopped: true
        case .identity, .cannotJoin, .foreignData, .unknownFormat, .dataGone, .notMounted, .damaged,
            .diskFailing,
            .unsupportedVersion:
            false
        }
    }
}

/// The configuration of a simulated cluster.
package struct SimulatedClusterSettings: Sendable {
    /// The number of nodes: 1, or at least 3.
    package var nodeCount = 5
    /// Whether nodes beyond the initial voters also have the meta role, and so can become voters.
    package var hasSpareVoters = false
    /// Whether nodes dial each other by host name, and so depend on the `NameServer`.
    package var usesNames = false
    /// The newest cluster version that the nodes support, until `install` changes it.
    package var release = ClusterVersion.supported.upperBound
    package var zones = ["a", "a", "b", "b", "c"]
    /// The buckets that clients will create. Only their slots are assigned to groups, because
    /// 65,536 rows on every replica would dominate a short run.
    package var buckets = ["photos", "simulated"].compactMap { BucketName($0) }
    /// Assigns all slots anyway, for names that aren't known in advance.
    package var hasAllSlots = false
    /// Uses small chunks and a small cache, so that short runs split bodies and evict slices.
    package var access: ObjectAccessSettings
    /// Keeps logs short, so that followers fall behind the cached entries and logs are truncated.
    package var log: MetaLogSettings
    package var edge = EdgeSettings()
    package var cacheCertificate = ACMETarget()
    package var logLevel = LogLevel.info
    package var segmentBytes: UInt64 = 2 << 20
    package var reserveBytes: UInt64 = 1 << 20
    package var disk = DiskSpaceSettings()
    package var diskBytes: UInt64 = 64 << 30
    /// The sizes of each node's chunk disks. Without any, its chunks are on the root disk.
    package var chunkDisks: [UInt64] = []
    package var chunkDiskConditions = DiskConditions()
    /// Uses short grace periods, so that deletions finish within a run and race with slow readers
    /// and uploads.
    package var sweep: SweepSettings
    package var placement = PlacementSettings()
    package var slotMoves = SlotMoveSettings()
    package var dataGroups = NewCluster.defaultDataGroups
    package var maintenance: MaintenanceSettings

    package init() {
        self.access = ObjectAccessSettings()
        self.access.inlineBytes = 4 << 10
        self.access.chunkBytes = 256 << 10
        self.access.cacheBytes = 2 << 20
        self.access.intakeBudgetBytes = 4 << 20
        self.log = MetaLogSettings()
        self.log.flushBytes = 32 << 10
        self.log.entriesKept = 8
        self.log.cachedBytes = 4 << 10
        self.sweep = SweepSettings()
        self.sweep.grace = .seconds(4)
        self.sweep.graceWhenFull = .seconds(2)
        self.sweep.period = .milliseconds(500)
        self.sweep.recountPeriod = .seconds(10)
        // Tests that count a request's work would count a comparison too.
        self.sweep.comparisonDelay = self.sweep.comparisonPeriod
        self.disk.ballastBytes = 128 << 10
        self.disk.lowSpaceBytes = 512 << 10
        self.sweep.uploadTimeout = .seconds(30)
        self.placement.grace = .seconds(2)
        self.placement.period = .seconds(1)
        self.access.uploadLifetime = .seconds(18)
        self.maintenance = MaintenanceSettings()
        self.maintenance.pullPeriod = .milliseconds(500)
        self.maintenance.orphanGrace = .seconds(20)
        self.maintenance.scanPeriod = .seconds(2)
        self.maintenance.stepPause = .milliseconds(50)
        self.maintenance.firstHoldingsCheck = .seconds(2)
        self.maintenance.holdingsCheckPeriod = .seconds(60)
        self.maintenance.chunksPerStep = 16
    }

    var nodeOptions: NodeOptions {
        var options = NodeOptions(
            identityDirectory: SimulatedCluster.identityDirectory,
            dataDirectory: SimulatedCluster.dataDirectory)
        options.access = self.access
        options.edge = self.edge
        options.acme = self.cacheCertificate
        options.log = self.log
        options.logLevel = self.logLevel
        options.segmentBytes = self.segmentBytes
        options.reserveBytes = self.reserveBytes
        options.sweep = self.sweep
        options.slotMoves = self.slotMoves
        options.placement = self.placement
        options.disk = self.disk
        options.disks = self.chunkDisks.indices.map {
            "\(SimulatedNode.mountDirectory)/\($0 + 1)"
        }
        options.maintenance = self.maintenance
        return options
    }
}
