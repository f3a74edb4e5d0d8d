import Cryptography
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// Listens on every loop of an environment, and has requests answered by a responder.
package final class HTTPServer: Sendable {
    private let environment: any Environment
    private let lanes: [ServerLane]
    private let standing: ServerStanding

    /// - Parameters:
    ///   - security: nil for clear text.
    ///   - isPressed: whether the responder is short of memory. Clients that stop reading are then
    ///     disconnected.
    package init(
        _ environment: any Environment, settings: HTTPServerSettings = HTTPServerSettings(),
        security: (any ChannelSecurity)? = nil, responder: any HTTPResponder,
        isPressed: @escaping @Sendable () -> Bool = { false }
    ) {
        self.environment = environment
        let standing = ServerStanding(settings, isPressed: isPressed)
        self.standing = standing
        self.lanes = environment.loops.map { loop in
            ServerLane(
                loop, environment: environment, settings: settings, security: security,
                responder: responder, server: standing)
        }
    }

    /// Listens on `address` and serves. Returns the address with the port that the system chose,
    /// where that was left to it. On a fault nothing listens.
    package func start(on address: SocketAddress) async throws(StreamError) -> SocketAddress {
        var bound = address
        for lane in self.lanes {
            do throws(StreamError) {
                let listener = try self.environment.listen(on: bound, loop: lane.loop)
                bound.port = listener.address.port
                await lane.start(listener)
            } catch {
                for lane in self.lanes { await lane.closeListener() }
                throw error
            }
        }
        return bound
    }

    /// How many connections are open.
    package var connectionCount: Int { self.standing.connections.load(ordering: .relaxed) }

    /// Takes no more connections, ends each one after the request that it serves, and cuts off at
    /// `deadline` those that are still at work. Returns when all are gone.
    package func drain(by deadline: Instant) async {
        self.standing.isDraining.store(true, ordering: .relaxed)
        for lane in self.lanes { await lane.beginDrain(by: deadline) }
        for lane in self.lanes { await lane.emptied() }
    }
}

