// HTTPTransport is an HTTP/1.1 server and client on top of the parsers in HTTPSyntax. `HTTPServer`
// passes each request to an `HTTPResponder`, which reads the body and responds through an
// `HTTPExchange`. `HTTPClient` sends requests over pooled connections. Bodies are streamed, and the
// settings types list all limits. `TrustedProxies` finds the client behind a proxy. If TLS
// negotiates HTTP/2, the server uses `HTTP2Connection`, and responders see no difference.

import Cryptography
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// An HTTP server that listens on several loops and passes requests to a responder.
public final class HTTPServer: Sendable {
    private let environment: any Environment
    /// One server for each loop, with its own listener and connections.
    private let lanes: [LoopServer]
    private let state: ServerState
    private let adoptedCount = Atomic<UInt64>(0)

    /// Creates a server.
    ///
    /// - Parameters:
    ///   - loops: By default, the environment's client loops.
    ///   - security: The TLS configuration, or `nil` for plain HTTP.
    ///   - isLowOnMemory: While this returns true, clients that stop reading are disconnected.
    public init(
        _ environment: any Environment, loops: [any EventLoop]? = nil,
        settings: HTTPServerSettings = HTTPServerSettings(),
        security: (any ChannelSecurity)? = nil, responder: any HTTPResponder,
        isLowOnMemory: @escaping @Sendable () -> Bool = { false }
    ) {
        self.environment = environment
        let state = ServerState(settings, isLowOnMemory: isLowOnMemory)
        self.state = state
        self.lanes = (loops ?? environment.loopRoles.clients).map { loop in
            LoopServer(
                loop, environment: environment, settings: settings, security: security,
                responder: responder, server: state)
        }
    }

    /// Starts serving on `address`.
    ///
    /// - Returns: The bound address, with the actual port if 0 was given.
    /// - Throws: `StreamError` if the address cannot be bound. No listener is left open.
    public func start(on address: SocketAddress) async throws(StreamError) -> SocketAddress {
        var bound = address
        for lane in self.lanes {
            do throws(StreamError) {
                let listener = try self.environment.listen(on: bound, loop: lane.loop)
                // If the port was 0, the other loops must listen on the one that the first has got.
                bound.port = listener.address.port
                await lane.start(listener)
            } catch {
                for lane in self.lanes { await lane.closeListener() }
                throw error
            }
        }
        return bound
    }

    /// Serves a connection that another listener has accepted and authenticated, on a client loop.
    public func adopt(_ channel: any ByteStream, of node: NodeID) async {
        let number = self.adoptedCount.wrappingAdd(1, ordering: .relaxed).oldValue
        do throws(StreamError) {
            try await channel.move(to: self.environment.loopRoles.client(number))
        } catch { return channel.close() }
        guard let lane = self.lanes.first(where: { $0.loop === channel.loop }),
            !self.state.isDraining.load(ordering: .relaxed)
        else { return channel.close() }
        await lane.admit(channel, peer: HTTPPeer(node: node, address: channel.remoteAddress.host))
    }

    /// The number of open connections.
    public var connectionCount: Int { self.state.connections.load(ordering: .relaxed) }

    /// Sends `Connection: close` or GOAWAY with every further response, but keeps accepting
    /// connections.
    public func disableKeepAlive() { self.state.allowsKeepAlive.store(false, ordering: .relaxed) }

    /// Stops accepting, closes each connection after its current request, and aborts the rest at
    /// `deadline`. The caller should then wake the requests that it holds, and its WebSockets.
    public func beginDrain(by deadline: Instant) async {
        self.disableKeepAlive()
        self.state.isDraining.store(true, ordering: .relaxed)
        for lane in self.lanes {
            // Waiting for a stalled loop would keep the other loops from draining.
            if lane.loop.isStalled {
                lane.loop.spawn { await lane.beginDrain(by: deadline) }
            } else {
                await lane.beginDrain(by: deadline)
            }
        }
    }

    /// Shuts down gracefully, as `beginDrain` describes. Returns when all connections are closed,
    /// except those of a loop that is stalled at the deadline.
    public func drain(by deadline: Instant) async {
        await self.beginDrain(by: deadline)
        let timers = self.environment.loopRoles.watchdog
        for lane in self.lanes {
            while lane.loop.isStalled, timers.now < deadline {
                do { try await timers.sleep(for: .milliseconds(10)) } catch { return }
            }
            if timers.now < deadline || !lane.loop.isStalled { await lane.waitUntilEmpty() }
        }
    }
}

