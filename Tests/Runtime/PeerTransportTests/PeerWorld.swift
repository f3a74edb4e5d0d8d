import Cryptography
import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import Testing

/// Simulated machines that each run `PeerConnections`: node 1 at 10.0.0.1, node 2 at 10.0.0.2, …
final class PeerWorld {
    static let port: UInt16 = 7000
    let simulator: Simulator
    let machines: [SimulatedNode]
    let cluster: ClusterID
    var limits = PeerLimits()

    init(seed: UInt64 = 1, nodes count: Int = 2, loops: Int = 2) throws {
        let simulator = Simulator(seed: seed)
        self.simulator = simulator
        self.cluster = try #require(ClusterID(bytes: [UInt8](repeating: 7, count: 16)))
        self.machines = (1...count).map {
            simulator.makeNode("n\($0)", host: "10.0.0.\($0)", loops: loops)
        }
    }

    var addresses: [NodeID: SocketAddress] {
        Dictionary(
            uniqueKeysWithValues: (1...self.machines.count).map {
                (NodeID(UInt32($0)), SocketAddress(host: "10.0.0.\($0)", port: Self.port))
            })
    }

    func machine(_ node: NodeID) -> SimulatedNode { self.machines[Int(node.rawValue) - 1] }

    /// Starts a node's transport in its running process.
    @discardableResult
    func start(
        _ number: UInt32, _ responder: any PeerResponder = ClosureResponder.echo,
        identity: PeerIdentity? = nil, security: (any ChannelSecurity)? = nil,
        requiresNode: Bool = true, journal: Journal = Journal(), log: Logger = .silent
    ) -> PeerConnections {
        let node = NodeID(number)
        let environment = self.machine(node).environment
        let loop = environment.loops[0]
        let plaintext: any ChannelSecurity = PlaintextChannelSecurity(
            identity: identity ?? .node(node, cluster: self.cluster), requiresNode: requiresNode)
        let connections = PeerConnections(
            environment: environment, loop: loop,
            identity: PeerCredentials(
                node: node, cluster: self.cluster, security: security ?? plaintext),
            responder: responder, limits: self.limits, metrics: PeerMetrics(journal.metrics),
            log: log
        ) { event in
            journal.add("\(event)", at: environment.now)
        }
        connections.setAddresses(self.addresses)
        loop.spawn {
            do throws(StreamError) {
                try connections.listen(on: SocketAddress(host: "10.0.0.\(number)", port: Self.port))
            } catch { journal.add("\(error)", at: environment.now) }
        }
        return connections
    }

    /// Runs a scenario to completion on node 1's loop, once all nodes are listening.
    @discardableResult
    func run(
        for span: Duration = .seconds(600),
        _ scenario: @escaping @Sendable (any EventLoop) async throws -> Void
    ) -> SimulationOutcome {
        let loop = self.machines[0].environment.simulatedLoops[0]
        self.simulator.spawn("scenario", on: loop) {
            do {
                try await loop.sleep(for: .milliseconds(5))
                try await scenario(loop)
            } catch { Issue.record(error) }
        }
        let outcome = self.simulator.run(for: span)
        #expect(outcome.ending == .finished)
        return outcome
    }
}

/// An ordered record of events for the test to inspect.
final class Journal: Sendable {
    let metrics = MetricsRegistry()
    private let entries = Mutex<[(text: String, time: Instant)]>([])

    func add(_ text: String, at time: Instant = Instant(nanoseconds: 0)) {
        self.entries.withLock { $0.append((text, time)) }
    }

    var lines: [String] { self.entries.withLock { $0.map(\.text) } }

    func time(of text: String) -> Instant? {
        self.entries.withLock { $0.first { $0.text == text }?.time }
    }

    func value(of metric: String) -> UInt64 {
        for line in self.metrics.exposition.split(separator: "\n")
        where line.hasPrefix(metric + " ") {
            return UInt64(line.split(separator: " ")[1]) ?? 0
        }
        return 0
    }
}

/// A responder implemented by closures.
struct ClosureResponder: PeerResponder {
    var headroomBytes: Int?
    var onMessage: @Sendable ([UInt8], UInt16, NodeID) -> Void = { _, _, _ in }
    var onRequest: @Sendable (PeerRequest, NodeID) async -> PeerReply

    func respond(to request: PeerRequest, from caller: Caller) async -> PeerReply {
        await self.onRequest(request, caller.node)
    }

    func headroom(forKind kind: UInt16, head: [UInt8]) -> Int? { self.headroomBytes }

    func receive(_ message: [UInt8], kind: UInt16, from caller: Caller) {
        self.onMessage(message, kind, caller.node)
    }

    /// Echoes the request.
    static let echo = ClosureResponder { request, _ in
        .response(PeerResponse(head: request.head, body: request.body))
    }
}

extension PeerConnections {
    func result(
        _ node: UInt32, _ request: PeerRequest, lane: Lane = .control, within span: Duration,
        on loop: any EventLoop
    ) async -> Result<PeerResponse, CallError> {
        do throws(CallError) {
            return .success(
                try await self.call(NodeID(node), request, lane: lane, deadline: loop.now + span))
        } catch { return .failure(error) }
    }
}

/// Returns bytes with no short repeating pattern.
func patterned(_ count: Int, _ start: Int = 0) -> [UInt8] {
    let period = (0..<4_093).map { UInt8(truncatingIfNeeded: ($0 &+ start) &* 31 >> 3) }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(count)
    while bytes.count < count { bytes += period.prefix(count - bytes.count) }
    return bytes
}

extension [[UInt8]] {
    /// The concatenated pieces.
    var whole: [UInt8] {
        var bytes: [UInt8] = []
        for piece in self { bytes += piece }
        return bytes
    }
}
