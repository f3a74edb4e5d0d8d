import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// The request body and the response of one request. It is valid until the responder returns, and
/// only on the connection's task.
///
/// Its methods throw `HTTPExchangeError` if the connection fails, the client is too slow, the body
/// is malformed, or they are called out of order. In HTTP/2, "connection" means the request's
/// stream. A request's trailers are dropped.
public final class HTTPExchange {
    /// The progress of the response.
    private enum Phase {
        /// Nothing has been written yet.
        case awaited
        /// The head and `written` bytes of the body have been written.
        case streaming(OutgoingFraming, written: UInt64)
        case finished
        /// The responder has called `hold`.
        case held(HeldRequest)
        /// The connection was aborted, or upgraded to another protocol.
        case aborted
    }

    /// What the request has reserved. It is released when the responder returns.
    public let memory: RequestMemory
    private let head: RequestHead
    private let messages: MessageStream
    /// The request body, or `nil` if there is none.
    private let body: BodyReader?
    private let date: [UInt8]
    private let server: ServerState
    private let connection: ConnectionState
    /// The held request that this exchange resumes, if any.
    private let held: HeldRequest?
    /// The stream below `messages`, if it is one of HTTP/2. It frames both bodies itself.
    private let http2: HTTP2Stream?
    private var phase = Phase.awaited
    private var needsContinue: Bool
    /// Whether the connection closes after this exchange.
    private(set) var isLast: Bool
    /// What serves the connection after the responder has returned, if it has called `push`.
    public private(set) var pushSocket: PushSocket?

    /// Bodies up to this size are copied, so that they are sent in one write with their head and
    /// other pipelined responses.
    private static let copiedBodyBytes = 16_384
    /// A head is in memory as it was received, as it was parsed, and as the responder decodes it.
    private static let headCopies = 3

    init(
        _ head: RequestHead, _ messages: MessageStream, _ memory: RequestMemory,
        date: [UInt8], server: ServerState, connection: ConnectionState, held: HeldRequest?,
        http2: HTTP2Stream?
    ) {
        self.head = head
        self.held = held
        (self.messages, self.memory) = (messages, memory)
        self.http2 = http2
        // HTTP/2 has no chunked encoding: a body of unknown length ends with its stream.
        let framing = http2 != nil && head.isChunked ? .untilClose : head.framing
        self.body =
            framing == .none
            ? nil : BodyReader(messages, framing: framing, limits: server.settings.limits)
        self.date = date
        self.needsContinue = head.expectsContinue
        self.server = server
        self.connection = connection
        self.isLast = !head.keepsAlive
    }

    /// The loop that runs the connection and the responder.
    public var loop: any EventLoop { self.messages.loop }

    /// Returns whether the client has disconnected, or shut down its sending side, which looks the
    /// same. It can be called from any thread, also after the exchange.
    public var hasClientClosed: @Sendable () -> Bool {
        { [connection] in connection.stream.hasPeerClosed }
    }

    /// Counts the connection for a tenant instead of its network. It can be called from any thread.
    public var attributeConnection: @Sendable (Tenant) -> Void {
        { [connection, table = self.server.table] in connection.attribute(to: $0, in: table) }
    }

    /// Does what `attributeConnection` does, without allocating a closure.
    public func attribute(to tenant: Tenant) {
        self.connection.attribute(to: tenant, in: self.server.table)
    }

    // MARK: The request's body

    /// Reads up to `limit` bytes of the body. The result is empty at its end. The first read sends
    /// 100 Continue if the client expects it.
    public func readBody(upTo limit: Int) async throws(HTTPExchangeError) -> [UInt8] {
        guard let body = self.body else { return [] }
        self.grantContinue()
        do throws(BodyReader.Failure) {
            return try await body.read(upTo: limit, by: .distantFuture)
        } catch {
            throw self.broken(error)
        }
    }

    /// Reads into a range of `bytes` and returns the number of bytes, or 0 at the end of the body.
    public func readBody(
        into bytes: inout [UInt8], at part: Range<Int>
    ) async throws(HTTPExchangeError) -> Int {
        guard let body = self.body else { return 0 }
        self.grantContinue()
        do throws(BodyReader.Failure) {
            return try await body.read(into: &bytes, at: part, by: .distantFuture)
        } catch {
            throw self.broken(error)
        }
    }