/// The connections of one loop.
actor ServerLane {
    nonisolated let loop: any EventLoop
    nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }

    private let environment: any Environment
    private let settings: HTTPServerSettings
    private let security: (any ChannelSecurity)?
    private let responder: any HTTPResponder
    private let server: ServerStanding

    private var listener: (any Listener)?
    private var connections: [UInt64: ConnectionStanding] = [:]
    private var nextConnection: UInt64 = 0
    private var waitingForEmpty: [UnsafeContinuation<Void, Never>] = []

    /// After a fault of `accept`, such as too many open files, before the next attempt.
    private static let acceptPause: Duration = .milliseconds(100)

    init(
        _ loop: any EventLoop, environment: any Environment, settings: HTTPServerSettings,
        security: (any ChannelSecurity)?, responder: any HTTPResponder, server: ServerStanding
    ) {
        self.loop = loop
        self.environment = environment
        self.settings = settings
        self.security = security
        self.responder = responder
        self.server = server
    }

    func start(_ listener: any Listener) {
        self.listener = listener
        self.loop.spawn { await self.acceptConnections(of: listener) }
    }

    private func acceptConnections(of listener: any Listener) async {
        while true {
            do throws(StreamError) {
                self.admit(try await listener.accept())
            } catch .closed {
                return
            } catch {
                do { try await self.loop.sleep(for: Self.acceptPause) } catch { return }
            }
        }
    }

    private func admit(_ stream: any ByteStream) {
        guard self.server.opened(from: stream.remoteAddress) else {
            self.turnAway(stream)
            return
        }
        let standing = ConnectionStanding(stream)
        let number = self.nextConnection
        self.nextConnection += 1
        self.connections[number] = standing
        self.loop.spawn {
            if let channel = await self.secured(stream) {
                await self.serve(channel, standing, number, isFresh: true)
            } else {
                await self.ended(number)
            }
        }
    }

    /// Nil, and the stream closed, when the two did not agree on a secure channel.
    private nonisolated func secured(_ stream: any ByteStream) async -> (any ByteStream)? {
        guard let security = self.security else { return stream }
        do throws(StreamError) {
            return try await security.secure(
                stream, as: .server, deadline: self.loop.now + self.settings.handshakeTimeout)
        } catch {
            stream.close()
            return nil
        }
    }

    /// Serves a connection until it ends or rests.
    ///
    /// A task keeps the memory of its deepest call to its end. So whoever rests for long does it in a
    /// task that has called nothing yet, and with no buffers: 10,000 idle connections take 7 KB each
    /// instead of 17.
    private nonisolated func serve(
        _ channel: any ByteStream, _ standing: ConnectionStanding, _ number: UInt64, isFresh: Bool,
        first held: HeldRequest? = nil
    ) async {
        let connection = self.connection(channel, standing)
        switch await connection.serve(isFresh: isFresh, first: held) {
        case .over:
            held?.answered()
            await self.ended(number)
        case .resting(let limit):
            held?.answered()
            self.loop.spawn { await self.rest(channel, standing, number, until: limit) }
        case .holding(let held):
            self.loop.spawn { await self.hold(held, channel, standing, number) }
        }
    }

    private nonisolated func connection(
        _ channel: any ByteStream, _ standing: ConnectionStanding
    ) -> ServerConnection {
        ServerConnection(
            channel, isSecure: self.security != nil, environment: self.environment,
            settings: self.settings, responder: self.responder, server: self.server,
            standing: standing)
    }

    /// Waits with a request until it is time to answer it, or until the client says something or goes away.
    private nonisolated func hold(
        _ held: HeldRequest, _ channel: any ByteStream, _ standing: ConnectionStanding,
        _ number: UInt64
    ) async {
        standing.isIdle.store(true, ordering: .relaxed)
        held.rest { self.loop.spawn { await self.answer(held, channel, standing) } }
        var isTimeOver = false
        do throws(StreamError) { try await channel.readable(by: held.limit) } catch {
            isTimeOver = error == .deadlineExceeded
            if !isTimeOver { channel.close() }
        }
        if await held.take() {
            self.loop.spawn {
                await self.serve(channel, standing, number, isFresh: false, first: held)
            }
        } else if isTimeOver {
            let limit = self.loop.now + self.settings.idleTimeout
            self.loop.spawn { await self.rest(channel, standing, number, until: limit) }
        } else {
            self.loop.spawn { await self.serve(channel, standing, number, isFresh: false) }
        }
    }

    /// Answers a request that was woken, while `hold` goes on waiting for the client.
    private nonisolated func answer(
        _ held: HeldRequest, _ channel: any ByteStream, _ standing: ConnectionStanding
    ) async {
        standing.isIdle.store(false, ordering: .relaxed)
        let end = await self.connection(channel, standing).answer(held)
        standing.isIdle.store(true, ordering: .relaxed)
        switch end {
        case .holding:
            held.rest { self.loop.spawn { await self.answer(held, channel, standing) } }
        case .resting: held.answered()
        case .over:
            // The task that waits for the client ends the connection.
            channel.close()
            held.answered()
        }
    }

    private nonisolated func rest(
        _ channel: any ByteStream, _ standing: ConnectionStanding, _ number: UInt64,
        until limit: Instant
    ) async {
        do throws(StreamError) { try await channel.readable(by: limit) } catch {
            channel.close()
            return await self.ended(number)
        }
        self.loop.spawn { await self.serve(channel, standing, number, isFresh: false) }
    }

    private func ended(_ number: UInt64) {
        if let standing = self.connections.removeValue(forKey: number) {
            self.server.closed(from: standing.stream.remoteAddress)
        }
        if self.connections.isEmpty { self.resumeWaiting() }
    }

    /// One attempt to say why, without holding anything for it.
    private func turnAway(_ stream: any ByteStream) {
        defer {
            stream.close()
            self.server.closed(from: stream.remoteAddress)
        }
        guard self.security == nil else { return }
        var response = OutgoingResponse(.unavailable)
        response.headers.add("Retry-After", number: 1)
        var text: [UInt8] = []
        response.append(
            to: &text, date: Array(HTTPDate.text(self.environment.wallClock).utf8),
            framing: .length(0), connection: .close)
        text.withUnsafeBytes { bytes in
            do throws(StreamError) {
                _ = try stream.writeNow([bytes])
                stream.finishWriting()
            } catch {
                // It is closed either way.
            }
        }
    }

    func closeListener() {
        self.listener?.close()
        self.listener = nil
    }

    func beginDrain(by deadline: Instant) {
        self.closeListener()
        self.closeConnections { $0.isIdle.load(ordering: .relaxed) }
        guard !self.connections.isEmpty else { return }
        self.loop.spawn {
            do { try await self.loop.sleep(for: deadline - self.loop.now) } catch { return }
            await self.closeConnections { _ in true }
        }
    }

    private func closeConnections(where isMeant: (ConnectionStanding) -> Bool) {
        for number in self.connections.keys.sorted() {
            if let standing = self.connections[number], isMeant(standing) {
                standing.stream.close()
            }
        }
    }

    /// Returns when the last connection has ended.
    func emptied() async {
        if self.connections.isEmpty { return }
        await withUnsafeContinuation { self.waitingForEmpty.append($0) }
    }

    private func resumeWaiting() {
        let waiting = self.waitingForEmpty
        self.waitingForEmpty = []
        for continuation in waiting { continuation.resume() }
    }
}
