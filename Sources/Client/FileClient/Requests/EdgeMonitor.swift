import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization

/// Decides whether a silent edge has failed or is only slow, by probing `/readyz`.
///
/// An edge is abandoned only if it fails the probe while another edge passes it. A congested
/// connection delays all probes alike, and a long operation doesn't delay them, so neither breaks a
/// transfer. Likewise, a wait is reported only if the edge passes no probe: a request that takes
/// long at a working edge is no reason to tell the user that the edge is silent.
final class EdgeMonitor: Sendable {
    /// How long a connection is silent before its edge is probed, and how long a result is used.
    static let probeInterval: Duration = .seconds(1)
    /// The bounds of a probe's timeout. It doubles whenever an abandoned edge passes a probe, since
    /// the client's own transfer may have congested the path to it.
    private static let probeTimeouts = Backoff(from: .seconds(2), upTo: .seconds(32))
    /// How long a connection is silent, and its edge passes no probe, before the client reports it.
    private static let noticeDelay: Duration = .seconds(5)
    /// The silence after which an only edge is probed, in time to decide about the notice.
    private static let onlyEdgeDelay =
        EdgeMonitor.noticeDelay - EdgeMonitor.probeTimeouts.first

    private enum Probe {
        case running
        case finished(hasFailed: Bool, began: Instant, ended: Instant)
    }

    /// Edges are identified by their index.
    private struct State {
        var probes: [Int: Probe] = [:]
        var abandoned: Set<Int> = []
        /// When each edge last passed a probe.
        var passed: [Int: Instant] = [:]
        var timeout = EdgeMonitor.probeTimeouts
    }

    private let edges: [EdgeAddress]
    private let onWait: (@Sendable (EdgeAddress) -> Void)?
    private let loop: any EventLoop
    private let http: HTTPClient
    private let watchdog: ConnectionWatchdog
    private let state = Mutex(State())

    init(
        _ environment: any Environment, loop: any EventLoop, options: FileClientOptions,
        security: (any ChannelSecurity)?
    ) {
        self.edges = options.edges
        self.onWait = options.onWait
        self.loop = loop
        self.watchdog = ConnectionWatchdog(
            environment, loop: loop, options: options, security: security)
        self.http = HTTPClient(environment, loop: loop, security: security, settings: options.http)
    }

    /// Closes idle connections.
    func close() {
        self.http.closeUnused()
        self.watchdog.close()
    }

    /// Returns a stream that throws `.unresponsive` once it is lost or its edge has failed.
    ///
    /// - Parameter endpoint: The edge to probe, or `nil` if silence is normal.
    func watch(_ stream: any ByteStream, to endpoint: HTTPEndpoint?) -> any ByteStream {
        let (edge, opened) = (self.edges.firstIndex { $0.endpoint == endpoint }, self.loop.now)
        return WatchedStream(stream) { silence in
            self.watchdog.isLost(opened: opened, silence: silence)
                || edge.map { self.hasFailed($0, afterSilenceOf: silence) } == true
        }
    }

    /// Returns the result of a recent probe, and starts one if there is none.
    private func hasFailed(_ edge: Int, afterSilenceOf silence: Duration) -> Bool {
        let hasOthers = self.edges.count > 1
        guard hasOthers || self.onWait != nil else { return false }
        guard silence >= (hasOthers ? Self.probeInterval : Self.onlyEdgeDelay) else { return false }
        let (now, passed) = (self.loop.now, self.state.withLock { $0.passed[edge] })
        let sincePassed = passed.map { now - $0 } ?? silence
        if min(silence, sincePassed) >= Self.noticeDelay { self.onWait?(self.edges[edge]) }
        switch self.state.withLock({ $0.probes[edge] }) {
        case .running: return false
        case .finished(let hasFailed, let began, let ended) where now - ended < Self.probeInterval:
            // A connection that moved bytes during the probe is alive.
            return hasFailed && silence >= now - began
        case .finished, nil:
            self.state.withLock { $0.probes[edge] = .running }
            self.loop.spawn { await self.probe(edge) }
            return false
        }
    }

    /// Probes the other edges at the same time, so that they meet the same congestion.
    private func probe(_ edge: Int) async {
        let hasAlternative = Atomic(false)
        for other in self.edges.indices where other != edge {
            self.loop.spawn {
                if await self.isReady(other) { hasAlternative.store(true, ordering: .relaxed) }
            }
        }
        let began = self.loop.now
        let isReady = await self.isReady(edge)
        if !isReady {
            // A refusal may come before the others' responses.
            let rest = began + Self.probeInterval - self.loop.now
            do { try await self.loop.sleep(for: max(rest, .zero)) } catch { return }
        }
        let hasFailed = !isReady && hasAlternative.load(ordering: .relaxed)
        let now = self.loop.now
        self.state.withLock { state in
            state.probes[edge] = .finished(hasFailed: hasFailed, began: began, ended: now)
            if hasFailed { state.abandoned.insert(edge) }
        }
    }

    private func isReady(_ edge: Int) async -> Bool {
        let address = self.edges[edge]
        do {
            let response = try await self.http.send(
                OutgoingRequest(.head, target: "/readyz", host: address.host),
                to: address.endpoint,
                deadline: self.loop.now + self.state.withLock { $0.timeout.delay })
            guard response.head.status.rawValue < 500 else { return false }
        } catch {
            return false
        }
        let now = self.loop.now
        self.state.withLock { state in
            state.passed[edge] = now
            guard state.abandoned.remove(edge) != nil else { return }
            state.timeout.double()
        }
        return true
    }
}
