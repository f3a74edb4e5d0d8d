import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Node
import Primitives
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// Simulated nodes that use real certificates and TLS. Node n runs on 10.0.0.n.
final class TLSCluster {
    private final class ResultBox<Value: Sendable>: Sendable {
        let value = Mutex<Value?>(nil)
    }

    private let simulator = Simulator(seed: 1)
    let created: NewCluster
    private let client: SimulatedNode
    private var machines: [Int: SimulatedNode] = [:]
    private(set) var nodes: [Int: Node] = [:]

    /// Creates a cluster, and starts its nodes.
    init(nodeCount: Int) throws {
        let plans = (1...nodeCount).map { number in
            NewCluster.NodePlan(
                node: NodeID(UInt32(number)), zone: nil, host: "10.0.0.\(number)", base: 9_000,
                exposesHTTP: false, exposesAdmin: false)
        }
        var generator = SeededGenerator(seed: 7)
        self.created = try NewCluster(
            nodes: plans, dataGroups: 1, now: SimulatedNode.firstWallClock,
            password: PasswordRecord(salt: [1], costBits: 1, sha256: .init(repeating: 2, count: 32))
        ) { count in (0..<count).map { _ in UInt8.random(in: 0...255, using: &generator) } }
        self.client = self.simulator.makeNode("client", host: "10.0.1.1")
        for (index, identity) in self.created.identities.enumerated() {
            try identity.write(into: "/identity", self.machine(index + 1).environment.files)
        }
        try self.start(Array(1...nodeCount))
    }

    deinit { self.simulator.discard() }

    func machine(_ number: Int) -> SimulatedNode {
        let machine =
            self.machines[number] ?? self.simulator.makeNode("n\(number)", host: "10.0.0.\(number)")
        self.machines[number] = machine
        return machine
    }

    func identity(_ number: Int) throws -> NodeIdentity {
        try NodeIdentity.read("/identity", self.machine(number).environment.files)
    }

    func chain(_ number: Int) throws -> CertificateChain {
        try CertificateChain(pem: self.identity(number).node.certificatePEM)
    }

    func serverChain(_ number: Int) throws -> CertificateChain {
        try CertificateChain(pem: self.identity(number).server.certificatePEM)
    }

    var now: Timestamp { self.client.environment.wallClock }

    /// Runs work in a machine's process until it ends.
    func run<Value: Sendable>(
        on machine: SimulatedNode,
        _ work: @escaping @Sendable (any Environment) async throws -> Value
    ) throws -> Value {
        let (environment, box) = (machine.environment, ResultBox<Result<Value, any Error>>())
        environment.loops[0].spawn {
            let result: Result<Value, any Error>
            do { result = .success(try await work(environment)) } catch { result = .failure(error) }
            box.value.withLock { $0 = result }
        }
        _ = self.simulator.run(for: .seconds(300)) { box.value.withLock { $0 != nil } }
        return try #require(box.value.withLock { $0 }).get()
    }

    /// Runs an operator's command.
    func operate<Value: Sendable>(
        _ work: @escaping @Sendable (ClusterOperator, OperatorAuthority) async throws -> Value
    ) throws -> Value {
        let (root, configuration) = (
            self.created.authority, self.created.identities[0].configuration
        )
        defer {
            self.client.crash()
            self.client.restart()
        }
        return try self.run(on: self.client) { environment in
            let security = try TLSChannelSecurity.peers(
                identity: root.issue(
                    node: OperatorIdentity.node, roles: [], now: environment.wallClock),
                authority: root.pem.certificatePEM, cluster: root.cluster,
                now: { environment.wallClock }, isRevoked: { _ in false })
            let admin = ClusterOperator(configuration, security: security, in: environment)
            return try await work(admin, OperatorAuthority(admin, root: root.pem))
        }
    }

    /// Writes the identity of a new node, without starting it.
    func join(_ number: Int, with token: JoinToken) throws {
        try self.run(on: self.machine(number)) { environment in
            try await JoiningNode(token, identityDirectory: "/identity", in: environment).join(
                address: SocketAddress(host: "10.0.0.\(number)", port: 9201),
                serverNames: ["files.example"])
        }
    }

    /// Starts nodes, and waits until they have joined unless that is not `expected`.
    func start(_ numbers: [Int], host: String? = nil, expected: Bool = true) throws {
        for number in numbers {
            var read = try self.identity(number)
            let own = read.configuration
            read.configuration.peers[own.node] = SocketAddress(
                host: host ?? "10.0.0.\(number)", port: own.peer.port)
            let (identity, machine) = (read, self.machine(number))
            self.nodes[number] = try self.run(on: machine) { environment -> Node? in
                let security = try NodeSecurity(identity, in: environment)
                let stores = SimulatedStoreFactory(machine)
                guard own.roles == .cache else {
                    return try await Node.start(
                        identity, Self.options, security: security, in: environment, stores: stores)
                }
                _ = try await CacheNodeProcess(
                    identity, Self.options, security: security, in: environment, stores: stores)
                return nil
            }
        }
        let haveJoined = self.wait(.seconds(20)) {
            numbers.allSatisfy { self.nodes[$0].map { $0.cluster.isStarted } ?? true }
        }
        try #require(haveJoined == expected, "nodes \(numbers)")
    }

    /// Cuts the power of nodes, and brings their machines back without a process.
    func stop(_ numbers: [Int]) {
        for number in numbers {
            self.machine(number).powerCut()
            self.machine(number).restart()
        }
    }

    /// Moves all clocks.
    func skip(days: Int) {
        for machine in self.simulator.nodes { machine.jumpWallClock(by: .seconds(days * 86_400)) }
    }

    func pass(_ span: Duration) { _ = self.simulator.run(for: span) { false } }

    /// Runs the simulation until the condition holds, and returns whether it does.
    func wait(_ limit: Duration, until condition: () throws -> Bool) rethrows -> Bool {
        for _ in 0..<limit.components.seconds * 2 {
            if try condition() { return true }
            self.pass(.milliseconds(500))
        }
        return try condition()
    }

    private static var options: NodeOptions {
        let small = SimulatedClusterSettings()
        var options = NodeOptions(identityDirectory: "/identity", dataDirectory: "/data")
        (options.access, options.disk) = (small.access, small.disk)
        (options.segmentBytes, options.reserveBytes) = (small.segmentBytes, small.reserveBytes)
        return options
    }
}