/// The listener and connections of one loop.
actor LoopServer {
    nonisolated let loop: any EventLoop
    nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }

    private let environment: any Environment
    private let settings: HTTPServerSettings
    private let security: (any ChannelSecurity)?
    private let responder: any HTTPResponder
    private let server: ServerState

    private var listener: (any Listener)?
    private var connections: [UInt64: ConnectionState] = [:]
    /// Those of `connections` that use HTTP/2.
    private var multiplexed: [UInt64: HTTP2Connection] = [:]
    private var nextConnection: UInt64 = 0
    private var waitingForEmpty: [UnsafeContinuation<Void, Never>] = []

    /// The delay after `accept` fails, for example with too many open files.
    private static let acceptPause: Duration = .milliseconds(100)

    init(
        _ loop: any EventLoop, environment: any Environment, settings: HTTPServerSettings,
        security: (any ChannelSecurity)?, responder: any HTTPResponder, server: ServerState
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
                await self.server.table.waitForEvictions(on: self.loop)
            } catch .closed {
                return
            } catch {
                do { try await self.loop.sleep(for: Self.acceptPause) } catch { return }
            }
        }
    }

    func admit(_ stream: any ByteStream, peer: HTTPPeer? = nil) {
        let state = ConnectionState(stream, peer: peer)
        guard self.server.opened(state) else {
            self.reject(stream)
            self.server.closed(state)
            return
        }
        let number = self.nextConnection
        self.nextConnection += 1
        self.connections[number] = state
        state.account.spawn {
            guard let channel = await self.open(state) else { return await self.ended(number) }
            if self.security != nil, (channel as? any SecureChannel)?.usesHTTP2 == true {
                await self.multiplex(channel, state, number).serve()
                await self.ended(number)
            } else {
                await self.serve(channel, state, number, isFresh: true)
            }
        }
    }

    private func multiplex(
        _ channel: any ByteStream, _ state: ConnectionState, _ number: UInt64
    ) -> HTTP2Connection {
        let connection = HTTP2Connection(
            channel, state, settings: self.settings, server: self.server
        ) {
            await self.connection($0, $1, http2: $0).serveStream()
        }
        state.entry.isMultiplexed.store(true, ordering: .relaxed)
        self.multiplexed[number] = connection
        return connection
    }

    /// Reads the PROXY header and performs the TLS handshake, if any. On failure it closes the
    /// stream and returns `nil`.
    private nonisolated func open(_ state: ConnectionState) async -> (any ByteStream)? {
        var stream = state.stream
        let deadline = self.loop.now + self.settings.handshakeTimeout
        do throws(StreamError) {
            // Only a trusted proxy may name the client. Anybody else could forge their address.
            if self.settings.trustedProxies.contains(stream.remoteAddress.host) {
                stream = try await ProxiedStream.accept(stream, by: deadline)
                guard self.server.assign(state, to: stream.remoteAddress.host) else {
                    self.reject(stream)
                    return nil
                }
                state.account.payer.identify(as: state.stranger(at: stream.remoteAddress.host))
            }
            guard let security = self.security else { return stream }
            return try await security.accept(stream, meter: self.settings.meter, by: deadline)
        } catch {
            stream.close()
            return nil
        }
    }

    /// Serves a connection until it closes, goes idle or holds a request.
    ///
    /// A task keeps the memory of its deepest call until it ends. Long waits therefore run in a new
    /// task and without buffers, which reduces an idle connection from 17 KB to 7 (measured with
    /// 10,000).
    private nonisolated func serve(
        _ channel: any ByteStream, _ state: ConnectionState, _ number: UInt64, isFresh: Bool,
        first held: HeldRequest? = nil
    ) async {
        let connection = self.connection(channel, state)
        switch await connection.serve(isFresh: isFresh, first: held) {
        case .closed:
            held?.answered()
            await self.ended(number)
        case .idle(let limit):
            held?.answered()
            self.loop.spawn { await self.rest(channel, state, number, until: limit) }
        case .holding(let held):
            self.loop.spawn { await self.hold(held, channel, state, number) }
        case .pushing(let socket):
            state.account.spawn {
                await socket.serve()
                await self.ended(number)
            }
        }
    }

    private nonisolated func connection(
        _ channel: any ByteStream, _ state: ConnectionState, http2: HTTP2Stream? = nil
    ) -> ServerConnection {
        ServerConnection(
            channel, isSecure: self.security != nil, environment: self.environment,
            settings: self.settings, responder: self.responder, server: self.server,
            state: state, http2: http2)
    }

    /// Waits with a held request until its deadline, or until the client sends data or disconnects.
    private nonisolated func hold(
        _ held: HeldRequest, _ channel: any ByteStream, _ state: ConnectionState,
        _ number: UInt64
    ) async {
        held.rest { state.account.spawn { await self.answer(held, channel, state) } }
        var isExpired = false
        do throws(StreamError) { try await channel.readable(by: held.limit) } catch {
            isExpired = error == .deadlineExceeded
            if !isExpired { channel.close() }
        }
        // A wake-up may be answering the request at this moment. Only one of the two may.
        if await held.take() {
            state.account.spawn {
                await self.serve(channel, state, number, isFresh: false, first: held)
            }
        } else if isExpired {
            // A wake-up has answered the request, and the client has sent nothing since. The
            // deadline was only the request's, so the connection stays open as an idle one.
            let limit = self.loop.now + self.settings.idleTimeout
            self.loop.spawn { await self.rest(channel, state, number, until: limit) }
        } else {
            state.account.spawn { await self.serve(channel, state, number, isFresh: false) }
        }
    }

    /// Responds to a woken request while `hold` continues to wait on the socket.
    private nonisolated func answer(
        _ held: HeldRequest, _ channel: any ByteStream, _ state: ConnectionState
    ) async {
        switch await self.connection(channel, state).answer(held) {
        case .holding:
            held.rest { state.account.spawn { await self.answer(held, channel, state) } }
        case .idle:
            state.entry.isIdle.store(true, ordering: .relaxed)
            if self.server.isDraining.load(ordering: .relaxed) { channel.close() }
            held.answered()
        case .closed, .pushing:
            // The task waiting on the socket cleans up the connection.
            channel.close()
            held.answered()
        }
    }

    /// Waits without buffers for an idle connection's next request, and closes it at `limit`.
    private nonisolated func rest(
        _ channel: any ByteStream, _ state: ConnectionState, _ number: UInt64,
        until limit: Instant
    ) async {
        do throws(StreamError) { try await channel.readable(by: limit) } catch {
            channel.close()
            return await self.ended(number)
        }
        state.account.spawn { await self.serve(channel, state, number, isFresh: false) }
    }

    private func ended(_ number: UInt64) {
        self.multiplexed[number] = nil
        if let state = self.connections.removeValue(forKey: number) {
            self.server.closed(state)
        }
        guard self.connections.isEmpty else { return }
        for waiter in exchange(&self.waitingForEmpty, with: []) { waiter.resume() }
    }

    /// Makes one non-blocking attempt to send a 503, and closes the stream.
    private nonisolated func reject(_ stream: any ByteStream) {
        defer { stream.close() }
        // A TLS client couldn't read it, and a handshake is the work that must be avoided.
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
                // The stream is closed in any case.
            }
        }
    }

    func closeListener() { self.listener.take()?.close() }

    func beginDrain(by deadline: Instant) {
        self.closeListener()
        self.closeConnections(onlyIdle: true)
        for number in self.multiplexed.keys.sorted() { self.multiplexed[number]?.goAway() }
        guard !self.connections.isEmpty else { return }
        self.loop.spawn {
            do { try await self.loop.sleep(for: deadline - self.loop.now) } catch { return }
            await self.closeConnections(onlyIdle: false)
        }
    }

    private func closeConnections(onlyIdle: Bool) {
        for (number, state) in self.connections.sorted(by: { $0.key < $1.key }) {
            // An HTTP/2 connection gets GOAWAY instead.
            let isIdle =
                state.entry.isIdle.load(ordering: .relaxed) && self.multiplexed[number] == nil
            if isIdle || !onlyIdle { state.stream.close() }
        }
    }

    /// Returns when the last connection has closed.
    func waitUntilEmpty() async {
        await withUnsafeContinuation { waiter in
            if self.connections.isEmpty {
                waiter.resume()
            } else {
                self.waitingForEmpty.append(waiter)
            }
        }
    }

}
