import Catalog
import ClusterClient
import EdgeNode
import Gateway
import HTTPTransport
import IORuntime
import Mail
import MetaNode
import ObjectAccess
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry

/// The steps of starting a node, and the context that they share. `Node` runs them in order.
struct NodeStartup: Sendable {
    let identity: NodeIdentity
    let options: NodeOptions
    let security: NodeSecurity
    let environment: any Environment
    let loop: any EventLoop
    let stores: any StoreFactory
    let mail: (any MailTransport)?
    let registry = MetricsRegistry()
    let meter: TenantMeter
    let logger: Logger
    let data: DataDirectory
    let copyPause = CopyPause()

    /// How long a failing process waits for its failure record to reach the disk.
    private static let recordTimeout: Duration = .seconds(1)

    init(
        _ identity: NodeIdentity, _ options: NodeOptions, security: NodeSecurity,
        in environment: any Environment, stores: any StoreFactory,
        mail: (any MailTransport)? = nil
    ) {
        let configuration = identity.configuration
        self.identity = identity
        self.security = security
        self.environment = environment
        self.loop = environment.loops[0]
        self.stores = stores
        self.mail = mail
        self.meter = TenantMeter(self.registry) { environment.now }
        var metered = options
        metered.edge.http.meter = self.meter
        metered.edge.http.pools = options.edge.http.pools ?? MemoryPools(options.edge.http.memory)
        metered.edge.http.table = metered.edge.http.makeTable()
        metered.access.decodingDirectory = options.dataDirectory + "/decoding"
        self.options = metered
        self.logger = Logger(configuration.node, minimum: options.logLevel, in: environment)
        self.data = DataDirectory(
            directory: options.dataDirectory, identityDirectory: options.identityDirectory,
            cluster: configuration.cluster, node: configuration.node,
            parts: configuration.roles.contains(.meta) ? ["meta"] : [])
    }

    var configuration: NodeConfiguration { self.identity.configuration }

    /// Whether the node is a copy that must not write to the original's backups or users.
    var isPausedFork: Bool { self.configuration.fork != nil && !self.options.founding.isForkLive }

    // MARK: - Disk

    /// Checks that the data directory belongs to this node, and loads the known peers.
    ///
    /// - Returns: The disk failure that stopped the previous process, if there was one.
    func openDataDirectory() async throws -> DiskFailureRecord? {
        let failure = try await self.environment.withFiles { files in
            let failure = try self.data.pendingFailure(at: self.environment.wallClock, files)
            try self.data.claim(files)
            try self.security.known.read(from: self.options.identityDirectory, files)
            try self.copyPause.read(from: self.options.identityDirectory, files)
            NameWatch.restore(from: self.options.identityDirectory, in: self.environment)
            return failure
        }
        guard !self.security.known.removed.contains(self.configuration.node) else {
            throw NodeError.cannotJoin(
                "node \(self.configuration.node) was removed. To use this machine again, add it as "
                    + "a new node with `holdfast node add`")
        }
        if let failure {
            self.logger.warning(
                "recovering from a disk failure: verifying Raft logs and rescanning segments",
                ["reason": failure.reason])
        }
        return failure
    }

    func markRecovered(from failure: DiskFailureRecord) async throws {
        try await self.environment.withFiles { files in
            try self.data.markRecovered(failure, at: self.environment.wallClock, files)
        }
    }

    /// Records a role's fatal error for the next startup, and terminates the process.
    var end: FatalExit {
        let (environment, loop, data) = (self.environment, self.loop, self.data)
        let files = environment.files
        return { status, reason in
            // A hung disk must not keep the process alive as a leader that persists nothing.
            loop.spawn {
                do { try await loop.sleep(for: Self.recordTimeout) } catch {}
                await environment.terminate(status: status, reason: reason)
            }
            await environment.blocking(.disk) { data.recordExit(status, reason, files) }
            await environment.terminate(status: status, reason: reason)
        }
    }

    // MARK: - Peers

    func makePeerConnections(_ router: PeerRouter) -> PeerConnections {
        let metrics = PeerMetrics(self.registry)
        self.security.known.count(by: metrics.refusedCertificates)
        var identity = self.configuration.credentials(
            as: self.configuration.node, self.security.peers)
        identity.address = self.configuration.address
        identity.isFormerName = { [known = self.security.known] in known.hasMoved($0, from: $1) }
        let peers = PeerConnections(
            environment: self.environment, loop: self.loop, identity: identity,
            responder: router, limits: self.options.peers, metrics: metrics, log: self.logger,
            events: { router.peerChanged($0) }, progress: { router.progress(of: $0) })
        peers.revoke(self.security.known.removed)
        return peers
    }

    func makeClusterClient(_ peers: PeerConnections, savedVersion: ClusterVersion?) -> ClusterClient
    {
        let contacts = self.security.known.contacts(besides: self.configuration)
        var settings = ClusterClientSettings(metaNodes: contacts)
        settings.supportedVersions = self.options.supportedVersions
        // The simulator's stand-in for an older release serves at that release's version.
        settings.oldestServedVersion = min(.oldestServed, self.options.supportedVersions.upperBound)
        settings.savedVersion = savedVersion
        return ClusterClient(
            settings, node: self.configuration.node,
            environment: self.environment, loop: self.loop, peers: peers, registry: self.registry)
    }

