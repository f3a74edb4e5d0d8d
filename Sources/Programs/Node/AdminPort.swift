import EdgeNode
import HTTPSyntax
import HTTPTransport
import IORuntime
import PeerTransport
import Primitives
import Synchronization

/// The admin listener of a process. A node that waits for its peers opens it early, and it stays
/// open while that node starts, so that no liveness probe fails in between.
package final class AdminPort: Sendable {
    /// Until there is an API, only `/healthz` passes, and only while the start makes progress.
    private final class Responder: HTTPResponder {
        let api = Mutex<AdminAPI?>(nil)
        let reason = Mutex<String>("starting")
        let deadline = Mutex<(time: Instant, clock: any Environment)?>(nil)

        func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
            // A node may have an address that the cluster doesn't know, such as behind NAT. A URL
            // with it passes the sender's check, and the request gets through the firewall.
            guard request.head.headers.text("user-agent") != OutboundClient.userAgent else {
                return exchange.abort()
            }
            if let api = self.api.withLock({ $0 }) {
                return await api.respond(to: request, exchange)
            }
            if let deadline = self.deadline.withLock({ $0 }), deadline.clock.now > deadline.time {
                return await HealthEndpoints.respond(
                    notReady: "the start is stuck; check this node's disks", exchange)
            }
            let isLiveness = String(repairing: request.head.path) == "/healthz"
            let reason = self.reason.withLock { $0 }
            await HealthEndpoints.respond(notReady: isLiveness ? nil : reason, exchange)
        }
    }

    /// How long an empty node may work on its own disks before it counts as hung.
    private static let maxLocalWork = Duration.seconds(600)

    private let responder = Responder()
    private let server = Mutex<HTTPServer?>(nil)

    package init() {}

    /// Listens, unless the port is open already, and serves `api` from now on.
    func serve(
        _ api: AdminAPI?, on address: SocketAddress, _ options: NodeOptions,
        in environment: any Environment
    ) async throws -> HTTPServer {
        self.responder.api.withLock { $0 = api }
        if let server = self.server.withLock({ $0 }) { return server }
        var settings = HTTPServerSettings()
        settings.connectionLimit = options.peers.maxUnauthenticated
        let started = HTTPServer(
            environment, loops: [environment.loopRoles.admin], settings: settings,
            responder: self.responder)
        do { _ = try await started.start(on: address) } catch {
            throw NodeError.cannotListen(option: "--admin-listen", error)
        }
        self.server.withLock { $0 = started }
        return started
    }

    /// Fails the liveness probe after `maxLocalWork`, unless this is called again or there is an
    /// API by then. An open port has passed the startup probe, so nothing else limits the start.
    func noteProgress(in environment: any Environment) {
        let deadline = environment.now + Self.maxLocalWork
        self.responder.deadline.withLock { $0 = (deadline, environment) }
    }

    /// Why there is no API yet.
    var reason: String {
        get { self.responder.reason.withLock { $0 } }
        set { self.responder.reason.withLock { $0 = newValue } }
    }
}