    /// Reads the whole body.
    ///
    /// - Throws: `HTTPExchangeError.bodyTooLarge` if it has more than `limit` bytes. A declared
    ///   length is checked before reading.
    public func collectBody(limit: Int) async throws(HTTPExchangeError) -> [UInt8] {
        if let declared = self.head.contentLength, declared > UInt64(limit) {
            throw .bodyTooLarge(limit: limit)
        }
        var collected: [UInt8] = []
        while true {
            // Ask for one byte more than fits, to tell a body of exactly `limit` from a longer one.
            let bytes = try await self.readBody(upTo: min(65_536, limit - collected.count + 1))
            if bytes.isEmpty { return collected }
            guard collected.count + bytes.count <= limit else {
                throw .bodyTooLarge(limit: limit)
            }
            collected += bytes
        }
    }

    private func grantContinue() {
        guard self.needsContinue else { return }
        self.needsContinue = false
        // If body bytes have arrived, the client did not wait (RFC 9110 §10.1.1).
        guard case .awaited = self.phase, self.messages.received.isEmpty else { return }
        if let http2 = self.http2 { return http2.sendContinue() }
        OutgoingResponse(.continues).append(
            to: &self.messages.pending, date: [], framing: .none, connection: .implied)
    }

    private func broken(_ error: BodyReader.Failure) -> HTTPExchangeError {
        self.isLast = true
        switch error {
        case .refused(let refusal): return .bodyMalformed(refusal)
        case .stream(.endedEarly): return .bodyTruncated
        case .stream(.deadlineExceeded): return self.messages.hasStalled ? .stalled : .tooSlow
        case .stream(let error): return .connection(error)
        }
    }

    // MARK: The response

    /// Sends a complete response. The body is omitted for HEAD, 204 and 304.
    ///
    /// - Parameter isShared: Whether the body stays in memory anyway, and so needs no budget.
    public func respond(
        _ response: OutgoingResponse, body: [UInt8] = [], isShared: Bool = false
    ) async throws(HTTPExchangeError) {
        let framing: OutgoingFraming =
            response.status.forbidsBody ? .none : .length(UInt64(body.count))
        try self.begin(response, framing)
        self.phase = .finished
        guard self.head.method != .head, !response.status.forbidsBody else { return }
        if body.count <= Self.copiedBodyBytes, self.messages.pending.count <= Self.copiedBodyBytes {
            self.messages.pending.append(contentsOf: body)
        } else {
            try await self.send(body[...], isShared: isShared)
        }
    }

    /// Starts a response whose body follows in calls to `write`. Without a length, the body is
    /// chunked, or delimited by closing the connection for an HTTP/1.0 client.
    public func start(
        _ response: OutgoingResponse, length: UInt64?
    ) throws(HTTPExchangeError) {
        let framing: OutgoingFraming
        if response.status.forbidsBody {
            framing = .none
        } else if let length {
            framing = .length(length)
        } else if self.http2 != nil {
            framing = .untilClose
        } else if self.head.minorVersion >= 1 {
            framing = .chunked
        } else {
            framing = .untilClose
            self.isLast = true
        }
        try self.begin(response, framing)
        self.phase = .streaming(framing, written: 0)
    }

    /// Starts a response to a GET, and sends as much of a non-empty body as the stream accepts now.
    ///
    /// - Returns: The number of bytes sent. Unless that is all, `write` and `finish` must follow.
    public func respondNow(_ response: OutgoingResponse, body: [UInt8]) -> Int {
        let framing = OutgoingFraming.length(UInt64(body.count))
        var count = 0
        do throws {
            try self.begin(response, framing)
            count = try self.messages.sendNow(body[...]).ofBytes
        } catch {
            // The next write fails too.
        }
        self.phase = count == body.count ? .finished : .streaming(framing, written: UInt64(count))
        return count
    }

    /// How much of an unfinished body has been written, or `nil` if there is none.
    public var writtenBytes: UInt64? {
        if case .streaming(_, let written) = self.phase { written } else { nil }
    }

