import Catalog
import ClusterClient
import DriveAccess
import FilesAPI
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import S3API
import Synchronization
import Telemetry
import WebDAV
import WebUI

/// Passes each request to its API, then records it in the metrics and the log.
///
/// A request takes one of three paths:
///
/// 1. Health checks are answered first, without limits or logging.
/// 2. A repeated download whose lease and bytes are in memory takes the hot path, `respondNow`,
///    which doesn't suspend.
/// 3. Everything else goes through `route`, which applies the rate limit, the restrictions of plain
///    HTTP and of cache nodes, and CORS before the API sees it. If the API returns a `Download`,
///    the router sends it.
///
/// The hot path skips `route`. So a check that is added there must also hold for a reused lease, or
/// keep its requests out of `respondNow`.
final class EdgeRouter: HTTPResponder {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let health: HealthEndpoints
    private let hosts: EdgeHosts
    private let guards: NetworkGuards
    private let apis: [any EdgeAPI]
    /// Serves the requests that none of `apis` handles.
    private let s3: any EdgeAPI
    /// Shows a page if S3 refuses a request from a browser's address bar.
    private let web: WebUI
    private let crossOrigin: CrossOriginGate
    private let limits: ClientLimits
    private let leases: LeaseTable
    private let hot: HotPath
    private let metrics: EdgeMetrics
    private let meter: any UsageMeter
    private let traffic: TrafficMeter
    private let logger: Logger
    private let accessLog: AccessLog
    private let denials: DenialLog
    private let callTimeout: Duration
    private let commonHeaders: HeaderBlock
    /// `commonHeaders` with `Strict-Transport-Security`.
    private let strictHeaders: HeaderBlock
    private let compression: CompressionBudget
    /// See `RequestID`.
    private let process: UInt64
    private let requestCount = Atomic<UInt64>(0)

    init(
        environment: any Environment, cluster: ClusterClient, health: HealthEndpoints,
        hosts: EdgeHosts, guards: NetworkGuards,
        apis: [any EdgeAPI], s3: S3API, web: WebUI, crossOrigin: CrossOriginGate,
        limits: ClientLimits,
        leases: LeaseTable, hot: HotPath, metrics: EdgeMetrics, meter: any UsageMeter,
        traffic: TrafficMeter, denials: DenialLog, logger: Logger,
        settings: EdgeSettings
    ) {
        self.environment = environment
        self.process = environment.randomNumber()
        self.cluster = cluster
        self.health = health
        (self.hosts, self.guards) = (hosts, guards)
        self.apis = apis
        self.s3 = s3
        self.web = web
        self.crossOrigin = crossOrigin
        self.limits = limits
        self.leases = leases
        self.hot = hot
        self.metrics = metrics
        self.meter = meter
        self.traffic = traffic
        self.logger = logger
        self.denials = denials
        self.accessLog = AccessLog(isOn: settings.logsAccess, logger: logger)
        self.callTimeout = settings.callTimeout
        self.compression = CompressionBudget(environment)
        self.commonHeaders = APIExchange.commonHeaders(of: cluster.node)
        var headers = self.commonHeaders
        headers.addChecked("Strict-Transport-Security", "max-age=31536000")
        self.strictHeaders = headers
    }

