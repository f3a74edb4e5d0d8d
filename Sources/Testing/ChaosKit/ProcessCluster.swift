// ChaosKit runs clusters of real `holdfast` processes and injects faults with signals and proxies,
// for holdfast-chaos and for tests. Start with `ProcessCluster`, which manages the processes, and
// the scenarios `KillNodes`, `Failover`, `Partitions`, `NoisyNeighbor` and `MachineScenario`.
// ops/reference/promises.md lists the promises (P1, P2, …) that the scenarios check.

import APITesting
import FileClient
import Health
import IORuntime
import Primitives

/// A local cluster of child processes, each with its own directory and loopback ports.
///
/// The nodes die with this process, however it exits.
package actor ProcessCluster: TestCluster {
    /// The cluster's configuration.
    @Memberwise package struct Plan: Sendable {
        /// The path of the `holdfast` executable.
        package var program: String
        /// The cluster's directory, which must not exist yet.
        package var directory: String
        package var nodeCount = 5
        /// Extra arguments for `holdfast server`.
        package var nodeArguments: [String] = []
        /// A command that runs in the node's directory, and then executes its further arguments.
        /// It needs `program` and `directory` to be absolute paths.
        package var launcher: [String] = []
        /// An older `holdfast`, which creates the cluster, and runs each node until `install`.
        package var oldProgram: String? = nil

        var firstProgram: String { self.oldProgram ?? self.program }
    }

    private static let portTries = 20
    /// The candidate base ports, which are below Linux's ephemeral range (32768 and up).
    private static let basePorts: ClosedRange<UInt64> = 10_000...31_000
    /// The offsets of a node's listeners from the base port, before adding the node's ID.
    private static let portOffsets = [0, 100, peerPortOffset, 400]
    private static let peerPortOffset = 200
    /// Allows for a node's graceful shutdown of at most 10 s, and for closing its stores.
    private static let drainTimeout: Duration = .seconds(20)
    private static let killTimeout: Duration = .seconds(10)
    private static let readinessPause: Duration = .milliseconds(50)
    private static let logTailBytes = 2_000

    package nonisolated let plan: Plan
    package nonisolated let variables: ClusterVariables
    package nonisolated let environment: RealEnvironment
    package nonisolated let loop: any EventLoop
    package nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }
    package nonisolated let timeline: Timeline
    private let statuses: StatusClient
    private var processes: [NodeID: ChildProcess] = [:]
    private var installed: [NodeID: String] = [:]

    private init(_ plan: Plan, variables: ClusterVariables, in environment: RealEnvironment) {
        self.plan = plan
        self.variables = variables
        self.environment = environment
        self.loop = environment.loops[0]
        self.timeline = Timeline(on: environment.loops[0])
        self.statuses = StatusClient(environment, loop: environment.loops[0])
    }

    /// Runs `holdfast init` on free ports, without starting any node. The caller must be on the
    /// environment's first loop.
    ///
    /// - Throws: `.noFreePorts`, or `.expected` with the program's message.
    package static func create(
        _ plan: Plan, in environment: RealEnvironment
    ) async throws -> ProcessCluster {
        let base = try Self.freeBasePort(plan.nodeCount, environment)
        let zones = (1...plan.nodeCount).map { "node-\($0)" }.joined(separator: ",")
        let options = ["--nodes", "\(plan.nodeCount)", "--base-port", "\(base)", "--zones", zones]
        try await environment.execute(
            plan.firstProgram, ["init", "--dir", plan.directory] + options)
        let text = try await environment.text(of: plan.directory + "/env")
        guard let variables = ClusterVariables(text: text) else {
            throw ChaosError.expected("a valid env file:\n\(text)")
        }
        return ProcessCluster(plan, variables: variables, in: environment)
    }

    package nonisolated var clientEnvironment: any Environment { self.environment }

    package nonisolated var nodes: [NodeID] {
        (1...self.plan.nodeCount).map { NodeID(UInt32($0)) }
    }

    package nonisolated func directory(of node: NodeID) -> String {
        "\(self.plan.directory)/node-\(node)"
    }

    /// Returns a client of the given nodes' edges, or of all edges.
    package nonisolated func client(
        edgesOf nodes: [NodeID]? = nil, attempts: EdgeAttempts.Limits = EdgeAttempts.Limits()
    ) -> FileClient {
        var options = self.variables.clientOptions(edges: nodes?.map(Self.position))
        options.attempts = attempts
        return FileClient(self.environment, loop: self.loop, options: options)
    }

    /// Returns the address of a node's plain HTTP listener.
    package nonisolated func edge(of node: NodeID) -> EdgeAddress {
        self.variables.edges[Self.position(of: node)]
    }

    /// Returns the address at which a node listens for its peers.
    package nonisolated func peerAddress(of node: NodeID) -> SocketAddress {
        let edge = self.edge(of: node).address
        return SocketAddress(host: edge.host, port: edge.port + UInt16(Self.peerPortOffset))
    }

    /// Returns the first user's password.
    package func administratorPassword() async throws -> String {
        let path = self.plan.directory + "/admin-password"
        return try await self.environment.text(of: path).filter { !$0.isNewline }
    }

    /// Sets the addresses at which `node` dials the other nodes, from its next start.
    package func setPeers(
        of node: NodeID, to address: @Sendable (NodeID) -> SocketAddress
    ) async throws {
        let path = self.directory(of: node) + "/identity/node.conf"
        let routes = self.nodes.filter { $0 != node }.map { "\($0)@\(address($0))" }
        let kept = try await self.environment.text(of: path).split(separator: "\n")
            .filter { !$0.hasPrefix("routes =") }
        let text = kept.joined(separator: "\n") + "\nroutes = \(routes.joined(separator: ","))\n"
        try await self.write(text, to: path)
    }

    /// Replaces a file's content.
    func write(_ text: String, to path: String) async throws {
        try await self.environment.withFiles { files in
            try files.replace(path, with: Array(text.utf8))
        }
    }

    /// Returns the options that give a joining node the ports of `node`.
    nonisolated func listenerArguments(of node: NodeID, host: String = "127.0.0.1") -> [String] {
        let port = Int(self.edge(of: node).address.port)
        return zip(["http", "admin", "peer", "https"], Self.portOffsets)
            .flatMap { ["--\($0)-listen", "\(host):\(port + $1)"] }
    }

    private static func position(of node: NodeID) -> Int { Int(node.rawValue) - 1 }

    // MARK: - Starting and stopping

    func program(of node: NodeID) -> String { self.installed[node] ?? self.plan.firstProgram }

    /// Sets the program that a node runs from its next start.
    func install(_ program: String, on node: NodeID) { self.installed[node] = program }

    /// Starts a node's process without waiting for it to be ready.
    package func start(_ node: NodeID, arguments: [String] = []) async throws {
        if let process = self.processes[node], process.isRunning {
            throw ChaosError.alreadyRunning(node)
        }
        let directory = self.directory(of: node)
        let log = directory + "/log"
        let server =
            [self.program(of: node), "server", "--identity", directory + "/identity"]
            + ["--data", directory + "/data", "--space-warning-percent", "100"]
            + self.plan.nodeArguments
        // The nodes share this machine.
        var defaults = ["HOLDFAST_MEMORY": "1G"]
        if self.plan.oldProgram != nil {
            // chaos/tools/upgrade-steps tries to join with it.
            defaults["HOLDFAST_CLUSTER_SECRET"] = "the-secret-of-the-upgrade-scenario"
        }
        // Only a process itself can ask to die with its parent. setpriv does that, so the program
        // under test needs no support for it.
        let command = ChildCommand(
            program: "setpriv",
            arguments: ["--pdeathsig", "KILL"] + self.plan.launcher + server + arguments,
            environment: ProgramEnvironment.variables.merging(defaults) { own, _ in own },
            workingDirectory: self.plan.launcher.isEmpty ? nil : directory,
            output: .appended(path: log), errors: .appended(path: log))
        self.processes[node] = try await self.environment.start(command)
    }

    /// Starts all nodes that aren't running, and waits until all are ready.
    package func startAll() async throws {
        for node in self.nodes where !(self.processes[node]?.isRunning ?? false) {
            try await self.start(node)
        }
        try await self.awaitReady(self.nodes)
    }

    /// Sends SIGKILL to all the given nodes at once, and waits for them to exit.
    package func kill(_ nodes: [NodeID]) async throws {
        for node in nodes where self.processes[node]?.send(.kill) != true {
            throw ChaosError.notRunning(node)
        }
        for node in nodes { _ = try await self.awaitExit(node, within: Self.killTimeout) }
    }

    /// Suspends a node with SIGSTOP until `resume`. Its connections stay open.
    package func pause(_ node: NodeID) throws {
        guard self.processes[node]?.send(.stop) == true else { throw ChaosError.notRunning(node) }
    }

    package func resume(_ node: NodeID) throws {
        guard self.processes[node]?.send(.continue) == true else {
            throw ChaosError.notRunning(node)
        }
    }

    /// Sends SIGTERM to a node, and waits for its graceful shutdown.
    package func terminate(_ node: NodeID) async throws -> ChildProcess.ExitStatus {
        guard let process = self.processes[node], process.send(.terminate) else {
            throw ChaosError.notRunning(node)
        }
        return try await self.awaitExit(node, within: Self.drainTimeout)
    }

    /// Waits for a node to exit.
    ///
    /// - Throws: `.didNotExit` after the timeout, or `.notRunning` if the node wasn't started.
    package func awaitExit(
        _ node: NodeID, within timeout: Duration
    ) async throws -> ChildProcess.ExitStatus {
        guard let process = self.processes[node] else { throw ChaosError.notRunning(node) }
        guard let status = await process.exitStatus(by: self.loop.now + timeout) else {
            throw ChaosError.didNotExit(node)
        }
        self.processes[node] = nil
        return status
    }

    /// Kills all running nodes, at the end of a test or scenario.
    package func killAll() async {
        let running = self.processes.sorted { $0.key < $1.key }.map(\.value)
        self.processes = [:]
        for process in running { process.send(.kill) }
        for process in running {
            _ = await process.exitStatus(by: self.loop.now + Self.killTimeout)
        }
    }

    // MARK: - Status

    /// Waits until the nodes report that they are ready.
    ///
    /// - Throws: `.notReady` after the timeout, or `.exited` if any node exits.
    package func awaitReady(
        _ nodes: [NodeID], within timeout: Duration = .seconds(60)
    ) async throws {
        let deadline = self.loop.now + timeout
        var waiting = nodes
        while true {
            for node in waiting where self.processes[node] == nil {
                throw ChaosError.notRunning(node)
            }
            try await self.checkAllRunning()
            let answers = await self.statuses(of: waiting)
            waiting = zip(waiting, answers).filter { !($1?.ready ?? false) }.map(\.0)
            guard let first = waiting.first else { return }
            guard self.loop.now < deadline else {
                throw ChaosError.notReady(waiting, log: await self.logTail(of: first))
            }
            try await self.wait(for: Self.readinessPause)
        }
    }

    /// Returns a node's process ID, or `nil` if it isn't running.
    func processID(of node: NodeID) -> Int32? {
        self.processes[node].flatMap { $0.isRunning ? $0.processID : nil }
    }

    /// Returns what `holdfast status` shows, or `nil` if no node responds.
    func status() async -> ClusterStatus? {
        try? await self.statuses.status(at: self.variables.adminAddresses)
    }

    /// Throws `.exited` if a node has exited unexpectedly.
    package func checkAllRunning() async throws {
        let ended = self.processes.sorted { $0.key < $1.key }.first { !$0.value.isRunning }
        guard let node = ended?.key else { return }
        let status = try await self.awaitExit(node, within: Self.killTimeout)
        throw ChaosError.exited(node, status, log: await self.logTail(of: node))
    }

    /// Returns each node's status, or `nil` for a node that doesn't respond.
    package func statuses(of nodes: [NodeID]) async -> [NodeReport?] {
        let addresses = nodes.map { self.variables.adminAddresses[Self.position(of: $0)] }
        return await self.statuses.reports(at: addresses).map { try? $0.get() }
    }

    /// Returns the end of a node's log.
    package func logTail(of node: NodeID) async -> String {
        do {
            let path = self.directory(of: node) + "/log"
            let text = try await self.environment.text(of: path)
            return String(decoding: text.utf8.suffix(Self.logTailBytes), as: UTF8.self)
        } catch { return "(\(error))" }
    }
}

extension ProcessCluster {
    /// Returns a base port for which all ports of all nodes are currently free.
    private static func freeBasePort(
        _ nodeCount: Int, _ environment: RealEnvironment
    ) throws -> UInt16 {
        let seed = environment.randomNumber()
        var generator = SeededGenerator(seed: seed)
        for _ in 0..<Self.portTries {
            let base = UInt16(UInt64.random(in: Self.basePorts, using: &generator))
            let ports = Self.portOffsets.flatMap { offset in
                (1...nodeCount).map { base + UInt16(offset + $0) }
            }
            if ports.allSatisfy({ Self.isFree($0, environment) }) { return base }
        }
        throw ChaosError.noFreePorts(tries: Self.portTries)
    }

    private static func isFree(_ port: UInt16, _ environment: RealEnvironment) -> Bool {
        do throws(StreamError) {
            let address = SocketAddress(host: "127.0.0.1", port: port)
            try environment.listen(on: address, loop: environment.loops[0]).close()
            return true
        } catch { return false }
    }
}