    /// Sends body bytes without copying, and waits until the stream has accepted them. For HEAD
    /// they are only counted.
    public func write(_ bytes: ArraySlice<UInt8>) async throws(HTTPExchangeError) {
        guard case .streaming(let framing, let before) = self.phase else { throw .outOfOrder }
        let count = bytes.count
        guard count > 0 else { return }
        let written = before + UInt64(count)
        self.phase = .streaming(framing, written: written)
        switch framing {
        case .length(let declared):
            guard written <= declared else {
                self.abort()
                throw .lengthMismatch(declared: declared, written: written)
            }
            if self.head.method != .head { try await self.send(bytes) }
        case .chunked:
            guard self.head.method != .head else { return }
            ChunkedEncoding.appendPrefix(ofChunk: count, to: &self.messages.pending)
            try await self.send(bytes)
            self.messages.pending.append(contentsOf: ChunkedEncoding.chunkEnd)
            // Many clients deliver a chunk only when it is complete.
            try await self.flush()
        case .untilClose:
            if self.head.method != .head { try await self.send(bytes) }
        case .none: break
        }
    }

    public func write(_ bytes: [UInt8]) async throws(HTTPExchangeError) {
        try await self.write(bytes[...])
    }

    /// Sends as much of a body of declared length as the stream accepts without waiting.
    ///
    /// - Returns: The number of bytes, or `nil` if the caller must wait for `writable`.
    public func writeNow(_ bytes: ArraySlice<UInt8>) throws(HTTPExchangeError) -> Int? {
        guard case .streaming(.length(let declared), let before) = self.phase,
            before + UInt64(bytes.count) <= declared, self.head.method != .head
        else { throw .outOfOrder }
        do throws(StreamError) {
            let taken = try self.messages.sendNow(bytes)
            self.phase = .streaming(.length(declared), written: before + UInt64(taken.ofBytes))
            return taken.nothing ? nil : taken.ofBytes
        } catch { throw self.sendFailed(error) }
    }

    /// Waits until `writeNow` may accept bytes.
    public func writable() async throws(HTTPExchangeError) {
        do throws(StreamError) {
            try await self.messages.writable(by: .distantFuture)
        } catch { throw self.sendFailed(error) }
    }

    /// Sends buffered output now, for responses that are produced slowly.
    public func flush() async throws(HTTPExchangeError) { try await self.send([]) }

    /// Ends a streamed response.
    ///
    /// - Throws: `HTTPExchangeError.lengthMismatch` if the body is shorter than declared. The
    ///   connection is aborted.
    public func finish() throws(HTTPExchangeError) {
        guard case .streaming(let framing, let written) = self.phase else { throw .outOfOrder }
        self.phase = .finished
        guard self.head.method != .head else { return }
        switch framing {
        case .length(let declared):
            guard written == declared else {
                self.abort()
                throw .lengthMismatch(declared: declared, written: written)
            }
        case .chunked: ChunkedEncoding.appendEnd(to: &self.messages.pending)
        case .none, .untilClose: break
        }
    }

    /// Closes the connection, so that the client sees the response as incomplete.
    public func abort() {
        self.phase = .aborted
        self.isLast = true
        self.messages.stream.close()
    }

    /// Suspends the request for long polling. The responder then returns without a response, and is
    /// called again when the request is woken, or at `limit`.
    ///
    /// - Returns: `nil` if the request must be answered now, for example because it has a body, the
    ///   client has pipelined another, or the server is draining.
    public func hold(until limit: Instant) -> HeldRequest? {
        guard case .awaited = self.phase, self.body == nil, self.messages.received.isEmpty,
            self.memory.reservedBytes(for: .head) <= RequestMemory.freeBytes,
            !self.messages.hasPending, !self.server.isDraining.load(ordering: .relaxed)
        else { return nil }
        let held = self.held ?? HeldRequest(self.head, until: limit)
        self.phase = .held(held)
        return held
    }

    /// Whether `hold` has parked the request.
    public var isHeld: Bool { self.waiting != nil }

    /// The held request, if `hold` was called.
    var waiting: HeldRequest? { if case .held(let held) = self.phase { held } else { nil } }

