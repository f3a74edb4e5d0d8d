import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// What the server knows of a connection while its task is elsewhere.
final class ConnectionStanding: Sendable {
    let stream: any ByteStream
    /// Whether the connection waits for a request of which no byte has come.
    let isIdle = Atomic<Bool>(true)

    init(_ stream: any ByteStream) {
        self.stream = stream
    }
}

/// What all connections of a server share.
final class ServerStanding: Sendable {
    let connections = Atomic<Int>(0)
    let isDraining = Atomic<Bool>(false)
    private let connectionLimit: Int
    private let maxConnectionsPerClient: Int
    private let connectionsByClient = Mutex<[ClientNetwork: Int]>([:])
    private let isPressed: @Sendable () -> Bool

    init(_ settings: HTTPServerSettings, isPressed: @escaping @Sendable () -> Bool) {
        self.connectionLimit = settings.connectionLimit
        self.maxConnectionsPerClient = settings.maxConnectionsPerClient
        self.isPressed = isPressed
    }

    /// Counts a connection until `closed` is called, and returns whether it is within the limits.
    func opened(from address: SocketAddress) -> Bool {
        let total = self.connections.add(1, ordering: .relaxed).newValue
        let own = self.add(1, to: address)
        return total <= self.connectionLimit && own <= self.maxConnectionsPerClient
    }

    func closed(from address: SocketAddress) {
        self.connections.subtract(1, ordering: .relaxed)
        _ = self.add(-1, to: address)
    }

    /// Returns the client's new number of connections, or 0 if it has no limit.
    private func add(_ change: Int, to address: SocketAddress) -> Int {
        guard self.maxConnectionsPerClient > 0, !address.isLoopback else { return 0 }
        let client = ClientNetwork(address.host)
        return self.connectionsByClient.withLock { counts in
            let count = counts[client, default: 0] + change
            counts[client] = count > 0 ? count : nil
            return count
        }
    }

    /// Whether the server has room for clients that stop reading for a while.
    var hasRoom: Bool {
        self.connections.load(ordering: .relaxed) < self.connectionLimit / 2 && !self.isPressed()
    }
}

/// Serves one connection in one task, from its first byte to its last, or until it rests.
final class ServerConnection {
    /// How the service of a connection ended.
    enum End {
        /// The stream is closed.
        case over
        /// Nothing was asked for a while. The stream is as good as before, and nothing else is left of
        /// the service; it goes on when there is something to read, by `until`.
        case resting(until: Instant)
        /// A request waits for something. Nothing else is left of the service.
        case holding(HeldRequest)
    }

    /// Busy clients ask again within this time.
    private static let wakefulTime: Duration = .seconds(1)

    private let environment: any Environment
    private let settings: HTTPServerSettings
    private let responder: any HTTPResponder
    private let server: ServerStanding
    private let standing: ConnectionStanding
    private let messages: MessageStream
    private let isSecure: Bool
    private var date = DateText()
    /// Set when the connection goes to rest.
    private var restLimit: Instant?
    private var waiting: HeldRequest?

    init(
        _ stream: any ByteStream, isSecure: Bool, environment: any Environment,
        settings: HTTPServerSettings, responder: any HTTPResponder, server: ServerStanding,
        standing: ConnectionStanding
    ) {
        self.environment = environment
        self.settings = settings
        self.responder = responder
        self.server = server
        self.standing = standing
        self.isSecure = isSecure
        self.messages = MessageStream(
            stream, receiveLimitBytes: settings.limits.headBytes + 1024,
            minBytesPerSecond: settings.minBytesPerSecond, rateWindow: settings.rateWindow,
            longestPause: settings.longestPause, hasRoom: { server.hasRoom })
    }

    /// - Parameter held: a request that has waited and is answered first.
    func serve(isFresh: Bool, first held: HeldRequest? = nil) async -> End {
        do throws(StreamError) {
            if let held {
                // A client that says no more has gone. Then nobody needs the answer.
                if try self.messages.fillNow() != 0, await self.exchange(held.head, held) {
                    try await self.serveRequests(isFresh: false)
                }
            } else {
                try await self.serveRequests(isFresh: isFresh)
            }
            if let waiting { return .holding(waiting) }
            if let limit = self.restLimit { return .resting(until: limit) }
        } catch {
            // The client is gone, or the server wants no more of it: an ordinary end.
        }
        self.messages.stream.close()
        return .over
    }

