// CacheNode is the cache role: an untrusted HTTP cache near the users, which is itself only an HTTP
// client of the edges. See ops/design/cdn.md.
//
// Start with `CacheResponder`, which every request passes through. `LeaseClient` gets leases from
// an edge through `OriginClient`, `LeaseFollower` keeps them in a `LeaseCache` and follows their
// drops, and `LeaseTransfer` fetches the slices of one response.

import Cryptography
import EdgeNode
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Telemetry
import Wire

/// The cache role: serves clients on an HTTP and an optional HTTPS listener.
///
/// It responds with 503 until an edge has answered.
package final class CacheNode: Sendable {
    /// How long a download waits for an edge. The node's `SliceReader` needs this as its timeout.
    package static let maxPause: Duration = .seconds(60)
    private static let reportPause: Duration = .seconds(1)
    private static let reportTimeout: Duration = .seconds(4)

    private let plain: HTTPServer
    private let secure: HTTPServer?
    private let follower: LeaseFollower
    private let responder: CacheResponder
    private let denials: DenialLog
    private let environment: any Environment
    private let logger: Logger

    /// Creates a node that isn't listening yet.
    ///
    /// - Parameters:
    ///   - diskDirectory: The directory of the disk tier of `slices`.
    ///   - https: The TLS configuration for clients, or `nil` to serve plain HTTP only.
    ///   - wrap: Returns the responder for clients, given the one that serves the cache.
    package init(
        _ settings: EdgeSettings, environment: any Environment, origin: OriginClient,
        slices: SliceReader, diskDirectory: String?, https: (any ChannelSecurity)?,
        wrap: (any HTTPResponder) -> any HTTPResponder,
        registry: MetricsRegistry, meter: any UsageMeter, logger: Logger
    ) {
        let follower = LeaseFollower(
            origin, capacityBytes: settings.leaseCacheBytes, loop: environment.loops[0],
            registry: registry, logger: logger)
        self.denials = DenialLog(
            environment, node: origin.node, registry: registry, logger: logger, drives: nil)
        let responder = CacheResponder(
            environment: environment,
            client: LeaseClient(origin: origin, follower: follower, slices: slices),
            warming: WarmingBudget(
                directory: diskDirectory, slices: slices, environment: environment),
            registry: registry, meter: meter,
            accessLog: AccessLog(isOn: settings.logsAccess, logger: logger), denials: self.denials)
        func server(_ security: (any ChannelSecurity)?) -> HTTPServer {
            HTTPServer(
                environment, settings: settings.http, security: security,
                responder: wrap(responder),
                isLowOnMemory: { slices.isLowOnMemory })
        }
        self.plain = server(nil)
        self.secure = https.map(server)
        self.follower = follower
        self.responder = responder
        self.environment = environment
        self.logger = logger
    }

    private var servers: [HTTPServer] { [self.plain, self.secure].compactMap { $0 } }

    /// Why the node can't serve requests, or `nil` if it can.
    package var notReadyReason: String? { self.responder.notReadyReason }

    /// Binds the listeners, and starts following the edge's feed.
    ///
    /// - Throws: `StreamError` if an address can't be bound.
    package func start(http: SocketAddress, https: SocketAddress) async throws(StreamError) {
        let plain = try await self.plain.start(on: http)
        self.logger.info("cache listening", ["address": plain, "security": "none"])
        if let secure = try await self.secure?.start(on: https) {
            self.logger.info("cache listening", ["address": secure, "security": "TLS"])
        }
        self.follower.start()
        let loop = self.environment.loops[0]
        loop.spawn { await self.responder.filter.run(self.responder.client.origin, on: loop) }
        loop.spawn {
            while !self.responder.drain.isRaised {
                do { try await loop.sleep(for: Self.reportPause) } catch { return }
                await self.reportDenials(on: loop)
            }
        }
    }

    /// Sends the node's own denials to its edge, where the operator looks them up. They wait while
    /// there is no edge. Those of a report that fails are only in this node's log.
    private func reportDenials(on loop: any EventLoop) async {
        guard !self.follower.isCutOff else { return }
        let list = self.denials.takeUnreported()
        guard !list.records.isEmpty else { return }
        do {
            try await self.responder.client.origin.send(
                OriginClient.request(.post, CachePath.denials), body: .bytes(list.encoded),
                deadline: loop.now + Self.reportTimeout, on: loop
            ).discard()
        } catch { self.logger.debug("denials not reported", ["error": "\(error)"]) }
    }

    /// Forgets all leases, and with them the keys and the content of the smallest files.
    package func dropLeases() { self.follower.removeAll() }

    /// Makes `/readyz` fail, and ends forwarded long polls. The node still serves the requests that
    /// arrive, with `Connection: close`.
    ///
    /// - Returns: When load balancers will have noticed, which is now if there are none.
    package func beginDrain() -> Instant {
        for server in self.servers { server.disableKeepAlive() }
        return self.responder.drain.raise(at: self.environment.now)
    }

    /// Stops accepting requests, and waits for those in progress until `deadline`. Then it reports
    /// the last hits for the audit log.
    package func drain(by deadline: Instant) async {
        for server in self.servers { await server.beginDrain(by: deadline) }
        for server in self.servers { await server.drain(by: deadline) }
        self.responder.filter.stop()
        await self.follower.stop()
    }
}
