import ClusterClient
import WebDAV
import FilesAPI
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import SignedURLs
import WebUI
import Primitives
import S3API
import Synchronization
import Telemetry

/// Passes each request to its door, then counts and logs it.
final class EdgeRouter: HTTPResponder {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let hosts: EdgeHosts
    private let s3: S3API
    private let files: FilesAPI
    private let links: SignedURLAPI
    private let page: WebUI
    private let dav: WebDAVAPI
    private let crossOrigin: CrossOriginGate
    private let limits: ClientLimits
    private let metrics: EdgeMetrics
    private let logger: Logger
    private let requestTimeout: Duration
    private let commonHeaders: HeaderBlock
    private let requestCount = Atomic<UInt64>(0)

    init(
        environment: any Environment, cluster: ClusterClient, hosts: EdgeHosts, s3: S3API,
        files: FilesAPI, links: SignedURLAPI, page: WebUI, dav: WebDAVAPI,
        crossOrigin: CrossOriginGate,
        limits: ClientLimits, metrics: EdgeMetrics,
        logger: Logger,
        requestTimeout: Duration
    ) {
        self.environment = environment
        self.cluster = cluster
        self.hosts = hosts
        self.s3 = s3
        self.files = files
        self.links = links
        self.page = page
        self.dav = dav
        self.crossOrigin = crossOrigin
        self.limits = limits
        self.metrics = metrics
        self.logger = logger
        self.requestTimeout = requestTimeout
        self.commonHeaders = APIExchange.commonHeaders(of: cluster.node)
    }

    func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        let began = self.environment.now
        let incarnation = self.cluster.incarnation
        let id = RequestID(
            incarnation: incarnation ?? 0,
            count: self.requestCount.add(1, ordering: .relaxed).newValue, node: self.cluster.node)
        let host = self.hosts.meaning(of: request.head.host)
        var bucket: String?
        if case .bucket(let name) = host { bucket = name }
        let visit = APIExchange(
            request, exchange, id: id, deadline: began + self.requestTimeout,
            commonHeaders: self.commonHeaders, bucket: bucket)
        if incarnation == nil {
            await self.s3.refuse(Refusal(.unavailable, cause: "not started yet"), visit)
        } else {
            await self.route(visit, host)
        }
        if !visit.isHeld { self.note(visit, began) }
    }

    private func route(_ visit: APIExchange, _ host: EdgeHosts.Meaning) async {
        let door = EdgeDoor(visit.head, namesBucket: !visit.bucketPrefix.isEmpty)
        if let wait = self.limits.admit(visit) {
            let seconds = UInt64(wait.components.seconds + 1)
            var refusal = Refusal(
                .ofProtocol, status: .tooManyRequests,
                "Too many requests came from you. Go on in \(seconds) seconds")
            refusal.retryAfterSeconds = seconds
            return await self.refuse(refusal, visit, door)
        }
        // Only buckets store a content coding with the bytes, and nothing decodes one.
        if [.files, .page, .dav].contains(door), visit.head.hasContentEncoding {
            visit.extendHeaders { $0.addChecked("Accept-Encoding", "identity") }
            return await self.refuse(.encodedContent, visit, door)
        }
        // Only buckets have rules for pages of other origins.
        if door == .files { return await self.files.respond(to: visit) }
        if door == .page { return await self.page.respond(to: visit) }
        if door == .dav { return await self.dav.respond(to: visit) }
        let path = visit.path.dropFirst(door.prefixBytes)
        do throws(Refusal) {
            if try await self.crossOrigin.answerQuestion(visit, about: path) { return }
        } catch {
            return await self.refuse(error, visit, door)
        }
        switch door {
        case .files, .page, .dav: break
        case .links: await self.links.respond(to: visit)
        case .signedForCloudFront: await self.links.respond(toSignedForCloudFront: visit)
        case .s3:
            if case .unknown(let name) = host {
                await self.s3.refuse(Self.unknownHost(name), visit)
            } else {
                await self.s3.respond(to: visit)
            }
        case .reserved: await self.refuse(Refusal(.notImplemented), visit, door)
        }
    }

    /// Answers with a refusal in the protocol of the door. Reserved paths have S3's until their
    /// doors exist.
    private func refuse(_ refusal: Refusal, _ visit: APIExchange, _ door: EdgeDoor) async {
        switch door {
        case .files: await self.files.refuse(refusal, visit)
        case .page: await self.page.refuse(refusal, visit)
        case .dav: await self.dav.refuse(refusal, visit)
        case .links, .signedForCloudFront: await self.links.refuse(refusal, visit)
        case .s3, .reserved: await self.s3.refuse(refusal, visit)
        }
    }

    private static func unknownHost(_ name: String) -> Refusal {
        Refusal(
            .invalidRequest,
            "\(name) is no name of this cluster, so whether it names a bucket is not known. Use an "
                + "address, or start the nodes with --domains and the names that clients use")
    }

    private func note(_ visit: APIExchange, _ began: Instant) {
        let span = self.environment.now - began
        let status = visit.status ?? .internalError
        self.metrics.answered(
            visit.head.method, status, in: span, receivedBytes: visit.receivedBytes,
            sentBytes: visit.sentBytes)
        if status.rawValue >= 500, let cause = visit.cause {
            self.logger.warning(
                "request failed",
                ["request": visit.id, "status": status.rawValue, "cause": cause])
        }
        self.logger.debug(
            "request",
            [
                "request": visit.id, "method": visit.head.method,
                "path": visit.head.redactedPath, "status": status.rawValue,
                "received": visit.receivedBytes,
                "sent": visit.sentBytes, "client": visit.request.remoteAddress,
                "microseconds": span.wholeNanoseconds / 1_000, "cause": visit.cause ?? "-",
            ])
    }
}
