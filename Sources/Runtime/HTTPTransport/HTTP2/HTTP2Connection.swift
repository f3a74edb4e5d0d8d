import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// The server side of an HTTP/2 connection (RFC 9113). One task reads, each request has a task of
/// its own, and another writes while there is output.
///
/// `@unchecked Sendable`: it is used only on the channel's loop.
final class HTTP2Connection: @unchecked Sendable {
    private enum Phase {
        case open
        /// GOAWAY was queued. Running requests continue, and new ones are refused.
        case goingAway
        /// The session has ended, and the channel will be closed after the linger timeout.
        case lingering
        /// The channel is closed, and the session must not process input or output.
        case closed
    }

    let channel: any ByteStream
    let session: HTTP2Session
    let server: ServerState
    /// The requests whose tasks are running, even if their streams were reset.
    private(set) var streams: [Int32: HTTP2Stream] = [:]
    var budget: FrameBudget
    /// How much the streams' receive windows may still grow, in total.
    var spareWindowBytes = 16 << 20

    private let state: ConnectionState
    private let settings: HTTPServerSettings
    private let respond: @Sendable (HTTP2Stream, ConnectionState) async -> Void
    private let output: MessageStream
    private let memory: RequestMemory
    private var phase = Phase.open
    private var request: HTTP2RequestBuilder
    /// When the connection ends if no request is running. Other frames don't postpone it.
    private var idleDeadline: Instant
    private var isWriting = false
    private var waitingForRequests: UnsafeContinuation<Void, Never>?

    private static let readBytes = 32 << 10
    /// Frames are serialized until this many bytes wait, which makes eight full DATA frames.
    private static let outputLimitBytes = 120 << 10
    /// The limit while memory is short.
    private static let minOutputBytes = 16 << 10
    /// The control frames that may queue up for a client that doesn't read.
    private static let maxQueuedFrames = 2_000

    /// Creates a connection that calls `respond` for each request, in a new task.
    init(
        _ channel: any ByteStream, _ state: ConnectionState, settings: HTTPServerSettings,
        server: ServerState,
        respond: @escaping @Sendable (HTTP2Stream, ConnectionState) async -> Void
    ) {
        self.channel = channel
        self.state = state
        self.settings = settings
        self.server = server
        self.respond = respond
        self.session = HTTP2Session(
            maxStreams: settings.maxStreams, maxHeadBytes: settings.limits.headBytes)
        self.memory = RequestMemory(server.pools, on: channel.loop)
        self.output = MessageStream(channel, settings, server, state.entry, memory: self.memory)
        self.budget = FrameBudget(now: channel.loop.now)
        self.request = HTTP2RequestBuilder(limits: settings.limits)
        self.idleDeadline = channel.loop.now + settings.headTimeout
        self.session.attach(self)
        // A proxy's connection carries many clients' requests. If its reads and writes waited for
        // one tenant's turn, they would delay all the others.
        state.account.isShared = settings.trustedProxies.contains(channel.remoteAddress.host)
    }

    private var loop: any EventLoop { self.output.loop }

    /// Serves the connection until it is closed and all its responders have returned.
    func serve() async {
        self.flushSoon()
        do throws(StreamError) {
            while self.phase != .closed {
                if try !self.receiveNow() { try await self.readable() }
                if self.streams.isEmpty, self.loop.now >= self.idleDeadline {
                    self.terminate(.noError)
                }
            }
        } catch {
            // The client disconnected, which is a normal way to end.
        }
        self.close()
        await withUnsafeContinuation { waiter in
            if self.streams.isEmpty { waiter.resume() } else { self.waitingForRequests = waiter }
        }
    }

    // MARK: Receiving