    func respond(to request: HTTPRequest, _ transport: HTTPExchange) async {
        let began = self.environment.now
        let id = RequestID(
            process: self.process,
            count: self.requestCount.add(1, ordering: .relaxed).newValue, node: self.cluster.node)
        let site = request.peer.flatMap { self.siteURL(of: $0, for: request.head) }
        let host = site == nil ? self.hosts.meaning(of: request.head.host) : .edge
        var bucket: String?
        if case .bucket(let name) = host { bucket = name }
        // Load balancers send any host name, and must not be rate limited or fill the log.
        if bucket == nil, HealthEndpoints.handles(request.head) {
            let isReadiness = HealthEndpoints.isReadiness(request.head)
            if isReadiness { self.health.drain.noteBalancer(at: began) }
            return await self.health.respond(to: request.head, transport)
        }
        let url = bucket == nil ? site ?? self.hosts.publicURL : nil
        let isStrict = request.usesHTTPS(at: url) && EdgeHosts.allowsHSTS(request.host(at: url))
        let headers = isStrict ? self.strictHeaders : self.commonHeaders
        var requestClass = RequestClass.of(request.head, hostNamesBucket: bucket != nil)
        requestClass.addSessionKey(for: request)
        let hit =
            bucket == nil
            ? self.respondNow(to: request, requestClass, id, headers, began, transport) : nil
        // If the hot path could send only the beginning, `leases.serve` below sends the rest.
        if hit != nil, transport.writtenBytes == nil { return }
        let exchange = APIExchange(
            request, requestClass, transport, id: id, callTimeout: self.callTimeout,
            commonHeaders: headers, bucket: bucket, publicURL: url, compression: self.compression,
            cluster: self.cluster)
        await exchange.serve(meter: self.meter) {
            defer {
                if transport.pushSocket == nil { self.denials.record(exchange) }
                self.traffic.add(
                    uploaded: exchange.receivedBytes, downloaded: exchange.sentBytes,
                    for: TenantContext.current.tenant, on: transport.loop)
            }
            guard let hit else {
                return await self.route(exchange, host, isStarting: !self.cluster.isStarted)
            }
            do { try await self.leases.serve(hit, to: exchange) } catch { transport.abort() }
        }
        // A WebSocket outlives this call, so it is recorded when it closes. A held request is a
        // parked long poll, which is dispatched again and recorded then.
        if let socket = transport.pushSocket {
            socket.onClose {
                self.denials.record(exchange)
                self.record(exchange, began)
            }
        } else if !exchange.isHeld {
            self.record(exchange, began)
        }
    }

    /// Tries the hot path, and returns the lease if that has begun or completed the response.
    private func respondNow(
        to request: HTTPRequest, _ requestClass: RequestClass, _ id: RequestID,
        _ headers: HeaderBlock, _ began: Instant, _ transport: HTTPExchange
    ) -> LeaseTable.Hit? {
        // CORS rules and share links may need a call to a group.
        guard let key = requestClass.leaseKey, requestClass.credential != .shareLink,
            HotPath.accepts(request), !request.head.headers.contains("origin"),
            // A session's key says how the request came, and `route` has let such a request in.
            requestClass.sessionKey != nil || !requestClass.exposesSecret(request),
            let hit = self.leases.find(key, for: request, at: began), self.leases.isCurrent(hit),
            let body = self.hot.slices.hotBytes(of: hit.content),
            let head = self.hot.head(
                of: hit.response, body: body, for: request.head, as: hit.use, id: id,
                commonHeaders: headers),
            request.cacheForRedirect(
                with: requestClass.credential, at: self.hosts.publicURL, in: self.cluster) == nil,
            self.limits.admitHot(request, session: hit.session)
        else { return nil }
        self.leases.record(hit, client: request.clientAddress, on: transport.loop)
        if self.hot.send(head, body, of: hit.response, for: hit.tenant, to: transport) {
            let (span, count) = (self.environment.now - began, UInt64(body.count))
            self.metrics.record(.get, .ok, in: span, receivedBytes: 0, sentBytes: count)
            self.traffic.add(downloaded: count, for: hit.tenant, on: transport.loop)
            self.accessLog.record(hot: request, id: id, user: hit.user, sentBytes: count, in: span)
        }
        return hit
    }

    private static func checkRelease(of sender: String, in header: String, _ head: RequestHead)
        throws
    {
        guard let release = Release(header: head.headers.first(named: header)) else {
            throw Refusal(.invalidRequest, "\(header) must be a release such as \(Release.current)")
        }
        guard release < .oldestClient else { return }
        throw Refusal(
            .invalidRequest,
            "This \(sender) has release \(release). Upgrade it to \(Release.oldestClient) or later")
    }

    /// Returns a cache node's URL, which stands in for the public URL if the request names it.
    private func siteURL(of peer: HTTPPeer, for head: RequestHead) -> PublicURL? {
        let url = self.cluster.cacheSite(of: peer.node).flatMap { PublicURL($0.url) }
        return url?.host == head.host ? url : nil
    }

