import ClusterClient
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Wire

/// Rate-limits the requests and bytes of each client address and session, so that one client can't
/// starve the others.
final class ClientLimits: Sendable {
    private struct State: Sendable {
        var requests: RateLimiter?
        var bytes: RateLimiter?
        var isReporting = false
    }

    private let environment: any Environment
    private let cluster: ClusterClient
    private let state: Mutex<State>

    /// - Parameters:
    ///   - requests: The limit in requests per second, or 0 for no limit.
    ///   - bytes: The limit in bytes per second, or 0 for no limit.
    init(requests: Int, bytes: Int, environment: any Environment, cluster: ClusterClient) {
        self.environment = environment
        self.cluster = cluster
        self.state = Mutex(
            State(
                requests: requests > 0 ? RateLimiter(perSecond: Double(requests)) : nil,
                bytes: bytes > 0 ? RateLimiter(perSecond: Double(bytes)) : nil))
    }

    /// Returns the hashes of the client's network (unless it is loopback) and of its session token.
    private func clients(of exchange: APIExchange) -> [UInt64] {
        var clients: [UInt64] = []
        // A cache node may state any address. Its claims have counters of their own, so that it
        // can't use up the limit of somebody else, and they also count against the node.
        let node = exchange.cacheNode
        let salt = node.map { StableHash.of("cache node \($0.node)".utf8) } ?? 0
        if let node, !SocketAddress(host: node.address, port: 0).isLoopback {
            // Without its feed, the node would stop serving.
            if exchange.head.path.elementsEqual(CachePath.feed.utf8) { return [] }
            clients.append(salt)
        }
        if let network = Self.network(of: exchange.clientAddress) { clients.append(network ^ salt) }
        if let session = UserAuthenticator.token(of: exchange) {
            clients.append(StableHash.of(session.utf8))
        }
        return clients
    }

    private static func network(of address: String) -> UInt64? {
        SocketAddress(host: address, port: 0).isLoopback
            ? nil : StableHash.of(ClientNetwork(address).text.utf8)
    }

    /// Counts a request of `HotPath`, or returns `false` without counting if `admit` must decide.
    func admitHot(_ request: HTTPRequest) -> Bool {
        let (requests, bytes) = self.state.withLock { ($0.requests != nil, $0.bytes != nil) }
        guard requests || bytes else { return true }
        guard !request.head.headers.contains("cookie") else { return false }
        guard let network = Self.network(of: request.clientAddress) else { return true }
        return !bytes && self.countRequest(of: [network]) == nil
    }

    /// Counts a request. Returns how long the client must wait, or `nil` if the request may be
    /// served.
    func admit(_ exchange: APIExchange) -> Duration? {
        guard self.state.withLock({ $0.requests != nil || $0.bytes != nil }) else { return nil }
        let clients = self.clients(of: exchange)
        guard !clients.isEmpty else { return nil }
        if self.state.withLock({ $0.bytes != nil }) {
            exchange.rateLimit = { [weak self] count in self?.moved(count, by: clients) }
        }
        return self.countRequest(of: clients)
    }

    private func countRequest(of clients: [UInt64]) -> Duration? {
        let now = self.environment.now
        let (wait, mustStartReporting) = self.state.withLock { state in
            let waits = clients.map { client -> Duration? in
                // Rejected requests don't count. Otherwise a client that retries too early would
                // never be served.
                if let wait = state.requests?.wait(of: client, at: now) { return wait }
                return state.requests?.add(1, to: client, at: now)
            }
            defer { state.isReporting = true }
            return (waits.compactMap { $0 }.max(), !state.isReporting)
        }
        if mustStartReporting { self.cluster.loop.spawn { await self.sendReports() } }
        return wait
    }

    /// Counts transferred bytes, and returns how long the transfer must pause.
    private func moved(_ count: Int, by clients: [UInt64]) -> Duration? {
        let now = self.environment.now
        return self.state.withLock { state in
            clients.compactMap { state.bytes?.add(Double(count), to: $0, at: now) }.max()
        }
    }

    // MARK: Other edges

    /// Periodically sends usage reports to the other edges, until there is nothing to report.
    private func sendReports() async {
        while true {
            do { try await self.cluster.loop.sleep(for: RateLimiter.reportInterval) } catch {
                return
            }
            let report = self.state.withLock { state in
                let report = UsageReport(
                    requests: state.requests?.takeReport() ?? [],
                    bytes: state.bytes?.takeReport() ?? [])
                if report.requests.isEmpty, report.bytes.isEmpty { state.isReporting = false }
                return report
            }
            guard !report.requests.isEmpty || !report.bytes.isEmpty else { return }
            self.cluster.broadcastToEdges(report.encoded, kind: .clientUsage)
        }
    }

    func receive(_ message: [UInt8]) {
        let report: UsageReport
        do throws(FormatError) { report = try UsageReport(decoding: message) } catch { return }
        let now = self.environment.now
        self.state.withLock { state in
            for entry in report.requests { state.requests?.merge(entry, at: now) }
            for entry in report.bytes { state.bytes?.merge(entry, at: now) }
        }
    }
}
