import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import Consensus
import EdgeNode
import HTTPSyntax
import HTTPTransport
import IORuntime
import MetaNode
import PeerTransport
import Primitives
import Telemetry

/// The operator's read-only endpoints: `/metrics` (Prometheus), `/healthz`, `/readyz` and
/// `/status` (JSON). They listen on loopback unless `node.conf` says otherwise.
final class AdminAPI: HTTPResponder {
    private let identity: NodeIdentity
    private let registry: MetricsRegistry
    private let cluster: ClusterClient
    private let peers: PeerConnections
    private let meta: MetaNode?
    private let store: ChunkStore?
    private let health: HealthEndpoints

    init(
        identity: NodeIdentity, registry: MetricsRegistry, cluster: ClusterClient,
        peers: PeerConnections, meta: MetaNode?, store: ChunkStore?, health: HealthEndpoints
    ) {
        self.identity = identity
        self.registry = registry
        self.cluster = cluster
        self.peers = peers
        self.meta = meta
        self.store = store
        self.health = health
    }

    func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        do throws(HTTPExchangeError) {
            guard request.head.method == .get || request.head.method == .head else {
                return try await exchange.respond(OutgoingResponse(.methodNotAllowed))
            }
            switch String(decoding: request.head.path, as: UTF8.self) {
            case "/metrics":
                let links = PeerLink.exposition(of: await self.links())
                try await Self.send(
                    exchange, "text/plain; version=0.0.4", self.registry.exposition + links)
            case "/healthz", "/readyz": await self.health.respond(to: request.head, exchange)
            case "/status":
                try await Self.send(exchange, "application/json", await self.status())
            default:
                try await exchange.respond(OutgoingResponse(.notFound))
            }
        } catch {
            exchange.abort()
        }
    }

    private static func send(
        _ exchange: HTTPExchange, _ type: String, _ text: String
    ) async throws(HTTPExchangeError) {
        var response = OutgoingResponse(.ok)
        do throws(HeaderError) {
            try response.headers.add("Content-Type", type)
            try response.headers.add("Cache-Control", "no-store")
        } catch { brokenInvariant("constant headers are valid: \(error)") }
        try await exchange.respond(response, body: Array(text.utf8))
    }

    private func links() async -> [PeerLink] {
        let lossy = await self.meta?.lossyPeers ?? []
        return self.peers.reachability.map { node, isReachable in
            PeerLink(node: node, state: !isReachable ? .down : lossy.contains(node) ? .lossy : .up)
        }
    }

    private func status() async -> String {
        StatusDocument(
            configuration: self.identity.configuration,
            isReady: self.cluster.incarnation != nil, toleratedLosses: self.cluster.toleratedLosses,
            members: self.cluster.nodes.filter(\.isPeer).map(\.id).sorted(),
            links: await self.links(),
            groups: await self.meta?.groupStatuses() ?? [],
            audits: self.meta?.dutyReports.auditResults ?? [],
            repairs: self.meta?.dutyReports.repairProgress ?? [],
            store: await self.store?.status(),
            masterKeys: await self.meta?.masterKeys.report(),
            disk: await self.meta?.diskStatus,
            clock: (self.cluster.clock.verdict, known: self.cluster.clock.knownClocks),
            replicas: await self.meta?.divergenceStatuses() ?? []
        ).json
    }
}