    /// Listens for peers, and keeps their addresses up to date as the membership changes.
    func connect(_ peers: PeerConnections, _ cluster: ClusterClient) throws {
        do { try peers.listen(on: self.configuration.peer) } catch {
            throw NodeError.cannotListen(option: "--peer-listen", error)
        }
        peers.setAddresses(
            self.security.known.addresses(besides: self.configuration),
            routes: self.configuration.routes)
        self.loop.spawn { await TwinGuard(startup: self).watch(peers) }
        peers.useBulkFormats(true)
        let book = self.makeAddressBook(peers: peers)
        if self.configuration.fork != nil {
            self.loop.spawn { await book.findCopies(among: self.options.listedPeers) }
        }
        let (zone, url) = (self.options.addresses.zone, self.options.edge.publicURL?.description)
        cluster.onNodesChange { [weak cluster] records in
            book.update(by: records)
            if let zone { book.warnUnlessInZone(zone, by: records) }
            // At every change, because a command of the node's previous process may arrive late.
            if let cluster { book.loop.spawn { await book.advertise(publicURL: url, to: cluster) } }
        }
    }

    func makeAddressBook(peers: PeerConnections?) -> AddressBook {
        AddressBook(
            configuration: self.configuration, peers: peers,
            known: self.security.known, identityDirectory: self.options.identityDirectory,
            environment: self.environment, loop: self.loop, logger: self.logger)
    }

    // MARK: - Background tasks

    /// Compares this node's clock with the voters' clocks, unless heartbeats already do.
    func followClock(of cluster: ClusterClient, peers: PeerConnections, meta: MetaNode?) {
        let initialVoters = self.configuration.voters
        let follower = ClockFollower(
            cluster.clock, environment: self.environment, loop: self.loop, peers: peers
        ) {
            let voters = cluster.groupTable?.descriptor(of: .system)?.voters ?? []
            // A drained or spare meta node receives no heartbeats. It may still have a replica, if
            // it lost its vote while it was down.
            if let meta, meta.hasReplica(of: .system), voters.isEmpty || voters.contains(meta.node)
            {
                return []
            }
            return voters.isEmpty ? initialVoters : voters
        }
        self.loop.spawn { await follower.run() }
    }

    func watchMasterKeys(of meta: MetaNode) async {
        let watcher = MasterKeyWatcher(
            path: self.options.identityDirectory + "/" + NodeIdentity.File.masterKeys, meta: meta,
            environment: self.environment, logger: self.logger)
        await watcher.reload()
        self.loop.spawn { await watcher.run(on: self.loop) }
    }

    /// Keeps the node's certificates current. It must run before the node opens a connection,
    /// because a meta node first replaces its own if they have expired.
    ///
    /// - Parameter cluster: The node's client, or `nil` on a cache node.
    /// - Returns: What answers other nodes' applications, if this node does.
    @discardableResult
    func maintainCertificates(cluster: ClusterClient?, meta: MetaNode?) async -> CertificateIssuer?
    {
        self.watchServerCertificate()
        guard let credentials = self.security.credentials else { return nil }
        let renewal = CertificateRenewal(
            credentials: credentials, configuration: self.configuration,
            directory: self.options.identityDirectory, known: self.security.known,
            environment: self.environment, logger: self.logger)
        let secrets = await self.readClusterSecrets()
        let issuer = cluster.map {
            CertificateIssuer(
                renewal: renewal, cluster: $0, meta: meta, secrets: secrets,
                listedPeers: self.options.listedPeers)
        }
        await renewal.renewLocally()
        self.loop.spawn { await renewal.run(issuer: meta == nil ? nil : issuer) }
        if let sponsor = issuer?.sponsor {
            self.loop.spawn { await sponsor.fetchAuthority(from: self.options.listedPeers) }
            self.loop.spawn { await sponsor.secrets.retireFormer(in: sponsor.issuer.cluster) }
        }
        return issuer
    }

    /// A member needs the secret only to admit others, so a bad one doesn't stop it.
    private func readClusterSecrets() async -> MemberSecrets? {
        guard let setting = self.options.founding.secret else { return nil }
        guard self.configuration.roles == .all else {
            self.logger.warning("only nodes with all roles may have the cluster secret; remove it")
            return nil
        }
        do {
            let secret = try await ClusterSecret.read(setting, in: self.environment)
            secret.warnOfWhitespace(self.logger)
            return try await self.environment.withFiles { try MemberSecrets(secret, of: self, $0) }
        } catch {
            self.logger.error("cannot use the cluster secret", ["reason": "\(error)"])
            return nil
        }
    }

    private func watchServerCertificate() {
        guard let certificate = self.security.serverCertificate else { return }
        let watcher = ServerCertificateWatcher(
            directory: self.options.identityDirectory,
            certificate: certificate, environment: self.environment, logger: self.logger)
        self.loop.spawn { await watcher.run(on: self.loop) }
    }

    func startAdmin(
        _ source: any AdminSource, on port: AdminPort = AdminPort(),
        purge: @escaping @Sendable () async -> Bool
    ) async throws -> HTTPServer {
        let own = [self.configuration.admin, self.configuration.peers[self.configuration.node]]
        let names = self.options.addresses.adminHosts + own.compactMap { $0?.host.lowercased() }
        let responder = AdminAPI(
            source: source, purge: purge, host: self.configuration.admin.host,
            names: EdgeHosts(domains: []) { names.contains($0) },
            cluster: self.configuration.cluster, logger: self.logger)
        return try await port.serve(
            responder, on: self.configuration.admin, self.options, in: self.environment)
    }
}