    /// Processes available input. Returns false if there is none.
    private func receiveNow() throws(StreamError) -> Bool {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.readBytes, alignment: 1)
        defer { buffer.deallocate() }
        guard let count = try self.channel.readNow(into: buffer) else { return false }
        guard count > 0 else { throw .endedEarly }
        if self.phase == .lingering { return true }
        guard self.session.receive(UnsafeRawBufferPointer(rebasing: buffer[..<count])) else {
            throw .closed
        }
        self.flushSoon()
        if self.budget.isExhausted(at: self.loop.now)
            || self.session.queuedFrameCount > Self.maxQueuedFrames
        {
            self.terminate(.enhanceYourCalm)
        }
        return true
    }

    /// Waits for input, but no longer than until the connection could time out.
    private func readable() async throws(StreamError) {
        let isIdle = self.streams.isEmpty && self.phase != .lingering
        let deadline = isIdle ? self.idleDeadline : self.loop.now + self.settings.idleTimeout
        do throws(StreamError) {
            try await self.channel.readable(by: deadline)
        } catch .deadlineExceeded {
            // The caller checks the idle deadline, which may have moved.
        }
    }

    /// Starts a head, or trailers, which are dropped. Header blocks can't be interleaved.
    func headersBegan() { self.request = HTTP2RequestBuilder(limits: self.settings.limits) }

    /// Returns false if the connection must close at once: one byte of HPACK can stand for 4 KiB,
    /// so a head far over its limit isn't worth decompressing for the sake of a 431.
    func headerReceived(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) -> Bool {
        let before = self.request.sizeBytes
        self.request.add(name: name, value: value)
        return self.budget.headGrew(fromBytes: before, toBytes: self.request.sizeBytes)
            && self.request.sizeBytes <= 2 * self.settings.limits.headBytes
    }

    func requestReceived(on id: Int32, hasBody: Bool) {
        // A reset frees a stream at once, but its responder may run on. The factor lets a client
        // cancel all its requests and send new ones.
        guard self.phase == .open, self.streams.count < 2 * self.settings.maxStreams else {
            return self.session.reset(id, .refusedStream)
        }
        let stream = HTTP2Stream(id, self.request.head(hasBody: hasBody), on: self)
        let isShared = self.state.account.isShared
        let state = ConnectionState(stream, parent: isShared ? nil : self.state)
        state.entry.isIdle.store(false, ordering: .relaxed)
        guard self.server.opened(state) else {
            self.server.closed(state)
            return self.session.reset(id, .refusedStream)
        }
        self.streams[id] = stream
        self.state.entry.isIdle.store(false, ordering: .relaxed)
        self.session.shareBandwidth(with: id)
        state.account.spawn {
            if !stream.hasPeerClosed { await self.respond(stream, state) }
            stream.close()
            self.server.closed(state)
            self.streams[id] = nil
            self.state.entry.isIdle.store(self.streams.isEmpty, ordering: .relaxed)
            self.idleDeadline = self.loop.now + self.settings.idleTimeout
            if self.streams.isEmpty { self.waitingForRequests.take()?.resume() }
        }
    }

    // MARK: Sending

    /// Serializes the frames that are ready. They are written after the loop's other jobs have run,
    /// so that small responses share a write. It must not be called from the session's callbacks.
    func flushSoon() {
        self.serialize()
        self.startWriting()
    }

    /// Starts the task that serializes and writes, unless it is running.
    func startWriting() {
        guard !self.isWriting, self.phase != .closed else { return }
        self.isWriting = true
        self.state.account.spawn { await self.write() }
    }

    private func write() async {
        defer { self.isWriting = false }
        do throws(StreamError) {
            self.serialize()
            while self.output.hasPending {
                try await self.output.send([])
                self.serialize()
            }
        } catch {
            return self.close()
        }
        if !self.streams.values.contains(where: \.isSending) { self.output.rest() }
        if self.phase != .closed, self.session.isFinished {
            self.channel.finishWriting()
            self.linger()
        }
    }

    /// Who is charged for buffers that fill outside a responder.
    var owner: TenantContext { self.server.owner(of: self.state.entry) }

    private var hasOutputSpace: Bool {
        let count = self.output.pending.count
        if count < Self.minOutputBytes { return true }
        return count < Self.outputLimitBytes
            && self.memory.reserveNow(2 * Self.outputLimitBytes, for: .unsentFrames, as: self.owner)
    }

    private func serialize() {
        while self.phase != .closed, self.hasOutputSpace {
            guard let bytes = self.session.nextOutput() else { return self.close() }
            if bytes.isEmpty { return }
            self.output.pending.append(contentsOf: bytes)
        }
    }

    /// Appends a DATA frame with `count` bytes of a stream. Returns whether more frames fit.
    func send(_ count: Int, of id: Int32, after header: UnsafeBufferPointer<UInt8>) -> Bool {
        self.output.pending.append(contentsOf: header)
        self.streams[id]?.move(count, to: &self.output.pending)
        self.budget.bodyMoved(count)
        return self.hasOutputSpace
    }

    // MARK: Ending

    /// Asks the client to send further requests elsewhere, and closes after the running ones.
    func goAway() {
        guard self.phase == .open else { return }
        self.phase = .goingAway
        self.session.goAway()
        self.startWriting()
    }

    private func terminate(_ code: HTTP2Session.Code) {
        guard self.phase == .open || self.phase == .goingAway else { return }
        self.session.terminate(code)
        self.startWriting()
        self.linger()
    }

    /// Discards input for a while, because closing now could destroy the last output.
    private func linger() {
        guard self.phase == .open || self.phase == .goingAway else { return }
        self.phase = .lingering
        self.loop.spawn {
            do { try await self.loop.sleep(for: self.settings.lingerTimeout) } catch { return }
            self.close()
        }
    }

    private func close() {
        self.phase = .closed
        self.channel.close()
        self.memory.releaseAll()
        for id in self.streams.keys.sorted() { self.streams[id]?.closed() }
    }
}
