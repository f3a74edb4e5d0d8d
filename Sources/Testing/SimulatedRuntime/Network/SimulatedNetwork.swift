import IORuntime
import Primitives

/// The network between the machines, including their TCP stacks.
///
/// A connection never loses, duplicates or reorders bytes. Packet loss causes delay, and bytes that
/// cannot be delivered wait until the path heals or the connection ends. Messages are reordered
/// only across connections, and duplicated only by retries after a reset.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedNetwork: @unchecked Sendable {
    /// The conditions of every path between two machines.
    package var conditions = NetworkConditions.local

    /// The maximum number of unread bytes in one direction of a connection.
    package var streamBufferBytes = 256 << 10

    /// The probability that a read or write transfers fewer bytes than it could (0...1).
    package var shortTransferProbability = 0.05

    /// The addresses that `Environment.resolve` returns for each name.
    package var names = ["localhost": ["127.0.0.1"]]

    /// Answers for the machines' own names. `heal` keeps its state.
    package var nameServer = NameServer.healthy {
        didSet { self.simulator.note("network", "the name server is \(self.nameServer)") }
    }

    /// Delays what the server sends on each new connection, once its client has sent `text` in one
    /// write. This puts the events of two connections in a known order.
    package var delayedResponses: (text: String, delay: Duration)?

    /// The maximum length of a listener's accept queue. Further SYNs are dropped.
    package static let backlogLimit = 1024

    /// The packets sent so far. Each write to a stream is one, whatever its size.
    package private(set) var packetCount = 0

    unowned let simulator: Simulator
    var generator: SeededGenerator

    private var blocked: Set<NetworkPath> = []
    private var cloggedUntil: [NetworkPath: Instant] = [:]
    /// The loss probabilities of paths that lose more than `conditions` says.
    private var losses: [NetworkPath: Double] = [:]
    /// The one-way delay of each machine, and the bytes that were sent to it.
    private var delays: [Int: Duration] = [:]
    private var received: [Int: Int] = [:]
    /// How many bytes the connections that each machine opens carry before they are reset.
    private var cuts: [Int: Range<Int>] = [:]
    /// The bytes per second of the lines that all paths from or to one machine share.
    private var lineRates: [NetworkPath: Int] = [:]
    private var busyUntil: [NetworkPath: Instant] = [:]
    private var machines: [String: SimulatedNode] = [:]
    private var listeners: [ListeningPoint: [ListeningSocket]] = [:]
    /// The connections in order of creation.
    private var connections: [SimulatedConnection] = []
    private var pruneAtCount = 64
    private var lastEphemeralPort: UInt16 = 32_767

    private struct ListeningPoint: Hashable {
        let machine: Int
        let port: UInt16
    }

    init(_ simulator: Simulator, _ generator: SeededGenerator) {
        self.simulator = simulator
        self.generator = generator
    }

    func attach(_ node: SimulatedNode) {
        invariant(self.machines[node.host] == nil, "no two machines share an address")
        self.machines[node.host] = node
        self.names[node.name + NameServer.suffix] = [node.host]
    }

    func discard() {
        self.connections = []
        self.listeners = [:]
        self.machines = [:]
    }
}

// MARK: - Faults

extension SimulatedNetwork {
    package enum Direction: Sendable, Equatable {
        case bothWays
        /// Only packets from the first side to the second are blocked.
        case oneWay
    }

    /// Silently blocks all paths between two sets of machines.
    package func partition(
        _ first: [SimulatedNode], from second: [SimulatedNode], _ direction: Direction = .bothWays
    ) {
        let names = { (nodes: [SimulatedNode]) in nodes.map(\.name).joined(separator: ",") }
        let arrow = direction == .bothWays ? "<-/->" : "-/->"
        self.simulator.note("network", "partition \(names(first)) \(arrow) \(names(second))")
        for a in first {
            for b in second where a !== b {
                self.blocked.insert(NetworkPath(from: a.index, to: b.index))
                if direction == .bothWays {
                    self.blocked.insert(NetworkPath(from: b.index, to: a.index))
                }
            }
        }
    }

    /// Makes a machine reachable only as `host` for new connections.
    package func rename(_ node: SimulatedNode, to host: String) {
        self.machines = self.machines.filter { $0.value !== node }
        self.machines[host] = node
        self.simulator.note("network", "\(node.name) is now \(host)")
    }

    /// Partitions a machine from all others.
    package func isolate(_ node: SimulatedNode) {
        self.partition([node], from: self.simulator.nodes.filter { $0 !== node })
    }

