import CacheNode
import Catalog
import ClusterClient
import EdgeNode
import Gateway
import HTTPTransport
import Health
import IORuntime
import ObjectAccess
import OrderedStorage
import Placement
import Primitives
import Telemetry

/// The process of a cache node, which takes the place of `Node` for that role. It has no cluster
/// client and no peer listener, and its data directory may be deleted at any time.
package final class CacheNodeProcess: Sendable {
    package let registry: MetricsRegistry
    package let origin: OriginClient
    package let slices: SliceReader
    package let node: CacheNode
    package let publicCertificate: PublicCertificate
    private let admin: HTTPServer
    private let loop: any EventLoop
    private let logger: Logger

    /// Starts the listeners, and looks for an edge in the background. The cluster may be down.
    ///
    /// - Throws: `NodeError` if the list of edges is unreadable or a port is taken.
    package init(
        _ identity: NodeIdentity, _ options: NodeOptions, security: NodeSecurity,
        in environment: any Environment, stores: any StoreFactory
    ) async throws {
        let startup = NodeStartup(
            identity, options, security: security, in: environment, stores: stores)
        let (configuration, registry) = (identity.configuration, startup.registry)
        let logger = startup.logger.component("cache")
        let origin = try await Self.makeOriginClient(startup, logger: logger)
        var access = options.access
        access.diskCache.directory = access.diskCache.directory ?? options.dataDirectory + "/cache"
        let slices = SliceReader(
            access, environment: environment, registry: registry, logger: logger,
            timeout: CacheNode.maxPause)
        let site = PublicCertificate(startup, cluster: nil)
        let node = CacheNode(
            startup.options.edge, environment: environment, origin: origin,
            slices: slices, diskDirectory: access.diskCache.directory, https: security.https,
            wrap: {
                ACMEResponder(
                    site: site, httpsPort: configuration.https.port,
                    publicURL: { origin.site.flatMap { PublicURL($0.url) } }, meter: startup.meter,
                    next: $0)
            },
            registry: registry, meter: startup.meter, logger: logger)
        await startup.maintainCertificates(cluster: nil, meta: nil)
        do {
            try await node.start(http: configuration.edge, https: configuration.https)
        } catch { throw NodeError.cannotListen(option: "--http-listen or --https-listen", error) }
        startup.loop.spawn { await site.renew() }
        let source = CacheNodeStatus(
            configuration: configuration, process: ProcessMetrics(startup), origin: origin,
            slices: slices, node: node, certificate: site)
        MemoryWatch(startup: startup, slices: slices).start()
        NameWatch(startup: startup).start()
        origin.start { source.cacheReport }
        self.admin = try await startup.startAdmin(source) {
            node.dropLeases()
            return await slices.purge()
        }
        (self.registry, self.origin, self.slices, self.node) = (registry, origin, slices, node)
        (self.loop, self.logger, self.publicCertificate) = (startup.loop, startup.logger, site)
    }

    private static func makeOriginClient(
        _ startup: NodeStartup, logger: Logger
    ) async throws -> OriginClient {
        let (configuration, known) = (startup.configuration, startup.security.known)
        try await startup.environment.withFiles { files in
            try known.read(from: startup.options.identityDirectory, files)
            NameWatch.restore(from: startup.options.identityDirectory, in: startup.environment)
        }
        let book = startup.makeAddressBook(peers: nil)
        let delegate = OriginClient.Delegate(
            edges: {
                known.addresses(besides: configuration).filter { $0.key != configuration.node }
            },
            edgesChanged: { book.update(by: $0) })
        return OriginClient(
            node: configuration.node, delegate: delegate, security: startup.security.peers,
            maxConnections: startup.options.maxOriginConnections,
            environment: startup.environment, registry: startup.registry, logger: logger)
    }

    /// Shuts down gracefully: tells the edges to stop naming this node, and finishes its requests.
    package func stop(by deadline: Instant) async {
        let noticed = self.node.beginDrain()
        await self.origin.reportNow()
        if noticed > self.loop.now {
            do { try await self.loop.sleep(for: min(noticed, deadline) - self.loop.now) } catch {}
        }
        await self.node.drain(by: deadline)
        self.origin.stop()
        await self.admin.drain(by: deadline)
        self.logger.info("stopped")
    }
}

/// What the admin port shows of a cache node.
private struct CacheNodeStatus: AdminSource {
    let configuration: NodeConfiguration
    let process: ProcessMetrics
    let origin: OriginClient
    let slices: SliceReader
    let node: CacheNode
    let certificate: PublicCertificate

    var cacheReport: CacheReport {
        var report = CacheReport(self.slices)
        report.isReady = self.node.notReadyReason == nil
        report.acmeProblem = self.certificate.problem
        return report
    }

    func metrics() -> String { self.process.exposition }

    func notReadyReason() -> String? { self.node.notReadyReason }

    func report() -> NodeReport { self.process.report(isReady: self.node.notReadyReason == nil) }

    /// A cache node knows only its own cache.
    func clusterStatus() -> ClusterStatus {
        let (configuration, report) = (self.configuration, self.cacheReport)
        let record = NodeRecord(
            descriptor: NodeDescriptor(id: configuration.node, zone: configuration.zone),
            address: configuration.address.description, roles: configuration.roles,
            cacheSite: self.origin.site)
        var status = ClusterStatus(node: configuration.node.rawValue)
        status.caches = [.init(CacheOverview(record, isUp: report.isReady, report: report))]
        return status
    }
}
