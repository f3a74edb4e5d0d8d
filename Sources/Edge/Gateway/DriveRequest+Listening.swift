import Catalog
import DriveAccess
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// Long polls and WebSockets. See ops/design/listeners.md.
extension DriveRequest {
    /// When the credential must be checked again, because its expiry causes no invalidation.
    package var credentialCheckTime: Instant {
        let rest = self.exchange.authorization.limits.expires.map { $0 - self.drives.clusterTime }
        // The group judges by its log's time, which may be a little behind.
        return self.exchange.loop.now + max(rest ?? LeaseTable.maxLifetime, Authorization.period)
    }

    /// Sets a watch's topics, and adds that of the request's credential.
    ///
    /// - Parameter start: A time before the request was last authenticated.
    package func follow(
        _ topics: [WatchTopic], with watch: DriveWatch, since start: Instant
    ) async throws {
        let isCached = self.exchange.lookups.freshness != .current
        let credentials = WatchTopic.credentials(
            of: try self.subject.user, maxAge: isCached ? UserAuthenticator.cacheLifetime : .zero)
        try await watch.follow(topics + [credentials], since: start, deadline: self.deadline)
    }

    /// Parks the request until a topic changes or the time is up. It is then dispatched and
    /// authenticated again from the start. Returns `false` if it must be answered now.
    package func hold(for topics: [WatchTopic], seconds: Int) async throws -> Bool {
        let (exchange, watch) = (self.exchange, self.drives.watchers.makeWatch())
        let end = min(exchange.loop.now + .seconds(Int64(seconds)), self.credentialCheckTime)
        // A request that was woken and finds nothing new keeps its first deadline. Otherwise each
        // wakeup would prolong the wait.
        let limit = exchange.request.heldUntil ?? end
        guard exchange.loop.now < limit else { return false }
        try await self.follow(topics, with: watch, since: exchange.began)
        guard let held = exchange.exchange.hold(until: limit) else {
            watch.end()
            return false
        }
        held.onRelease { watch.end() }
        watch.onChange { held.wake() }
        return true
    }

    /// Throws a `Denial` if the credential was revoked while the listener read, which may have
    /// taken seconds.
    package func confirmCredential() async throws {
        try await self.exchange.authorization.confirm(by: self.deadline)
    }

    /// Sends messages while the credential is valid.
    package func send(_ messages: [String], to socket: WebSocketConnection) async throws {
        for message in messages {
            try await self.confirmCredential()
            try await socket.send(message)
        }
    }

    /// Keeps the request's WebSocket open after the API has returned, and ends the watch with it.
    ///
    /// - Parameter step: Runs after each change. It must authenticate the client again before it
    ///   sends anything, and returns when it must run again at the latest. If it throws or returns
    ///   `nil`, the connection is closed.
    @discardableResult
    package func push(
        to socket: WebSocketConnection, on watch: DriveWatch, due: Instant,
        step: @escaping () async throws -> Instant?
    ) -> PushSocket {
        let exchange = self.exchange
        let pushing = exchange.exchange.push(to: socket, due: due) {
            do { return try await step() } catch {
                exchange.noteCut(by: error)
                return nil
            }
        }
        pushing.onClose { watch.end() }
        watch.onChange { pushing.wake() }
        return pushing
    }
}

extension Gateway {
    /// Waits for a new listener's turn, and throws 429 if too many are waiting.
    package func admitListener(_ exchange: APIExchange) async throws {
        // A long poll that is dispatched again was admitted before it was parked.
        guard exchange.request.heldUntil == nil else { return }
        try await self.drives.watchers.admit(on: exchange.loop)
    }
}
