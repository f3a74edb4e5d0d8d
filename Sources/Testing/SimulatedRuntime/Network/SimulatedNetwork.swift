import IORuntime
import Primitives

/// The wires between the machines, and the TCP of their kernels.
///
/// A connection never loses, repeats or reorders bytes. Loss causes delay, and bytes that cannot be
/// delivered wait, or end with the connection. Messages on different connections can overtake each
/// other. That, and retries after a reset, cause reordered and repeated messages.
///
/// `@unchecked Sendable`: confined to the simulator's thread, see `Simulator`.
package final class SimulatedNetwork: @unchecked Sendable {
    /// Delay, loss and speed of every path.
    package var conditions = LinkConditions.local

    /// Bytes that are sent and not read yet, in one direction of one connection.
    package var streamBufferBytes = 256 << 10

    /// How often a read or write takes only part of what it could (0...1).
    package var shortTransferProbability = 0.05

    /// Connections that wait in a listener; a further one gets no answer.
    package static let backlogLimit = 1024

    unowned let simulator: Simulator
    var generator: SeededGenerator

    private var blocked: Set<NetworkPath> = []
    private var cloggedUntil: [NetworkPath: Instant] = [:]
    private var busyUntil: [NetworkPath: Instant] = [:]
    private var machines: [String: SimulatedNode] = [:]
    private var listeners: [ListeningPoint: [ListeningSocket]] = [:]
    /// In the order they were made.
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
        /// Packets from the first to the second are lost; the others arrive.
        case oneWay
    }

    /// Cuts all paths from machines of the first list to machines of the second, silently.
    package func partition(
        _ first: [SimulatedNode], from second: [SimulatedNode], _ direction: Direction = .bothWays
    ) {
        let names = { (nodes: [SimulatedNode]) in nodes.map(\.name).joined(separator: ",") }
        let arrow = direction == .bothWays ? "<-/->" : "-/->"
        self.simulator.note("network", "cut \(names(first)) \(arrow) \(names(second))")
        for a in first {
            for b in second where a !== b {
                self.blocked.insert(NetworkPath(from: a.index, to: b.index))
                if direction == .bothWays {
                    self.blocked.insert(NetworkPath(from: b.index, to: a.index))
                }
            }
        }
    }

    /// Cuts a machine off from all others.
    package func isolate(_ node: SimulatedNode) {
        self.partition([node], from: self.simulator.nodes.filter { $0 !== node })
    }

    /// Repairs the paths between machines of the two lists.
    package func heal(_ first: [SimulatedNode], _ second: [SimulatedNode]) {
        for a in first {
            for b in second {
                self.blocked.remove(NetworkPath(from: a.index, to: b.index))
                self.blocked.remove(NetworkPath(from: b.index, to: a.index))
            }
        }
        self.simulator.note("network", "healed in part")
        self.pathsChanged()
    }

    /// Repairs every path.
    package func heal() {
        self.blocked = []
        self.cloggedUntil = [:]
        self.simulator.note("network", "healed")
        self.pathsChanged()
    }

    /// Delays everything on one path until `span` has passed.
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
        self.simulator.note("network", "reset all between \(a.name) and \(b.name)")
        for connection in self.connections where connection.joins(a, b) {
            connection.client.resetArrived()
            connection.server.resetArrived()
        }
    }

    /// How many connections exist.
    package var connectionCount: Int {
        self.prune()
        return self.connections.count
    }
}

// MARK: - What streams ask

extension SimulatedNetwork {
    func isBlocked(_ path: NetworkPath) -> Bool {
        let nodes = self.simulator.nodes
        if nodes[path.to].isPaused || !nodes[path.to].hasPower { return true }
        if nodes[path.from].isPaused || !nodes[path.from].hasPower { return true }
        if !self.blocked.isEmpty, self.blocked.contains(path) { return true }
        guard !self.cloggedUntil.isEmpty, let until = self.cloggedUntil[path] else { return false }
        return until > self.simulator.now
    }

    /// When a packet that is sent now arrives. The seed decides how often it is lost. The pause
    /// before TCP sends it again doubles from 200 ms.
    func arrival(on path: NetworkPath, sizeBytes: Int) -> Instant {
        let conditions = self.conditions(of: path)
        var time = self.simulator.now
        if let rate = conditions.bytesPerSecond {
            let start = max(time, self.busyUntil[path] ?? time)
            time = start + .nanoseconds(Int64(sizeBytes) * 1_000_000_000 / Int64(max(rate, 1)))
            self.busyUntil[path] = time
        }
        time = time + self.generator.duration(in: conditions.delay)
        var pause = Duration.milliseconds(200)
        for _ in 0..<5 where self.generator.chance(conditions.lossProbability) {
            time = time + pause
            pause = pause + pause
        }
        return time
    }

    private func conditions(of path: NetworkPath) -> LinkConditions {
        path.from == path.to ? .loopback : self.conditions
    }

    /// How much of `count` bytes one call moves: all, or now and then fewer, at least one.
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

    /// A listener of the port, chosen by seed if several loops share it; nil if there is none.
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

// MARK: - What happens to machines

extension SimulatedNetwork {
    /// Lets what waited for a path go on, in the order the connections were made.
    func pathsChanged() {
        for connection in self.connections { connection.pathsChanged() }
    }

    /// The kernel ends the sockets of a dead process.
    func processDied(_ process: SimulatedEnvironment) {
        self.removeListeners(of: process)
        for connection in self.connections {
            for end in connection.ends where end.process === process { end.close() }
        }
    }

    /// The machine's kernel has lost its connections, and sends nothing.
    func lostPower(_ node: SimulatedNode) {
        self.removeListeners(of: node.environment)
        for connection in self.connections {
            for end in connection.ends where end.process.node === node { end.vanish() }
        }
    }

    private func removeListeners(of process: SimulatedEnvironment) {
        // Each point is handled for itself, so the dictionary's order decides nothing.
        for point in self.listeners.keys where point.machine == process.node.index {
            self.listeners[point] = nil
        }
    }
}
