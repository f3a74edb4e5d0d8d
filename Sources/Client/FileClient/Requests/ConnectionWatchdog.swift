import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization

/// Detects that connections were lost without a reset, as after sleep or a change of network.
///
/// While any connection waits, it pings an edge on one long-lived connection. If a ping on a new
/// connection overtakes that one, the old connections are lost. A timeout alone would also break
/// those of a congested line, which delays pings but keeps their order.
final class ConnectionWatchdog: Sendable {
    /// The time between pings. It is below the idle timeout of common proxies.
    private static let interval: Duration = .seconds(4)
    /// How long a ping is unanswered before a new connection is tried.
    private static let headStart: Duration = .seconds(2)
    /// The lead that counts as overtaking, and the silence after which a lost connection fails.
    private static let margin: Duration = .milliseconds(500)

    private struct State {
        var task: SpawnedTask?
        /// When the next ping is due, or `nil` while one is running.
        var due: Instant?
        var edge = 0
        /// Whether any ping was answered. Until then, there is no old connection to compare with.
        var isEstablished = false
        /// The connections that were opened before this time are lost.
        var lostBefore = Instant(nanoseconds: 0)
    }

    private let edges: [EdgeAddress]
    private let loop: any EventLoop
    private let http: HTTPClient
    private let state: Mutex<State>

    init(
        _ environment: any Environment, loop: any EventLoop, options: FileClientOptions,
        security: (any ChannelSecurity)?
    ) {
        var settings = options.http
        // After sleep, it is the old connection that must be tried.
        (settings.idleConnections, settings.idleTimeout) = (1, .seconds(365 * 86_400))
        self.http = HTTPClient(environment, loop: loop, security: security, settings: settings) {
            stream, _ in WatchedStream(stream) { _ in false }
        }
        (self.edges, self.loop) = (options.edges, loop)
        // Short commands end before the first ping.
        self.state = Mutex(State(due: loop.now + Self.margin))
    }

    func close() {
        self.state.withLock { $0.task }?.cancel()
        self.http.closeUnused()
    }

    /// Returns whether a waiting connection is lost, and starts a ping if one is due.
    func isLost(opened: Instant, silence: Duration) -> Bool {
        let (now, state) = (self.loop.now, self.state.withLock { $0 })
        if let due = state.due, now >= due {
            let task = self.loop.spawn {
                let reconnected = await self.race()
                self.state.withLock {
                    if let reconnected, state.isEstablished { $0.lostBefore = reconnected }
                    $0.due = now + Self.interval
                }
            }
            self.state.withLock { ($0.task, $0.due) = (task, nil) }
        }
        return opened < state.lostBefore && silence >= Self.margin
    }

    /// Returns `nil` if the old connection answers first, and otherwise when the last one opened.
    private func race() async -> Instant? {
        let deadline = self.loop.now + TransferBounds.responseTimeout
        return try? await withThrowingTaskGroup(of: Instant?.self) { race in
            race.addTask {
                if await self.ping(by: deadline) { return nil }
                // A failed ping leaves the race to the other task.
                try await self.loop.sleep(for: TransferBounds.responseTimeout * 2)
                return nil
            }
            race.addTask {
                try await self.loop.sleep(for: Self.headStart)
                while true {
                    let began = self.loop.now
                    let isAnswered = await self.ping(by: began + Self.interval)
                    try await self.loop.sleep(for: Self.margin)
                    if isAnswered || began >= deadline { return began }
                }
            }
            defer { race.cancelAll() }
            return try await race.next() ?? nil
        }
    }

    /// Returns whether an edge's machine answers. After a failure, the next edge is used.
    private func ping(by deadline: Instant) async -> Bool {
        let edge = self.edges[self.state.withLock { $0.edge } % self.edges.count]
        do {
            // With a streamed body, `HTTPClient` doesn't hide a reset by reconnecting.
            _ = try await self.http.send(
                OutgoingRequest(.head, target: "/healthz", host: edge.host), to: edge.endpoint,
                body: .stream(length: 0) { nil }, deadline: deadline)
            self.state.withLock { $0.isEstablished = true }
            return true
        } catch {
            if !Task.isCancelled { self.state.withLock { $0.edge += 1 } }
            if case HTTPClientError.connection(.refused) = error { return true }
            return false
        }
    }
}