    /// Answers a request that has waited, while another task waits for the client to say something.
    func answer(_ held: HeldRequest) async -> End {
        do throws(StreamError) {
            if await self.exchange(held.head, held, mayRead: false) {
                try await self.messages.flush()
                return .resting(until: self.messages.loop.now + self.settings.idleTimeout)
            }
            if let waiting { return .holding(waiting) }
            try await self.messages.flush()
            self.messages.stream.finishWriting()
        } catch {
            // The client is gone.
        }
        return .over
    }

    private func serveRequests(isFresh: Bool) async throws(StreamError) {
        // A fresh connection has to say something soon; later ones may idle.
        var deadline =
            isFresh ? self.messages.loop.now + self.settings.headTimeout : .distantFuture
        var parser = RequestParser(limits: self.settings.limits)
        while true {
            switch parser.parse(self.messages.received.bytes) {
            case .head(let head, let consumed):
                self.standing.isIdle.store(false, ordering: .relaxed)
                self.messages.received.consume(consumed)
                guard await self.exchange(head) else { return }
                if self.messages.messageServed() { try await self.messages.yield() }
                deadline = .distantFuture
            case .refused(let refusal):
                await self.refuse(with: refusal.status)
                return
            case .needMore:
                guard try await self.receive(&deadline) else { return }
            }
        }
    }

    /// Waits for more bytes of a head; false when there will be none. `deadline` is that of the
    /// head, or far away when none was set for it.
    private func receive(_ deadline: inout Instant) async throws(StreamError) -> Bool {
        let isBetweenRequests = self.messages.received.isEmpty
        if try !self.messages.flushNow() { try await self.messages.flush() }
        if let count = try self.messages.fillNow() { return count > 0 }

        if isBetweenRequests {
            if self.server.isDraining.load(ordering: .relaxed) { return false }
            self.messages.rest()
            self.standing.isIdle.store(true, ordering: .relaxed)
            let now = self.messages.loop.now
            guard deadline == .distantFuture, self.settings.idleTimeout > Self.wakefulTime else {
                try await self.messages.readable(by: min(deadline, now + self.settings.idleTimeout))
                return true
            }
            do throws(StreamError) {
                try await self.messages.readable(by: now + Self.wakefulTime)
                return true
            } catch .deadlineExceeded {
                self.restLimit = now + self.settings.idleTimeout
                return false
            }
        }
        self.standing.isIdle.store(false, ordering: .relaxed)
        if deadline == .distantFuture {
            deadline = self.messages.loop.now + self.settings.headTimeout
        }
        do throws(StreamError) {
            try await self.messages.readable(by: deadline)
        } catch .deadlineExceeded {
            await self.refuse(with: .requestTimeout)
            return false
        }
        return true
    }

    /// Has one request answered; false when the connection ends with it.
    ///
    /// - Parameters:
    ///   - held: the request, if it has waited.
    ///   - mayRead: whether no other task waits for the client.
    private func exchange(
        _ head: RequestHead, _ held: HeldRequest? = nil, mayRead: Bool = true
    ) async -> Bool {
        let exchange = HTTPExchange(
            head, self.messages, self.settings,
            date: self.date.text(at: self.environment.wallClock),
            server: self.server, held: held)
        var request = HTTPRequest(
            head: head, remoteAddress: self.messages.stream.remoteAddress, isSecure: self.isSecure)
        request.heldUntil = held?.limit
        await self.responder.respond(to: request, exchange)
        self.waiting = exchange.waiting
        guard await exchange.settle() else { return false }
        if exchange.isLast {
            if mayRead { await self.linger() }
            return false
        }
        return true
    }

    /// Answers what cannot be served, and ends the connection.
    private func refuse(with status: Status) async {
        OutgoingResponse(status).append(
            to: &self.messages.pending, date: self.date.text(at: self.environment.wallClock),
            framing: .length(0), connection: .close)
        await self.linger()
    }

    private func linger() async {
        await self.messages.linger(
            limitBytes: self.settings.lingerLimitBytes, timeout: self.settings.lingerTimeout)
    }
}

/// The text of the Date field, made once a second.
struct DateText {
    private var seconds: Int64 = .min
    private var bytes: [UInt8] = []

    mutating func text(at time: Timestamp) -> [UInt8] {
        if time.seconds != self.seconds {
            self.seconds = time.seconds
            self.bytes = Array(HTTPDate.text(time).utf8)
        }
        return self.bytes
    }
}
