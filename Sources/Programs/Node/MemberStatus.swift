import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import Consensus
import EdgeNode
import MetaNode
import PeerTransport
import Primitives
import Telemetry

/// What the admin port shows of a node with the roles edge, meta or store.
struct MemberStatus: AdminSource {
    let identity: NodeIdentity
    let registry: MetricsRegistry
    let cluster: ClusterClient
    let peers: PeerConnections
    let meta: MetaNode?
    let store: ChunkStore?
    let health: HealthEndpoints

    func metrics() async -> String {
        self.registry.exposition + PeerLink.exposition(of: await self.links())
    }

    func notReadyReason() async -> String? { await self.health.notReadyReason() }

    private func links() async -> [PeerLink] {
        let lossy = await self.meta?.lossyPeers ?? []
        return self.peers.reachability.map { node, isReachable in
            PeerLink(node: node, state: !isReachable ? .down : lossy.contains(node) ? .lossy : .up)
        }
    }

    func status() async -> StatusDocument {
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
            replicas: await self.meta?.divergenceStatuses() ?? [],
            caches: self.identity.configuration.roles.contains(.edge) ? self.cluster.caches : [])
    }
}
