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
        // A cache node may state any address. Those addresses have counters of their own, so that
        // it can't use up the limit of somebody else, and they also count against the node.
        let node = exchange.cacheNode
        let salt = node.map { StableHash.of("cache node \($0.node)".utf8) } ?? 0
        if let node, !SocketAddress(host: node.address, port: 0).isLoopback {
            // Without its feed, the node would stop serving.
            if exchange.head.path.elementsEqual(CachePath.feed.utf8) { return [] }
            clients.append(salt)
        }
        if let network = Self.network(of: exchange.clientAddress) { clients.append(network ^ salt) }
        if let session = exchange.sessionHash { clients.append(session) }
        return clients
    }

    private static func network(of address: String) -> UInt64? {
        SocketAddress(host: address, port: 0).isLoopback
            ? nil : StableHash.of(ClientNetwork(address).text.utf8)
    }

    /// Counts a request of `HotPath`, or returns `false` without counting if `admit` must decide.
    ///
    /// - Parameter session: The request's `sessionHash`, if its lease knows it.
    func admitHot(_ request: HTTPRequest, session: UInt64?) -> Bool {
        let (requests, bytes) = self.state.withLock { ($0.requests != nil, $0.bytes != nil) }
        guard requests || bytes else { return true }
        guard session != nil || !request.head.headers.contains("cookie") else { return false }
        let clients = [Self.network(of: request.clientAddress), session].compactMap { $0 }
        return clients.isEmpty || !bytes && self.countRequest(of: clients) == nil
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
            let wait = clients.compactMap { state.requests?.wait(of: $0, at: now) }.max()
            // Rejected requests don't count for the address or the session. Otherwise a client
            // that retries too early would never be served.
            for client in clients where wait == nil {
                _ = state.requests?.add(1, to: client, at: now)
            }
            defer { state.isReporting = true }
            return (wait, !state.isReporting)
        }
        if mustStartReporting {
            self.environment.loopRoles.background.spawn { await self.sendReports() }
        }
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
            let edges = self.cluster.runningEdges
            let usage = self.state.withLock {
                UsageReport(
                    requests: $0.requests?.takeReport(edgeCount: edges.count) ?? [],
                    bytes: $0.bytes?.takeReport(edgeCount: edges.count) ?? [])
            }
            for (edge, part) in usage.divided(among: edges) {
                if edge == self.cluster.node {
                    self.apply(part, isOwn: true)
                } else {
                    self.cluster.sendToEdge(edge, part.encoded, kind: .clientUsage)
                }
            }
            let now = self.environment.now
            let totals = self.state.withLock { state in
                let totals = UsageReport(
                    requests: state.requests?.takeLevels(at: now) ?? [],
                    bytes: state.bytes?.takeLevels(at: now) ?? [], isTotal: true)
                state.isReporting = !usage.isEmpty
                return totals
            }
            if !totals.isEmpty { self.cluster.broadcastToEdges(totals.encoded, kind: .clientUsage) }
            if usage.isEmpty { return }
        }
    }

    func receive(_ message: [UInt8]) {
        if let report = try? UsageReport(decoding: message) { self.apply(report, isOwn: false) }
    }

    /// - Parameter isOwn: Whether it is this edge's usage, which its levels already include.
    private func apply(_ report: UsageReport, isOwn: Bool) {
        let now = self.environment.now
        func apply(_ entries: [UsageReport.Entry], to limiter: inout RateLimiter?) {
            for entry in entries {
                if report.isTotal {
                    limiter?.raise(to: entry, at: now)
                } else {
                    // Adding our own usage again would count it twice. Merging 0 still selects the
                    // client for `takeLevels` if its level is high.
                    limiter?.merge(isOwn ? .init(client: entry.client, amount: 0) : entry, at: now)
                }
            }
        }
        let wasReporting = self.state.withLock { state in
            apply(report.requests, to: &state.requests)
            apply(report.bytes, to: &state.bytes)
            return exchange(&state.isReporting, with: true)
        }
        if !wasReporting {
            self.environment.loopRoles.background.spawn { await self.sendReports() }
        }
    }
}
