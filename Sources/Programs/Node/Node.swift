// Node assembles one process of a cluster from the edge, meta and store roles. Start with `Node`,
// whose initializer gives the startup order, and `NodeStartup`, which has the steps. `NodeIdentity`
// is what a node is, and `NodeSettingGroup` is the table of what an operator can tune.
// A cache node runs `CacheNodeProcess` instead. `Enrollment/` has joining and certificate renewal.
// `Founding/` lets identical nodes form a cluster by themselves, and `Twins/` keeps copies of
// nodes apart from their originals.
//
// The module also has the operator's side: `NewCluster` creates the identities of a cluster, and
// `ClusterOperator` administers a running one. The caller supplies the `Environment` and the
// stores, so the simulator runs this code unchanged.

import Catalog
import ChunkStore
import ClusterClient
import EdgeNode
import HTTPTransport
import IORuntime
import Mail
import MetaNode
import ObjectAccess
import OrderedStorage
import PeerTransport
import Primitives
import StoreNode
import Telemetry

/// One process of a cluster. It runs the roles that its identity lists, and they share one set of
/// peer connections.
package final class Node: Sendable {
    package let identity: NodeIdentity
    package let registry: MetricsRegistry
    package let cluster: ClusterClient
    package let access: ObjectAccess
    package let meta: MetaNode?
    package let store: DiskSet?
    package let maintenance: StoreMaintenance?
    /// 1 if this process recovered from a disk failure at startup, otherwise 0.
    package let diskFailureRecoveries: Counter
    package let publicCertificate: PublicCertificate?
    private let edge: EdgeNode?
    private let backups: SpawnedTask?
    private let status: MemberStatus
    private let admin: HTTPServer
    private let peers: PeerConnections
    private let loop: any EventLoop
    private let logger: Logger

    /// Opens the node's data, starts its listeners, and joins the cluster in the background.
    ///
    /// Returns as soon as the node is reachable. The cluster may not have a quorum yet.
    ///
    /// - Throws: `NodeError` if the data directory is missing, damaged, in use or belongs to
    ///   another node, if a port is taken, or if this release is too old for the data.
    package static func start(
        _ identity: NodeIdentity, _ options: NodeOptions, security: NodeSecurity,
        in environment: any Environment, stores: any StoreFactory,
        mail: (any MailTransport)? = nil, admin: AdminPort = AdminPort()
    ) async throws -> Node {
        let startup = NodeStartup(
            identity, options, security: security, in: environment, stores: stores, mail: mail)
        let versions = VersionGuard(startup: startup)
        let saved = try await versions.checkSavedVersion()
        let node = try await Node(startup, admin: admin, savedVersion: saved)
        node.loop.spawn { await versions.follow(node.cluster, from: saved) }
        node.loop.spawn { await versions.awaitUpgrade(node.cluster, node.meta) }
        node.loop.spawn { await node.joinCluster() }
        var uploads = [node.access.counters.writes.bytesPut]
        if let store = node.store { uploads.append(store.counters.bytesStored) }
        MemoryWatch(startup: startup, slices: node.access.slices, uploads: uploads).start()
        NameWatch(startup: startup).start()
        node.loop.spawn { _ = await startup.copyPause.awaitRelease(of: startup) }
        node.maintenance?.start()
        node.status.start()
        return node
    }

    private init(_ startup: NodeStartup, admin: AdminPort, savedVersion: ClusterVersion?)
        async throws
    {
        let recoveries = startup.registry.counter(
            "holdfast_disk_failure_recoveries_total",
            help: "Automatic recoveries from a disk failure at startup.")
        let failure = try await startup.openDataDirectory()
        try await TwinGuard(startup: startup).waitForName(showingOn: admin)

        let router = PeerRouter(startup.configuration, registry: startup.registry)
        let peers = startup.makePeerConnections(router)
        let cluster = startup.makeClusterClient(peers, savedVersion: savedVersion)
        let access = ObjectAccess(
            startup.options.access, environment: startup.environment, cluster: cluster,
            registry: startup.registry, logger: startup.logger)
        let meta = try await startup.openMeta(
            peers: peers, cluster, isAfterDiskFailure: failure != nil)
        if let meta {
            cluster.use(meta)
            await startup.watchMasterKeys(of: meta)
            try await RollbackWatch(startup: startup, meta: meta, cluster: cluster).start()
        }
        let store = try await startup.openStore(
            clock: cluster.clock, isAfterDiskFailure: failure != nil)
        if let failure {
            try await startup.markRecovered(from: failure)
            recoveries.add()
        }

        let maintenance = store.map { startup.makeMaintenance($0, cluster) }
        if let store {
            access.useLocalStore(
                store.read(local:), cached: store.readCached, put: store.startPuts)
        }
        router.serve(
            meta: meta, store: store.map { StoreNode(store: $0, maintenance: maintenance) },
            cluster: cluster)
        let issuer = await startup.maintainCertificates(cluster: cluster, meta: meta)
        router.serve(issuer: issuer)
        router.serve(names: TwinGuard(startup: startup), over: peers)
        try startup.connect(peers, cluster)
        meta?.start()
        startup.followClock(of: cluster, peers: peers, meta: meta)
        let started = try await startup.startEdge(access, cluster)
        let edge = started?.node
        self.publicCertificate = started?.certificate
        if let edge { router.serve(edge: edge) }

        let status = MemberStatus(
            startup, cluster: cluster, peers: peers, meta: meta, store: store,
            maintenance: maintenance, certificate: started?.certificate,
            edge: edge, secrets: issuer?.secrets)
        router.serve(status: status)
        self.admin = try await startup.startAdmin(status, on: admin) { await access.slices.purge() }
        (self.maintenance, self.status) = (maintenance, status)
        (self.identity, self.registry) = (startup.identity, startup.registry)
        (self.loop, self.logger) = (startup.loop, startup.logger)
        (self.peers, self.cluster, self.access) = (peers, cluster, access)
        (self.meta, self.store, self.edge) = (meta, store, edge)
        self.backups = startup.scheduleBackups(meta, cluster, status)
        self.diskFailureRecoveries = recoveries
    }

    private func joinCluster() async {
        do {
            try await self.cluster.start()
            self.logger.info("joined the cluster")
        } catch {
            self.logger.error("cannot join the cluster", ["reason": "\(error)"])
        }
    }

    /// Shuts down gracefully: fails `/readyz`, hands over leaderships, serves until load balancers
    /// have noticed, finishes requests, and closes the stores.
    package func stop(by deadline: Instant) async {
        self.backups?.cancel()
        self.status.stop()
        let noticed = self.edge?.beginDrain()
        await self.meta?.drain()
        if let noticed, noticed > self.loop.now {
            do { try await self.loop.sleep(for: min(noticed, deadline) - self.loop.now) } catch {}
        }
        await self.edge?.drain(by: deadline)
        // Lets the replicas apply what those requests committed.
        do { try await self.loop.sleep(for: .milliseconds(100)) } catch {}
        await self.meta?.stop()
        await self.meta?.flushStates()
        await self.peers.shutDown(by: deadline)
        await self.admin.drain(by: deadline)
        self.store?.beginShutdown()
        await self.maintenance?.stop()
        await self.store?.close()
        self.logger.info("stopped")
    }
}