    /// Unblocks the paths between two sets of machines.
    package func heal(_ first: [SimulatedNode], _ second: [SimulatedNode]) {
        for a in first {
            for b in second {
                self.blocked.remove(NetworkPath(from: a.index, to: b.index))
                self.blocked.remove(NetworkPath(from: b.index, to: a.index))
            }
        }
        self.simulator.note("network", "partition healed")
        self.pathsChanged()
    }

    /// Makes one path lose packets with a probability (0...1). Zero ends the fault.
    package func setLoss(_ probability: Double, from: SimulatedNode, to: SimulatedNode) {
        let path = NetworkPath(from: from.index, to: to.index)
        self.losses[path] = probability > 0 ? probability : nil
        self.simulator.note("network", "loss \(from.name) -> \(to.name): \(probability)")
    }

    /// Makes all paths from and to a machine lose packets. Zero ends the fault.
    package func setLoss(_ probability: Double, at node: SimulatedNode) {
        for other in self.simulator.nodes where other !== node {
            self.setLoss(probability, from: node, to: other)
            self.setLoss(probability, from: other, to: node)
        }
    }

    /// Removes all partitions, clogs and injected packet loss.
    package func heal() {
        self.losses = [:]
        self.blocked = []
        self.cloggedUntil = [:]
        self.simulator.note("network", "healed")
        self.pathsChanged()
    }

    /// Holds back all packets on one path for `span`.
    package func clog(from: SimulatedNode, to: SimulatedNode, for span: Duration) {
        let path = NetworkPath(from: from.index, to: to.index)
        let end = self.simulator.now + span
        if let until = self.cloggedUntil[path], until >= end { return }
        self.cloggedUntil[path] = end
        self.simulator.note("network", "clogged \(from.name) -> \(to.name)")
        self.simulator.schedule(at: end) { self.pathsChanged() }
    }

    /// Resets every connection between two machines, like a firewall that has lost its state.
    package func resetConnections(between a: SimulatedNode, and b: SimulatedNode) {
        self.simulator.note("network", "reset connections between \(a.name) and \(b.name)")
        for connection in self.connections where connection.joins(a, b) {
            connection.client.resetArrived()
            connection.server.resetArrived()
        }
    }

    /// Resets each new connection from a machine after a random number of bytes. `heal` keeps this.
    package func cutConnections(from node: SimulatedNode, afterBytes range: Range<Int>) {
        self.cuts[node.index] = range
    }

    /// Silently loses the connections from a machine, as a new address does. New ones work.
    package func changeNetwork(of node: SimulatedNode) {
        self.simulator.note("network", "\(node.name) has changed its network")
        for connection in self.connections where connection.client.process.node === node {
            connection.sever()
        }
    }

    /// Adds a one-way delay to all paths from and to a machine.
    package func setDelay(_ delay: Duration, at node: SimulatedNode) {
        self.delays[node.index] = delay
    }

    /// Limits what a machine sends to all others together, or what it receives from them. The line
    /// has one queue without a limit, like the worst of home routers. `nil` removes the limit.
    package func setLine(of node: SimulatedNode, up: Int? = nil, down: Int? = nil) {
        self.lineRates[.uplink(of: node.index)] = up
        self.lineRates[.downlink(of: node.index)] = down
    }

    /// Returns the total size of the packets that were sent to a machine.
    package func receivedBytes(of node: SimulatedNode) -> Int { self.received[node.index] ?? 0 }

    package func connectionCount(between a: SimulatedNode, and b: SimulatedNode) -> Int {
        self.connections.count { !$0.isOver && $0.joins(a, b) }
    }

    /// The number of connections that are not fully closed.
    package var connectionCount: Int {
        self.prune()
        return self.connections.count
    }
}

// MARK: - Packets and connections

extension SimulatedNetwork {
    func isBlocked(_ path: NetworkPath) -> Bool {
        let nodes = self.simulator.nodes
        if nodes[path.to].isPaused || !nodes[path.to].hasPower { return true }
        if nodes[path.from].isPaused || !nodes[path.from].hasPower { return true }
        if !self.blocked.isEmpty, self.blocked.contains(path) { return true }
        guard !self.cloggedUntil.isEmpty, let until = self.cloggedUntil[path] else { return false }
        return until > self.simulator.now
    }

