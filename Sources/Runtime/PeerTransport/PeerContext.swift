import Cryptography
import IORuntime
import Primitives
import Telemetry

/// The dependencies shared by all parts of a node's transport.
struct PeerContext: Sendable {
    let environment: any Environment
    /// The loop that runs the connection. See `context(for:index:to:isIncoming:)`.
    var loop: any EventLoop
    let security: any ChannelSecurity
    let node: NodeID
    /// The cluster that a peer's certificate must name.
    let cluster: ClusterID
    /// The cluster that both ends must name in their `Hello`. It differs from `cluster` in a fork,
    /// whose copied certificates would otherwise admit its nodes to the original.
    let declaredCluster: ClusterID
    /// Where peers can dial this process, or `nil` if it doesn't listen, like an operator's
    /// command.
    let address: SocketAddress?
    let limits: PeerLimits
    let metrics: PeerMetrics
    let log: Logger
    /// A random number for this start. It lets peers tell twins apart, which share a node ID.
    let process: UInt64
    let started: Instant
    /// Returns the sum of a node's commit indexes, which helps peers choose between twins. See
    /// ops/design/twins.md.
    let progress: @Sendable (NodeID) -> UInt64

    func hello(to peer: NodeID, on lane: Lane) -> Hello {
        var hello = Hello(
            lane: lane, sender: self.node, addressee: peer, cluster: self.declaredCluster)
        hello.process = self.address.map {
            Hello.Process(
                id: self.process, uptime: self.environment.now - self.started,
                progress: self.progress(self.node), address: $0)
        }
        return hello
    }

    /// Returns the context for a connection. Bulk lanes have loops of their own, so that
    /// chunks don't delay Raft messages. Those of one peer are spread over them.
    func context(for lane: Lane, index: UInt8, to node: NodeID, isIncoming: Bool) -> PeerContext {
        let others = self.environment.loopRoles.bulk.filter { $0 !== self.loop }
        guard lane == .bulk, !others.isEmpty else { return self }
        var context = self
        // The offset puts the two directions of a lane on different loops, if there are several.
        let place = Int(node.rawValue) + Int(index) + (isIncoming ? others.count / 2 : 0)
        context.loop = others[place % others.count]
        return context
    }
}

/// The transport's metrics.
public struct PeerMetrics: Sendable {
    public let calls: Counter
    public let failedCalls: Counter
    public let servedCalls: Counter
    public let messages: Counter
    public let droppedMessages: Counter
    public let connections: Counter
    public let lostConnections: Counter
    /// Connections whose peer had an unexpected identity.
    public let refusedIdentities: Counter
    /// Connections from nodes that were removed from the cluster.
    public let refusedCertificates: Counter

    public init(_ registry: MetricsRegistry) {
        self.calls = registry.counter("holdfast_peer_calls_total", help: "Calls to other nodes.")
        self.failedCalls = registry.counter(
            "holdfast_peer_calls_failed_total", help: "Calls to other nodes that failed.")
        self.servedCalls = registry.counter(
            "holdfast_peer_calls_served_total", help: "Calls served for other nodes.")
        self.messages = registry.counter(
            "holdfast_peer_messages_total", help: "One-way messages sent.")
        self.droppedMessages = registry.counter(
            "holdfast_peer_messages_dropped_total",
            help: "One-way messages dropped because the peer was unreachable or the queue was full."
        )
        self.connections = registry.counter(
            "holdfast_peer_connections_total", help: "Connections established to other nodes.")
        self.lostConnections = registry.counter(
            "holdfast_peer_connections_lost_total",
            help: "Connections to other nodes that were lost.")
        self.refusedIdentities = registry.counter(
            "holdfast_peer_identities_refused_total",
            help: "Connections rejected because the peer's identity did not match.")
        self.refusedCertificates = registry.counter(
            "holdfast_certificates_refused_total",
            help: "Connections rejected because the peer was removed from the cluster.")
    }
}

extension FairBudget {
    /// Creates a budget of which a quarter is only for peers that hold little. One behind a slow
    /// network holds its part for minutes, and would otherwise keep all others waiting.
    convenience init(amongPeers sizeBytes: Int) {
        self.init(capacity: sizeBytes - sizeBytes / 4, reserve: sizeBytes / 4)
    }
}

extension Tenant {
    static func peer(_ node: NodeID) -> Tenant { Tenant(path: ["(node \(node))"]) }
}