    /// Completes a WebSocket upgrade (RFC 6455 §4.2.2). The connection closes when the exchange
    /// ends, unless `push` is called.
    public func switchToWebSocket(
        _ headers: HeaderBlock
    ) async throws(HTTPExchangeError) -> WebSocketConnection {
        guard case .awaited = self.phase, self.body == nil, self.http2 == nil else {
            throw .outOfOrder
        }
        self.phase = .aborted
        self.isLast = true
        OutgoingResponse(.switchingProtocols, headers: headers).append(
            to: &self.messages.pending, date: [], framing: .none, connection: .upgrade)
        try await self.flush()
        self.memory.endTask()
        return WebSocketConnection(self.messages, as: .server(self.server))
    }

    /// Keeps the exchange's WebSocket open after the responder has returned.
    ///
    /// - Parameter due: When the step first runs, unless it is woken earlier.
    public func push(
        to socket: WebSocketConnection, due: Instant, step: @escaping PushSocket.Step
    ) -> PushSocket {
        let pushing = PushSocket(
            socket, over: self.messages.stream, account: self.connection.account, due: due,
            step: step)
        self.pushSocket = pushing
        return pushing
    }

    private func begin(
        _ response: OutgoingResponse, _ framing: OutgoingFraming
    ) throws(HTTPExchangeError) {
        guard case .awaited = self.phase, !response.status.isInterim else { throw .outOfOrder }
        if !self.server.allowsKeepAlive.load(ordering: .relaxed) { self.isLast = true }
        // Some clients wait for 100 even without a body, and misread an earlier final response.
        if self.body == nil { self.grantContinue() }
        // A client that received no 100 may still send its body, so the connection is not reused.
        if self.needsContinue && self.body != nil { self.isLast = true }
        // Reusing the connection would mean reading all the unread body first. If that is too much,
        // decide now, while the response can still signal the close.
        if let rest = self.body?.decoder.remaining,
            rest > UInt64(self.server.settings.discardLimitBytes)
        {
            self.isLast = true
        }
        if let http2 = self.http2 {
            return http2.begin(response, date: self.date, framing: framing)
        }
        let persistent: ConnectionOption = self.head.minorVersion == 0 ? .keepAlive : .implied
        response.append(
            to: &self.messages.pending, date: self.date, framing: framing,
            connection: self.isLast ? .close : persistent)
    }

    private func send(_ bytes: ArraySlice<UInt8>, isShared: Bool = false)
        async throws(HTTPExchangeError)
    {
        do throws(StreamError) { try await self.messages.send(bytes, isShared: isShared) } catch {
            throw self.sendFailed(error)
        }
    }

    private func sendFailed(_ error: StreamError) -> HTTPExchangeError {
        self.isLast = true
        // Otherwise the stream would end normally when the responder returns.
        self.http2?.close()
        return error == .deadlineExceeded ? .tooSlow : .connection(error)
    }

    // MARK: For the connection

    /// Returns whether there is memory to keep the head while the request runs.
    func reserveHead() -> Bool {
        let sizeBytes = Self.headCopies * self.head.sizeBytes
        return sizeBytes <= RequestMemory.freeBytes / 4
            || self.memory.reserveNow(
                sizeBytes, for: .head, as: self.server.owner(of: self.connection.entry))
    }

    /// Completes the exchange after the responder has returned. Returns false if the connection was
    /// aborted or the request is held.
    func settle() async -> Bool {
        switch self.phase {
        case .awaited:
            self.isLast = true
            do throws(HTTPExchangeError) {
                try await self.respond(OutgoingResponse(.internalError))
            } catch {
                return false
            }
        case .streaming:
            self.abort()
            return false
        case .aborted, .held: return false
        case .finished: break
        }
        if !self.isLast, let body = self.body, !body.decoder.isEnded { await self.discard(body) }
        return true
    }

    /// Discards the rest of the body, to reach the next request.
    private func discard(_ body: BodyReader) async {
        var left = self.server.settings.discardLimitBytes
        do throws(BodyReader.Failure) {
            while !body.decoder.isEnded, left > 0 {
                left -= try await body.read(upTo: 16_384, by: .distantFuture).count
            }
        } catch {
            // The connection cannot be reused, which `isLast` records below.
        }
        self.isLast = !body.decoder.isEnded
    }
}