    /// Returns the arrival time of a packet sent now. Each loss adds a retransmission timeout,
    /// which starts at 200 ms and doubles.
    func arrival(on path: NetworkPath, sizeBytes: Int) -> Instant {
        let conditions = self.conditions(of: path)
        var time = self.simulator.now
        func pass(_ line: NetworkPath, at rate: Int?) {
            guard let rate else { return }
            let start = max(time, self.busyUntil[line] ?? time)
            time = start + .nanoseconds(Int64(sizeBytes) * 1_000_000_000 / Int64(max(rate, 1)))
            self.busyUntil[line] = time
        }
        pass(path, at: conditions.bytesPerSecond)
        if !self.lineRates.isEmpty, path.from != path.to {
            for line in [NetworkPath.uplink(of: path.from), .downlink(of: path.to)] {
                pass(line, at: self.lineRates[line])
            }
        }
        time = time + self.generator.duration(in: conditions.delay)
        if let delay = self.delays[path.from] ?? self.delays[path.to] { time = time + delay }
        self.received[path.to, default: 0] += sizeBytes
        self.packetCount += 1
        var pause = Duration.milliseconds(200)
        for _ in 0..<5 where self.generator.chance(conditions.lossProbability) {
            time = time + pause
            pause = pause + pause
        }
        return time
    }

    private func conditions(of path: NetworkPath) -> NetworkConditions {
        guard path.from != path.to else { return .loopback }
        guard !self.losses.isEmpty, let loss = self.losses[path] else { return self.conditions }
        var conditions = self.conditions
        conditions.lossProbability = max(conditions.lossProbability, loss)
        return conditions
    }

    /// Returns how many of `count` bytes one call transfers: usually all, and at least one.
    func transferSize(of count: Int) -> Int {
        guard count > 1, self.generator.chance(self.shortTransferProbability) else { return count }
        return 1 + self.generator.below(count)
    }

    func machine(_ host: String, from node: SimulatedNode) -> SimulatedNode? {
        switch host {
        case "127.0.0.1", "::1", "localhost": node
        default: self.machines[host]
        }
    }

    func nextEphemeralPort() -> UInt16 {
        self.lastEphemeralPort =
            self.lastEphemeralPort == .max ? 32_768 : self.lastEphemeralPort + 1
        return self.lastEphemeralPort
    }

    func add(_ connection: SimulatedConnection) {
        if self.connections.count >= self.pruneAtCount {
            self.prune()
            self.pruneAtCount = max(64, 2 * self.connections.count)
        }
        self.connections.append(connection)
        if let range = self.cuts[connection.client.process.node.index] {
            connection.cut(afterBytes: range.lowerBound + self.generator.below(range.count))
        }
        if let (text, delay) = self.delayedResponses {
            connection.delayResponses(to: text, by: delay)
        }
    }

    private func prune() { self.connections.removeAll { $0.isOver } }
}

// MARK: - Listening

extension SimulatedNetwork {
    func listen(
        on address: SocketAddress, for process: SimulatedEnvironment, loop: SimulatedLoop
    ) throws(StreamError) -> ListeningSocket {
        let node = process.node
        let isOwn =
            ["0.0.0.0", "::", node.host].contains(address.host)
            || self.machine(address.host, from: node) === node
        // EADDRNOTAVAIL
        guard isOwn else { throw .system(call: "bind", errno: 99) }
        var point = ListeningPoint(machine: node.index, port: address.port)
        if address.port == 0 {
            repeat {
                point = ListeningPoint(machine: node.index, port: self.nextEphemeralPort())
            } while self.listeners[point] != nil
        }
        let listener = ListeningSocket(
            self, process, loop, SocketAddress(host: address.host, port: point.port))
        self.listeners[point, default: []].append(listener)
        return listener
    }

    /// Returns a listener on the port, chosen at random if several loops share it.
    func listener(on node: SimulatedNode, port: UInt16) -> ListeningSocket? {
        let point = ListeningPoint(machine: node.index, port: port)
        return self.generator.pick(self.listeners[point] ?? [])
    }

    func remove(_ listener: ListeningSocket) {
        let point = ListeningPoint(
            machine: listener.process.node.index, port: listener.address.port)
        self.listeners[point]?.removeAll { $0 === listener }
        if self.listeners[point]?.isEmpty == true { self.listeners[point] = nil }
    }
}

// MARK: - Machine events

extension SimulatedNetwork {
    /// Resumes stalled connections, in order of creation.
    func pathsChanged() {
        for connection in self.connections { connection.pathsChanged() }
    }

    /// Closes the sockets of a dead process.
    func processDied(_ process: SimulatedEnvironment) {
        self.removeListeners(of: process)
        for connection in self.connections {
            for end in connection.ends where end.process === process { end.close() }
        }
    }

    /// Drops a machine's sockets without notifying their peers.
    func lostPower(_ node: SimulatedNode) {
        self.removeListeners(of: node.environment)
        for connection in self.connections {
            for end in connection.ends where end.process.node === node { end.vanish() }
            if connection.server.process.node === node { connection.client.scheduleKeepalive() }
        }
    }

    private func removeListeners(of process: SimulatedEnvironment) {
        // The entries are independent, so the dictionary's order doesn't matter.
        for point in self.listeners.keys where point.machine == process.node.index {
            self.listeners[point] = nil
        }
    }
}
