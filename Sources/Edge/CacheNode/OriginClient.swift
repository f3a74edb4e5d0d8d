import Catalog
import ClusterClient
import Cryptography
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization
import Telemetry
import Wire

/// A cache node's connections to the cluster: HTTP over mutual TLS, to the peer port of one edge.
///
/// The node reports to its edge periodically. If that fails, it tries the others, and moves to the
/// first that is ready. If none is, it stays, because its leases are valid only at that edge.
package final class OriginClient: Sendable {
    /// What the client needs from the rest of the process.
    @Memberwise package struct Delegate: Sendable {
        /// Returns the peer addresses of the edges.
        package let edges: @Sendable () -> [NodeID: SocketAddress]
        /// Receives the edges' records whenever they change.
        package let edgesChanged: @Sendable ([NodeRecord]) -> Void
    }

    /// A set of connections that no other kind of request uses.
    package enum Pool: Sendable {
        /// Carries leases and frames. Each needs a permit of `missQueue`, so these stay few.
        case misses
        /// Carries reports, the feed, uploads and long polls, none of which waits for another.
        case others
    }

    private struct State {
        var endpoint: HTTPEndpoint?
        var assignment: CacheAssignment?
        /// Returns the current report. It is `nil` unless the client is running.
        var report: (@Sendable () -> CacheReport)?
        var isChecking = false
        var lastCheck: Instant?
        var isConnected = false
        var isRemoved = false
        /// When the line last proved slow, and the rate of the latest message since.
        var slow: (seen: Instant, bytesPerSecond: Double)?
    }

    /// An edge's answer to a report.
    private enum Reply {
        case accepted(CacheAssignment)
        case removed
        case unavailable
    }

    /// The timeout of a report or a ping, including the handshakes of a new connection.
    private static let checkTimeout: Duration = .seconds(3)
    /// The minimum time between two checks, and their period while no edge is ready.
    private static let retryPeriod: Duration = .milliseconds(500)
    private static let pollPeriod: Duration = .milliseconds(20)
    /// The connections per loop that stay open while there are no requests.
    private static let warmConnections = 4
    /// How long the others stay open. NAT gateways forget an idle connection after four minutes.
    private static let idleTimeout: Duration = .seconds(200)
    /// The limit of each pool, for all loops together.
    private static let maxIdleConnections = 32
    private static let maxAssignmentBytes = 1 << 20
    /// A message that takes this long to arrive shows a slow network, which is remembered for a
    /// while.
    private static let slowMessage: Duration = .seconds(2)
    private static let slowPeriod: Duration = .seconds(10)
    /// A line that has proved slow stays so while its messages arrive below this rate.
    private static let slowBytesPerSecond = Double(1 << 20)
    private static let frameBytes = 64 << 10

    let node: NodeID
    /// The misses that are at the edge. At 80 ms, this allows 300 small files or slices a second.
    package let missQueue = FairBudget(
        .originConnections, capacity: 24, reserve: 8, maxWaiting: 16_384)
    private let loop: any EventLoop
    private let clientLoops: [any EventLoop]
    private let clients: [(loop: any EventLoop, pools: [Pool: HTTPClient])]
    private let delegate: Delegate
    private let logger: Logger
    private let failovers: Counter
    private let state = Mutex(State())

    /// - Parameters:
    ///   - security: Authenticates connections with the node's peer certificate.
    ///   - maxConnections: The limit per loop. Each forwarded long poll occupies a connection.
    package init(
        node: NodeID, delegate: Delegate, security: any ChannelSecurity, maxConnections: Int,
        environment: any Environment, registry: MetricsRegistry, logger: Logger
    ) {
        var settings = HTTPClientSettings()
        settings.connectionsPerEndpoint = maxConnections
        settings.connectTimeout = Self.checkTimeout
        settings.idleTimeout = Self.idleTimeout
        settings.idleConnections = Self.maxIdleConnections
        self.node = node
        self.loop = environment.loops[0]
        self.clientLoops = environment.loopRoles.clients
        self.clients = environment.loops.map { loop in
            let make = {
                HTTPClient(environment, loop: loop, security: security, settings: settings)
            }
            return (loop, [.misses: make(), .others: make()])
        }
        self.delegate = delegate
        self.logger = logger
        self.failovers = registry.counter(
            "holdfast_cache_node_failovers_total", help: "Moves of a cache node to another edge.")
    }

    /// The edge in use, or `nil` before any has answered.
    package var edge: NodeID? { self.endpoint?.node }
    package var endpoint: HTTPEndpoint? { self.state.withLock { $0.endpoint } }
    /// The node's settings, or `nil` before any edge has answered and after its removal.
    package var site: CacheSite? { self.state.withLock { $0.assignment?.site } }
    /// The scheme and host at which clients reach the cluster without this node.
    package var clusterURL: String? { self.state.withLock { $0.assignment?.clusterURL } }
    /// Whether an edge has said that this node was removed, and none has accepted it since.
    var isRemoved: Bool { self.state.withLock { $0.isRemoved } }

    // MARK: Slow networks

    /// The rate of the latest message, or `nil` unless the line is slow.
    private var slowRate: Double? {
        let now = self.loop.now
        guard let slow = self.state.withLock({ $0.slow }) else { return nil }
        return now - slow.seen < Self.slowPeriod ? slow.bytesPerSecond : nil
    }

    var isNetworkSlow: Bool { self.slowRate != nil }

    /// Whether messages arrive at less than a frame per second.
    var isNetworkCongested: Bool { self.slowRate.map { $0 < Double(Self.frameBytes) } ?? false }

    /// The most frames to ask for at once. The edge sends them in one burst, behind which the feed
    /// and its own heartbeats wait, so they should take well under a second.
    var maxFrames: Int { self.slowRate.map { max(2, Int($0 * 0.6) / Self.frameBytes) } ?? .max }

    /// Records how much of a message has arrived in the time since its head.
    func noteArrival(ofBytes count: Int, in span: Duration) {
        let rate = Double(count) / (max(span, .milliseconds(1)) / .seconds(1))
        let isLong = span >= Self.slowMessage
        guard isLong || count >= 2 * Self.frameBytes && self.isNetworkSlow else { return }
        let now = self.loop.now
        self.state.withLock { state in
            let seen = isLong || rate < Self.slowBytesPerSecond ? now : state.slow?.seen ?? now
            state.slow = (seen, rate)
        }
    }

    /// Returns how much of `missQueue` a request takes. At 2 Mbit/s, 24 slices at once would each
    /// need 100 s. So a slow network carries one, and another tenant's from the reserve.
    func missSize(isSlice: Bool) -> Int { isSlice && self.isNetworkSlow ? 16 : 1 }

    // MARK: Requests

    /// Returns the client of one of the environment's loops.
    private func client(_ pool: Pool, on loop: any EventLoop) -> HTTPClient {
        guard let own = self.clients.first(where: { $0.loop === loop })?.pools[pool] else {
            brokenInvariant("every loop of the environment has a client")
        }
        return own
    }

    /// Sends a request to the edge, from a task of `loop`. If the connection fails and repeating
    /// the request is safe, it is sent once more, to the edge that takes over. So is a miss that
    /// still waits when the node changes its edge.
    ///
    /// - Throws: `HTTPClientError` if no response arrives.
    package func send(
        _ request: OutgoingRequest, body: RequestBody = .none, expectsContinue: Bool = false,
        in pool: Pool = .others, deadline: Instant, isAbandoned: (() -> Bool)? = nil,
        on loop: any EventLoop
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        let client = self.client(pool, on: loop)
        let first = self.endpoint
        var failure = HTTPClientError.connection(.closed)
        if let first {
            do throws(HTTPClientError) {
                return try await client.send(
                    request, to: first, body: body, expectsContinue: expectsContinue,
                    deadline: deadline
                ) { isAbandoned?() == true || pool == .misses && self.endpoint != first }
            } catch {
                if isAbandoned?() == true { throw error }
                if error != .abandoned { failure = error }
                guard case .connection(let cause) = failure else { throw error }
                self.recheck()
                guard Self.mayRepeat(request, body, after: cause) else { throw error }
            }
        }
        await self.awaitCheck(on: loop, by: min(deadline, loop.now + Self.checkTimeout))
        guard let next = self.endpoint, next != first else { throw failure }
        return try await client.send(
            request, to: next, body: body, expectsContinue: expectsContinue, deadline: deadline,
            isAbandoned: isAbandoned)
    }

    private static func mayRepeat(
        _ request: OutgoingRequest, _ body: RequestBody, after error: StreamError
    ) -> Bool {
        // After these four errors no connection existed, so the edge has seen nothing and the body
        // is unread. After any other, it may have carried out the request.
        if case .refused = error { return true }
        if case .unreachable = error { return true }
        if case .unknownHost = error { return true }
        if case .slowLookup = error { return true }
        guard case .none = body else { return false }
        return request.method == .get || request.method == .head
    }

    private func awaitCheck(on loop: any EventLoop, by deadline: Instant) async {
        while self.state.withLock({ $0.isChecking }), loop.now < deadline {
            do { try await loop.sleep(for: Self.pollPeriod) } catch { return }
        }
    }

    // MARK: Choosing an edge

    /// Starts reporting, and keeps connections open, until `stop` is called.
    package func start(reporting report: @escaping @Sendable () -> CacheReport) {
        self.state.withLock { $0.report = report }
        self.loop.spawn {
            var last: CacheReport?
            while let current = self.state.withLock({ $0.report })?() {
                let isDue = self.state.withLock { state in
                    !state.isConnected
                        || state.lastCheck.map { self.loop.now - $0 >= CacheReport.period } != false
                }
                if isDue || current.isReady != last?.isReady {
                    if self.recheck() { last = current }
                }
                for pool in [Pool.misses, .others] { self.trim(pool) }
                do { try await self.loop.sleep(for: Self.retryPeriod) } catch { return }
            }
        }
    }

    /// Reports at once, and waits briefly for that to end. A node does this as it begins to drain.
    package func reportNow() async {
        guard let endpoint = self.endpoint, let report = self.state.withLock({ $0.report }) else {
            return
        }
        _ = await self.send(report(), to: endpoint)
    }

    package func stop() { self.state.withLock { $0.report = nil } }

    /// Checks the edge in the background, and moves to another if it has failed.
    ///
    /// - Returns: `false` if a check is running or has just run, so that none was started.
    @discardableResult
    package func recheck() -> Bool {
        let now = self.loop.now
        let report = self.state.withLock { state -> (@Sendable () -> CacheReport)? in
            let isRecent = state.lastCheck.map { now - $0 < Self.retryPeriod } ?? false
            guard !state.isChecking, !isRecent, let report = state.report else { return nil }
            (state.isChecking, state.lastCheck) = (true, now)
            return report
        }
        guard let report else { return false }
        self.loop.spawn { await self.check(report()) }
        return true
    }

    private func check(_ report: CacheReport) async {
        for endpoint in self.candidates() {
            switch await self.send(report, to: endpoint) {
            case .accepted(let assignment):
                self.use(endpoint, assignment)
                return self.warm(endpoint)
            // The others are still asked, so that one stolen edge can't disable this node.
            case .removed: self.noteRemoval()
            case .unavailable: break
            }
        }
        let wasConnected = self.state.withLock { state in
            defer { (state.isChecking, state.isConnected) = (false, false) }
            return state.isConnected
        }
        if wasConnected { self.logger.warning("no edge is reachable and ready") }
    }

    private func noteRemoval() {
        let wasRemoved = self.state.withLock { state in
            defer { (state.isRemoved, state.isConnected, state.assignment) = (true, false, nil) }
            return state.isRemoved
        }
        if !wasRemoved { self.logger.warning("this node was removed from the cluster") }
    }

    /// Returns all edges, beginning with the one in use. The first choice depends on this node's
    /// ID, which spreads cache nodes over the edges.
    private func candidates() -> [HTTPEndpoint] {
        let all = self.delegate.edges().sorted { $0.key < $1.key }
            .map { HTTPEndpoint($0.value, node: $0.key) }
        guard !all.isEmpty else { return [] }
        let edge = self.edge
        let first = all.firstIndex { $0.node == edge } ?? Int(self.node.rawValue) % all.count
        return Array(all[first...] + all[..<first])
    }

    private func send(_ report: CacheReport, to endpoint: HTTPEndpoint) async -> Reply {
        do {
            let response = try await self.client(.others, on: self.loop).send(
                Self.request(.post, CachePath.report), to: endpoint, body: .bytes(report.encoded),
                deadline: self.loop.now + Self.checkTimeout)
            let body = try await response.collect(limit: Self.maxAssignmentBytes)
            if response.head.status == .gone { return .removed }
            guard response.head.status == .ok else { return .unavailable }
            return .accepted(try CacheAssignment(decoding: body))
        } catch {
            self.logger.debug("report failed", ["edge": endpoint.address, "error": "\(error)"])
            return .unavailable
        }
    }

    private func use(_ endpoint: HTTPEndpoint, _ assignment: CacheAssignment) {
        let before = self.state.withLock { state in
            defer {
                (state.endpoint, state.assignment) = (endpoint, assignment)
                (state.isChecking, state.isConnected, state.isRemoved) = (false, true, false)
            }
            return state
        }
        if before.assignment?.edges != assignment.edges {
            self.delegate.edgesChanged(assignment.edges)
        }
        if let old = before.endpoint, old != endpoint { self.failovers.add() }
        if !before.isConnected || before.endpoint != endpoint {
            // The idle connections may have died silently.
            for (loop, pools) in self.clients { loop.spawn { pools[.misses]?.closeUnused() } }
            self.logger.info("connected to an edge", ["address": endpoint.address])
        }
    }

    /// Closes excess idle connections on the loops that have the most. With a fixed share, a busy
    /// loop would keep reconnecting.
    private func trim(_ pool: Pool) {
        let counts = self.clients.map { $0.pools[pool]?.unusedCount ?? 0 }
        var limit = Self.maxIdleConnections
        while counts.reduce(0, { $0 + min($1, limit) }) > Self.maxIdleConnections { limit -= 1 }
        for ((loop, pools), count) in zip(self.clients, counts) where count > limit {
            loop.spawn { [limit] in pools[pool]?.closeUnused(keeping: limit) }
        }
    }

    /// Sends concurrent pings, so that a miss finds an open connection and costs one round trip.
    private func warm(_ endpoint: HTTPEndpoint) {
        guard self.missQueue.held == 0 else { return }
        let count = min(Self.warmConnections, Self.maxIdleConnections / self.clientLoops.count)
        for loop in self.clientLoops {
            let client = self.client(.misses, on: loop)
            for _ in 0..<count {
                loop.spawn {
                    do {
                        _ = try await client.send(
                            Self.request(.get, CachePath.ping), to: endpoint,
                            deadline: loop.now + Self.checkTimeout)
                    } catch {
                        // A request that finds no open connection opens one.
                    }
                }
            }
        }
    }

    static func request(_ method: Method, _ path: String) -> OutgoingRequest {
        do {
            var request = try OutgoingRequest(method, target: path, host: "edge")
            try request.headers.add(Release.cacheNodeHeader, Release.current.description)
            return request
        } catch { brokenInvariant("the path is a valid target") }
    }
}