    private func route(_ exchange: APIExchange, _ host: EdgeHosts.Meaning, isStarting: Bool) async {
        let (head, hostNamesBucket) = (exchange.head, !exchange.bucketPrefix.isEmpty)
        let match = self.apis.first { type(of: $0) == exchange.requestClass.api }
        let api = match ?? self.s3
        let isPathStyleS3 = match == nil && !hostNamesBucket
        do {
            if isStarting { throw Refusal(.unavailable, cause: "node is starting") }
            try Self.checkRelease(of: "client", in: Release.clientHeader, head)
            try Self.checkRelease(of: "cache node", in: Release.cacheNodeHeader, head)
            if let wait = self.limits.admit(exchange) {
                throw Refusal.tooMany("requests", waitSeconds: UInt64(wait.components.seconds + 1))
            }
            try self.guards.requireHTTPS(for: exchange)
            if let node = exchange.cacheNode?.node {
                await self.leases.followAllGroups(on: exchange.loop)
                if head.path.starts(with: "/_/".utf8), !hostNamesBucket {
                    return await self.leases.respond(to: exchange, of: node)
                }
                guard exchange.requestClass.isPublic || !exchange.isFromUntrustedNode else {
                    throw Refusal(
                        .onlyDownloads, "This cache node serves only signed URLs and links")
                }
            }
            if let bucketPath = exchange.bucketPath {
                let isAnswered = try await self.crossOrigin.apply(
                    to: exchange, bucketPath: bucketPath,
                    requiresRule: isPathStyleS3 && FilesAPI.mayHaveAnsweredPreflight(of: head))
                if isAnswered { return }
            } else if head.hasContentEncoding {
                // Only buckets store a content coding with the bytes.
                try exchange.decodeBody(isAllowed: type(of: api).acceptsCompressedBody(head))
            }
            if match == nil, case .unknown(let name) = host { throw Self.unknownHost(name) }
            try await self.answer(exchange, by: api)
        } catch {
            let isPage = isPathStyleS3 && Self.isUnsignedPageLoad(head)
            let refusal = Refusal(of: error)
            // A path that no API handles looks like a bucket to S3. A user who has mistyped an
            // address should see a page, and not S3's XML.
            if isPage, [.forbidden, .noSuchKey].contains(refusal.kind) {
                exchange.denial = refusal.denial
                await self.web.sendFallback(exchange)
            } else if isPathStyleS3,
                let missing = FilesAPI.missingToken(in: head, refusedWith: refusal.status),
                let files = self.apis.first(where: { $0 is FilesAPI })
            {
                await files.refuse(missing, exchange)
            } else {
                await (isPage ? self.web : api).refuse(error, exchange)
            }
        }
        if let refusal = exchange.replacement { await api.refuse(refusal, exchange) }
    }

    /// Answers a request from its lease, or else calls its API and sends the download, if any.
    private func answer(_ exchange: APIExchange, by api: any EdgeAPI) async throws {
        if try await self.leases.reuse(for: exchange) { return }
        let basis = self.leases.makeBasis(for: exchange)
        let headerBytes = exchange.commonHeaders.bytes.count
        var download: Download?
        var failure: (any Error)?
        func run() async throws {
            download = try await api.respond(to: exchange)
            guard let download else { return }
            try await self.leases.send(
                download, to: exchange, basis: basis, commonHeaderBytes: headerBytes)
        }
        do {
            if let basis { try await basis.record(run) } else { try await run() }
        } catch { failure = error }
        for completion in download?.completions ?? [] { await completion() }
        guard let failure else { return }
        exchange.adviseCacheNode(of: Refusal(of: failure))
        throw failure
    }

    private static func isUnsignedPageLoad(_ head: RequestHead) -> Bool {
        head.method == .get && !head.headers.contains("authorization") && head.acceptsHTML
            && !head.isOnlyForS3
    }

    private static func unknownHost(_ name: String) -> Refusal {
        Refusal(
            .invalidRequest,
            "\(name) is not a known host name of this cluster. Use an IP address, or start the "
                + "nodes with --domains and the names that clients use")
    }

    private func record(_ exchange: APIExchange, _ began: Instant) {
        let span = self.environment.now - began
        let status = exchange.status ?? .internalError
        self.metrics.record(
            exchange.head.method, status, in: span, receivedBytes: exchange.receivedBytes,
            sentBytes: exchange.sentBytes)
        if status.rawValue >= 500, let cause = exchange.cause {
            self.logger.warning(
                "request failed",
                ["request": exchange.id, "status": status.rawValue, "cause": cause])
        }
        self.accessLog.record(exchange, in: span)
        self.guards.noteProxy(of: exchange, at: began)
    }
}
