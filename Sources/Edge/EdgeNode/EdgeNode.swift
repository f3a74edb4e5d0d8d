import ClusterClient
import Cryptography
import WebDAV
import DriveAccess
import FilesAPI
import Gateway
import HTTPTransport
import IORuntime
import SignedURLs
import ObjectAccess
import WebUI
import PeerTransport
import Primitives
import S3API
import Synchronization
import Telemetry

/// The edge role: the doors, on a plain and a secure listener. It has no state that it cannot read
/// again, and answers 503 until the cluster client has started.
package final class EdgeNode: Sendable {
    private let settings: EdgeSettings
    private let plain: HTTPServer
    private let secure: HTTPServer?
    private let bound = Mutex<Addresses>(Addresses())
    private let logger: Logger
    private let limits: ClientLimits
    private let dav: WebDAVAPI
    private let drives: DriveAccess
    private let cluster: ClusterClient
    private let others: OtherEdges

    /// The addresses on which an edge listens, with the ports that the system chose.
    package struct Addresses: Equatable, Sendable {
        package fileprivate(set) var edge: SocketAddress?
        package fileprivate(set) var https: SocketAddress?
    }

    /// - Parameters:
    ///   - https: secures the channels of `settings.https`; nil: the edge does not listen there.
    ///   - isOwnName: whether this is a name of the edge, besides `settings.domains`.
    package init(
        _ settings: EdgeSettings, environment: any Environment, access: ObjectAccess,
        cluster: ClusterClient, https: (any ChannelSecurity)?,
        isOwnName: @escaping @Sendable (String) -> Bool = { _ in false },
        registry: MetricsRegistry, logger: Logger
    ) {
        self.settings = settings
        self.logger = logger
        if MediaTypes.system.isEmpty {
            logger.warning(
                "files have no media types: install the package media-types",
                ["path": MediaTypes.systemPath])
        }
        let authenticator = RequestAuthenticator(
            environment: environment, cluster: cluster)
        let drives = DriveAccess(access)
        self.drives = drives
        self.cluster = cluster
        let users = UserAuthenticator(
            environment: environment, cluster: cluster, passwords: drives.passwords)
        self.limits = ClientLimits(
            requests: settings.clientRequests, bytes: settings.clientBytes,
            environment: environment, cluster: cluster)
        self.dav = WebDAVAPI(drives: drives, users: users, logger: logger) { kind, message in
            cluster.tellOtherEdges(message, kind: kind)
        }
        let others = OtherEdges(cluster)
        self.others = others
        let router = EdgeRouter(
            environment: environment, cluster: cluster,
            hosts: EdgeHosts(domains: settings.domains, isOwnName: isOwnName),
            s3: S3API(
                access: access, authenticator: authenticator, users: users,
                region: settings.region),
            files: FilesAPI(
                drives: drives,
                accounts: Accounts(
                    environment: environment, cluster: cluster, passwords: drives.passwords),
                users: users
            ) { others.origins.mayUseSession(pageOf: $0, isSecure: $1, host: $2) },
            links: SignedURLAPI(
                environment: environment, access: access, cluster: cluster,
                authenticator: authenticator, registry: registry),
            page: WebUI(drives: drives) { others.origins.all(isSecure: $0, asSeenAt: $1) },
            dav: self.dav,
            crossOrigin: CrossOriginGate(buckets: access.buckets),
            limits: self.limits, metrics: EdgeMetrics(registry), logger: self.logger,
            requestTimeout: settings.requestTimeout)
        let isPressed = { @Sendable in access.readBudget.isPressed }
        self.plain = HTTPServer(
            environment, settings: settings.http, responder: router, isPressed: isPressed)
        self.secure = https.map { security in
            HTTPServer(
                environment, settings: settings.http, security: security, responder: router,
                isPressed: isPressed)
        }
    }

    /// The addresses on which the edge listens; none before `start`.
    package var addresses: Addresses { self.bound.withLock { $0 } }

    /// Listens and serves.
    package func start() async throws(StreamError) {
        let edge = try await self.plain.start(on: self.settings.edge)
        self.bound.withLock { $0.edge = edge }
        self.logger.info("edge listens", ["address": edge, "security": "none"])
        if let secure = self.secure, let address = self.settings.https {
            let https = try await secure.start(on: address)
            self.bound.withLock { $0.https = https }
            self.logger.info("edge listens", ["address": https, "security": "TLS"])
        }
        self.dav.begin(on: self.cluster.loop)
        self.others.begin(
            .init(node: self.cluster.node, plain: edge.port, secure: self.addresses.https?.port))
    }

    /// Takes a message of another edge.
    package func receive(_ message: [UInt8], kind: UInt16, from edge: NodeID) {
        if kind == ClientLimits.messageKind { self.limits.receive(message) }
        if kind == JobNews.kind {
            let (drives, loop) = (self.drives, self.cluster.loop)
            loop.spawn { await DriveJobs.takeUp(message, drives, on: loop) }
        }
        if kind == OtherEdges.messageKind { self.others.receive(message) }
        if kind == LinkPasswords.messageKind { self.drives.linkPasswords.receive(message) }
        self.dav.receive(message, kind: kind) { self.cluster.tellEdge(edge, $0, kind: kind) }
    }

    /// Accepts no more requests. Returns when the current ones are answered, or cuts them at
    /// `deadline`.
    package func drain(by deadline: Instant) async {
        await self.plain.drain(by: deadline)
        await self.secure?.drain(by: deadline)
    }
}
