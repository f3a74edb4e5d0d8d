import APITesting
internal import CSeededRandom
import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Node
import Primitives
import Settings
import SimulatedRuntime
import Synchronization

/// Machines that run what `holdfast server` does, from empty volumes and with the same variables.
/// They use real TLS, because the proof of the secret and the certificates are part of founding.
///
/// Methods that let time pass run the simulator, so call them from outside it. They throw
/// `FoundingViolation` if `VolumeChecker` objects, a node fails to start, or a wait times out.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class IdenticalNodes: TestCluster, @unchecked Sendable {
    private final class Outcome<Value: Sendable>: Sendable {
        let value = Mutex<Value?>(nil)
    }

    private static let accessKey = "simulated"
    private static let secretKey = "secretOfTheSimulatedCluster"
    private static let pollInterval: Duration = .milliseconds(500)
    /// Less than the time after which any silent node loses its votes and chunks.
    private static let timeout: Duration = .seconds(240)

    package let simulator: Simulator
    package let machines: [SimulatedNode]
    package let clientEnvironment: any Environment
    /// The environment variables of the nodes that start from now on.
    package var variables: [String: String]
    private var checker: VolumeChecker
    /// The node of each machine's last process, once that has started, by the machine's index.
    private var nodes: [Int: Node] = [:]
    /// The indexes of the machines whose last process has yet to get or read its identity.
    private(set) var waiting: Set<Int> = []
    /// The acknowledged objects. Their keys are their indexes.
    private var bodies: [[UInt8]] = []

    /// Plays a script on machines that are stopped at first, and then discards them.
    package static func run<Value>(
        count: Int, seed: UInt64, _ script: (IdenticalNodes) throws -> Value
    ) rethrows -> Value {
        // The length of a signature is random, and would change the schedule.
        holdfast_seeded_random_begin(seed)
        defer { holdfast_seeded_random_end() }
        let nodes = IdenticalNodes(count: count, Simulator(seed: seed))
        defer { nodes.simulator.discard() }
        return try script(nodes)
    }

    private init(count: Int, _ simulator: Simulator) {
        let machines = (1...count).map { simulator.makeNode("n\($0)", host: "10.0.0.\($0)") }
        for machine in machines { machine.crash() }
        let names: [String] = machines.map { $0.name + NameServer.suffix }
        self.simulator = simulator
        self.machines = machines
        self.clientEnvironment = simulator.makeNode("client", host: "10.0.1.1").environment
        self.checker = VolumeChecker(machines)
        self.variables = [
            "HOLDFAST_PEERS": names.joined(separator: ","),
            "HOLDFAST_CLUSTER_SECRET": "5f1c0e7a9b3d48e2a6c4f08d17b95e3c",
            "HOLDFAST_HTTP_LISTEN": "0.0.0.0:\(SimulatedIdentities.edgePort)",
            "HOLDFAST_ADMIN_LISTEN": "0.0.0.0:\(SimulatedIdentities.adminPort)",
            "HOLDFAST_INITIAL_ACCESS_KEY": Self.accessKey,
            "HOLDFAST_INITIAL_SECRET_KEY": Self.secretKey,
            "HOLDFAST_INITIAL_BUCKETS": "photos",
        ]
    }

    // MARK: Processes and volumes

    /// Starts those of the machines that are stopped.
    package func start(_ machines: some Sequence<SimulatedNode>) throws {
        var read = SimulatedClusterSettings().nodeOptions
        try read.read(
            SettingSources(options: try OptionParser().parse([]), variables: self.variables))
        read.founding.dataGroups = 1
        read.founding.partitionBits = SimulatedIdentities.partitionBits
        let options = read
        for machine in machines where !machine.isRunning {
            self.nodes[machine.index] = nil
            self.waiting.insert(machine.index)
            machine.restart().loops[0].spawn { await self.serve(on: machine, options) }
        }
    }

    private func serve(on machine: SimulatedNode, _ options: NodeOptions) async {
        let environment = machine.environment
        let setup = NodeSetup(options, machine: machine.name, in: environment)
        // The rows of all 65,536 slots would take nine tenths of a run.
        func keepingUsedSlots(_ whole: Bootstrap) -> Bootstrap {
            let used: [Slot?] = [
                whole.firstAccessKey.id.slot, AccountPolicy.slot, NewCluster.administrator.slot,
                BucketName("photos")?.slot,
            ]
            let table = whole.groupTable
            let slots = Set(used.compactMap { $0 }).sorted().map {
                SlotAssignment(slots: SlotRange(first: $0, last: $0), group: GroupID(1))
            }
            return Bootstrap(
                cluster: whole.cluster, firstAccessKey: whole.firstAccessKey, urlKey: whole.urlKey,
                nodes: whole.nodes, layout: whole.layout,
                groupTable: GroupTable(version: table.version, groups: table.groups, slots: slots))
        }
        do {
            let read = try await setup.identity(joining: nil)
            let identity = NodeIdentity(
                configuration: read.configuration, authority: read.authority, node: read.node,
                server: read.server, intermediate: read.intermediate, masterKeys: read.masterKeys,
                bootstrap: read.bootstrap.map(keepingUsedSlots), administrator: read.administrator,
                buckets: read.buckets, isNewcomer: read.isNewcomer)
            self.waiting.remove(machine.index)
            let security = try NodeSecurity(identity, in: environment)
            let node = try await Node.start(
                identity, options, security: security, in: environment,
                stores: SimulatedStoreFactory(machine), admin: setup.admin)
            _ = try await setup.started(with: identity.configuration)
            self.nodes[machine.index] = node
        } catch {
            guard environment.isAlive else { return }
            self.simulator.fail(.violated("\(machine.name) failed to start: \(error)"))
        }
    }

    /// Adds a stopped machine that isn't among `machines`, with empty or copied volumes.
    package func addMachine(_ name: String, copying original: SimulatedNode? = nil) -> SimulatedNode
    {
        let machine = self.simulator.makeNode(name, host: "10.0.9.\(self.simulator.nodes.count)")
        machine.crash()
        if let original { machine.restoreDisk(original.snapshotDisk()) }
        return machine
    }

    /// Starts added machines under their own names, with further variables.
    package func start(apart added: [SimulatedNode], with more: [String: String]) throws {
        let common = self.variables
        defer { self.variables = common }
        for machine in added {
            self.variables = common.merging(more) { $1 }
            self.variables["HOLDFAST_HOST"] = machine.name + NameServer.suffix
            try self.start([machine])
        }
    }

    /// Kills a machine's process, and empties its data volume, or both volumes.
    package func empty(_ machine: SimulatedNode, keepsIdentity: Bool = false) throws {
        machine.crash()
        try self.checker.inspect()
        var directories = [SimulatedCluster.dataDirectory]
        if !keepsIdentity { directories.append(SimulatedCluster.identityDirectory) }
        for directory in directories {
            self.simulator.note(machine.name, "\(directory) emptied")
            try machine.externalFiles.removeTree(directory)
            self.checker.emptied(directory, on: machine)
        }
        try machine.externalFiles.syncDirectory("/")
    }

    /// Cuts machines off from the other nodes, but not from each other or the client.
    package func isolate(_ group: [SimulatedNode]) {
        let others = self.machines.filter { other in !group.contains { $0 === other } }
        self.simulator.network.partition(group, from: others)
    }

    /// Returns the node ID on each machine's volume, or `nil` where there is none.
    package func nodeIDs() throws -> [UInt32?] {
        try self.machines.map { try VolumeChecker.configuration(on: $0)?.node.rawValue }
    }

    /// Whether every machine runs a node that has reached its cluster.
    var haveJoined: Bool {
        self.machines.allSatisfy { $0.isRunning && self.nodes[$0.index]?.cluster.isStarted == true }
    }

    // MARK: Time

    /// Runs the simulation for a time, or until a condition holds, and checks the volumes.
    package func pass(_ span: Duration, until condition: @escaping () -> Bool = { false }) throws {
        let outcome = self.simulator.run(for: span, until: condition)
        try self.checker.inspect()
        // The simulator is idle while all machines are stopped.
        let normal: [SimulationOutcome.Ending] = [.finished, .timeLimit, .idle]
        guard normal.contains(outcome.ending) else { throw FoundingViolation("\(outcome.ending)") }
        guard outcome.blockingCallsOnLoops == 0 else {
            throw FoundingViolation("\(outcome.blockingCallsOnLoops) calls blocked a loop")
        }
    }

    /// Lets time pass until `obstacle` returns `nil`.
    private func wait(by end: Instant, _ obstacle: () throws -> String?) throws {
        while let reason = try obstacle() {
            guard self.simulator.now < end else { throw FoundingViolation("timed out: \(reason)") }
            try self.pass(Self.pollInterval)
        }
    }

    /// Returns the result of work in a process, or `nil` if it has none in time.
    private func perform<Value: Sendable>(
        in environment: any Environment, _ work: @escaping @Sendable () async -> Value?
    ) throws -> Value? {
        let outcome = Outcome<Value?>()
        environment.loops[0].spawn {
            let value = await work()
            outcome.value.withLock { $0 = .some(value) }
        }
        try self.pass(Self.timeout) { outcome.value.withLock { $0 != nil } }
        return outcome.value.withLock { $0 } ?? nil
    }

    // MARK: Progress

    /// Heals the network, starts all machines, and waits until their nodes are the only members
    /// and voters. Then it stores an object, and reads all objects so far through every node.
    package func settle() throws {
        self.simulator.network.heal()
        try self.start(self.machines)
        try self.awaitProbe("/startupz", within: Self.timeout)
        let end = self.simulator.now + Self.timeout
        for machine in self.machines {
            try self.wait(by: end) { try self.membershipDifference(on: machine) }
        }
        let body = self.simulator.generator.bytes(20_000)
        _ = try self.send("PUT", object: self.bodies.count, body, to: self.machines[0])
        self.bodies.append(body)
        for (key, stored) in self.bodies.enumerated() {
            for machine in self.machines {
                guard try self.send("GET", object: key, to: machine) == stored else {
                    throw FoundingViolation("\(machine.name) returns other bytes for object \(key)")
                }
            }
        }
    }

    /// Waits until every node passes a probe, such as `/readyz`.
    package func awaitProbe(_ path: String, within limit: Duration) throws {
        let end = self.simulator.now + limit
        for machine in self.machines {
            try self.wait(by: end) {
                try self.probe(path, of: machine).map { "\(path) of \(machine.name): \($0)" }
            }
        }
    }

    /// Returns why a node fails a probe on its admin port, or `nil` if it passes.
    package func probe(_ path: String, of machine: SimulatedNode) throws -> String? {
        let address = SocketAddress(host: machine.host, port: SimulatedIdentities.adminPort)
        guard let response = try self.request("GET", path, at: address) else {
            return "no response"
        }
        return response.isSuccess ? nil : response.text
    }

    private func membershipDifference(on machine: SimulatedNode) throws -> String? {
        guard let node = self.nodes[machine.index], let meta = node.meta else {
            return "\(machine.name) is starting"
        }
        let wanted: [NodeID] = self.machines.compactMap {
            self.nodes[$0.index]?.identity.configuration.node
        }.sorted()
        let members: [NodeID] = node.cluster.nodes.filter { !$0.isRemoved }.map { $0.id }.sorted()
        guard members == wanted else { return "\(machine.name) has the members \(members)" }
        let groups = node.cluster.groupTable?.groups ?? []
        let isComplete = groups.allSatisfy { group in
            group.voters.count == min(wanted.count, 5) && Set(group.voters).isSubset(of: wanted)
        }
        guard isComplete else { return "\(machine.name) has the groups \(groups)" }
        let assigned: [Configuration] = groups.filter { $0.voters.contains(node.cluster.node) }
            .map { Configuration(voters: $0.voters) }
        let actual = try self.perform(in: machine.environment) { () async -> [Configuration]? in
            let statuses = await meta.groupStatuses()
            return statuses.map { $0.status.members }
        }
        return actual == assigned ? nil : "\(machine.name) has the voters \(actual ?? [])"
    }

    /// Sends one S3 request for an object, and returns the response's body if it has succeeded.
    package func attempt(
        _ method: String, _ key: String, _ body: [UInt8] = [], at machine: SimulatedNode
    ) throws -> [UInt8]? {
        let edge = SimulatedClient.edge(of: machine)
        let response = try self.request(method, "/photos/\(key)", body, at: edge)
        return response?.isSuccess == true ? response?.body : nil
    }

    /// Sends an S3 request until the node is available, and returns the response's body.
    private func send(
        _ method: String, object key: Int, _ body: [UInt8] = [], to machine: SimulatedNode
    ) throws -> [UInt8] {
        let (path, edge) = ("/photos/\(key)", SimulatedClient.edge(of: machine))
        let subject = "\(method) \(path) through \(machine.name)"
        var result: [UInt8] = []
        try self.wait(by: self.simulator.now + Self.timeout) {
            guard let response = try self.request(method, path, body, at: edge),
                response.statusCode != 503
            else { return subject }
            guard response.isSuccess else {
                throw FoundingViolation("\(subject): \(response.text)")
            }
            result = response.body
            return nil
        }
        return result
    }

    private func request(
        _ method: String, _ path: String, _ body: [UInt8] = [], at address: SocketAddress
    ) throws -> APIResponse? {
        let client = TestClient(of: self).with(accessKey: Self.accessKey, secret: Self.secretKey)
        return try self.perform(in: self.clientEnvironment) { () async -> APIResponse? in
            do { return try await client.exchange(method, path, body: body, with: address) } catch {
                return nil
            }
        }
    }
}
