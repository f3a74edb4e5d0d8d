import Cryptography
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// A connection that was upgraded to WebSocket. It is owned by the connection's task.
public final class WebSocketConnection {
    /// Which end of the connection this is.
    enum Side {
        case server(ServerState)
        /// A client, with the source of its masks.
        case client(any Environment)
    }

    /// The timeout for sending a frame.
    private static let sendTimeout: Duration = .seconds(10)
    /// The close code for a protocol error (RFC 6455 §7.4.1).
    private static let protocolError: UInt16 = 1002

    private let messages: MessageStream
    private let side: Side
    /// When the last frame of any kind arrived, or else when the connection was opened.
    public private(set) var lastReceived: Instant
    private(set) var lastSent: Instant
    private var isOver = false
    private var assembler = WebSocketAssembler()
    /// Received text messages that have not been read. Most clients send none.
    private var texts: [String] = []
    private static let maxTexts = 16
    private static let maxTextBytes = 16 << 10
    /// Received binary messages that have not been taken.
    private var binaries: [[UInt8]] = []
    /// How many binary messages may await `takeBinaries` before the connection is no longer read.
    /// They are ignored if it is `nil`.
    public var binaryBatchLimit: (sizeBytes: Int, count: Int)?

    var hasBinaries: Bool { !self.binaries.isEmpty }

    private var isBatchFull: Bool {
        guard let limit = self.binaryBatchLimit else { return false }
        return self.binaries.count >= limit.count
            || self.binaries.reduce(0) { $0 + $1.count } >= limit.sizeBytes
    }

    init(_ messages: MessageStream, as side: Side) {
        self.messages = messages
        self.side = side
        self.lastReceived = messages.loop.now
        self.lastSent = messages.loop.now
    }

    /// Returns the `Sec-WebSocket-Accept` value for a key (RFC 6455 §4.2.2).
    public static func accept(of key: String) -> String {
        Base64.encode(SHA1.hash(Array("\(key)258EAFA5-E914-47DA-95CA-C5AB0DC85B11".utf8)))
    }

    /// Closes the connection without a closing handshake.
    public func close() { self.messages.stream.close() }

    /// Sends a text message.
    ///
    /// - Throws: `StreamError` if the peer has disconnected or does not read within 10 seconds.
    public func send(_ text: String) async throws(StreamError) {
        try await self.send(WebSocketFrame(.text, Array(text.utf8)))
    }

    /// Sends a binary message. Throws as for a text.
    public func send(binary bytes: [UInt8]) async throws(StreamError) {
        try await self.send(WebSocketFrame(.binary, bytes))
    }

    /// Says why the connection is about to be closed (RFC 6455 §7.4).
    public func sendClose(code: UInt16) async throws(StreamError) {
        self.isOver = true
        try await self.send(WebSocketFrame(.close, [UInt8(code >> 8), UInt8(code & 0xff)]))
    }

    /// Removes and returns the binary messages that have arrived.
    public func takeBinaries() -> [[UInt8]] { exchange(&self.binaries, with: []) }

    /// Sends an unsolicited pong, which the peer doesn't answer (RFC 6455 §5.5.3).
    func sendHeartbeat() async throws(StreamError) { try await self.send(WebSocketFrame(.pong)) }

    private func send(_ frame: WebSocketFrame) async throws(StreamError) {
        let bytes =
            switch self.side {
            case .server: frame.bytes
            case .client(let environment): frame.bytes(maskedWith: environment.randomBytes(4))
            }
        self.lastSent = self.messages.loop.now
        try await self.messages.send(bytes[...], by: self.messages.loop.now + Self.sendTimeout)
    }

    /// Handles the frames received so far, and closes the connection if the server is draining.
    /// Returns false once the connection is closed.
    ///
    /// - Parameter untilText: Whether to stop once there is a text message to read. Otherwise
    ///   those beyond `maxTexts` or `maxTextBytes` are dropped.
    /// - Throws: `StreamError` if a reply can't be sent.
    public func processIncoming(untilText: Bool = false) async throws(StreamError) -> Bool {
        let server: ServerState? = if case .server(let state) = self.side { state } else { nil }
        // The responder may run for days, and is done with what it has read so far.
        self.messages.stalls?.memory.release(.response)
        if !self.isOver, let server, server.isDraining.load(ordering: .relaxed) {
            // Status 1001 is "going away" (RFC 6455 §7.4.1).
            try await self.sendClose(code: 1001)
        }
        while !self.isOver {
            if untilText, !self.texts.isEmpty { return true }
            if self.isBatchFull { return true }
            switch WebSocketFrame.parse(self.messages.received.bytes, isFromClient: server != nil) {
            case .frame(let frame, let consumed):
                // A tab that closes sends its last messages together with this frame.
                if frame.kind == .close, self.hasBinaries { return true }
                self.lastReceived = self.messages.loop.now
                self.messages.received.consume(consumed)
                switch self.assembler.add(frame) {
                case .complete(let message): try await self.handle(message)
                case .needMore: break
                case .refused: try await self.sendClose(code: Self.protocolError)
                }
                await LoopAccount.awaitTurn()
            case .refused: try await self.sendClose(code: Self.protocolError)
            case .needMore:
                guard let count = try self.messages.fillNow() else { return true }
                // As for a close frame: the last messages must be taken before the end is reported.
                // The next call reads the end of the stream again.
                if count == 0, self.hasBinaries { return true }
                self.isOver = count == 0
            }
        }
        return false
    }

    /// Answers a control frame, or keeps a whole message for its reader.
    private func handle(_ frame: WebSocketFrame) async throws(StreamError) {
        switch frame.kind {
        case .ping: try await self.send(WebSocketFrame(.pong, frame.payload))
        case .close:
            self.isOver = true
            try await self.send(WebSocketFrame(.close, frame.payload))
        case .text:
            let total = self.texts.reduce(frame.payload.count) { $0 + $1.utf8.count }
            if self.texts.isEmpty || self.texts.count < Self.maxTexts && total <= Self.maxTextBytes
            {
                self.texts.append(String(repairing: frame.payload))
            }
        case .binary:
            if self.binaryBatchLimit != nil { self.binaries.append(frame.payload) }
        case .pong, .continuation: break
        }
    }

    /// Waits for the next text message. Returns `nil` once the connection is closed.
    ///
    /// - Throws: `StreamError.deadlineExceeded` if none arrives by `deadline`.
    public func nextText(by deadline: Instant) async throws(StreamError) -> String? {
        while try await self.processIncoming(untilText: true) {
            if !self.texts.isEmpty { return self.texts.removeFirst() }
            try await self.messages.readable(by: deadline)
        }
        return nil
    }

    // MARK: Proxying

    /// How long a spliced server may be silent. Ours send a heartbeat every 30 seconds.
    private static let spliceIdleTimeout: Duration = .seconds(120)
    /// How often a splice checks whether its server is draining.
    private static let drainCheckInterval: Duration = .seconds(1)

    /// Copies bytes between this connection from a client and one to a server, without interpreting
    /// them. Closes both when either ends, `upstream` is silent, or our own server drains.
    public func splice(with upstream: WebSocketConnection) async {
        let server: ServerState? = if case .server(let state) = self.side { state } else { nil }
        await withTaskGroup(of: Void.self) { group in
            for (from, to) in [(self, upstream), (upstream, self)] {
                let idleTimeout = from === upstream ? Self.spliceIdleTimeout : nil
                let (source, sink) = (from.messages.stream, to.messages.stream)
                let early = Array(from.messages.received.bytes)
                group.addTask {
                    do throws(StreamError) {
                        try await Self.copy(early, source, to: sink, server, idleTimeout)
                    } catch {
                        // Closing both connections is the only way to report it.
                    }
                    source.close()
                    sink.close()
                }
            }
        }
    }

    private static func copy(
        _ early: [UInt8], _ source: any ByteStream, to sink: any ByteStream, _ server: ServerState?,
        _ idleTimeout: Duration?
    ) async throws(StreamError) {
        let loop = source.loop
        try await sink.write(early, by: loop.now + Self.sendTimeout)
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: ByteQueue.smallBytes, alignment: 1)
        defer { buffer.deallocate() }
        var lastRead = loop.now
        while server?.isDraining.load(ordering: .relaxed) != true {
            if let idleTimeout, loop.now - lastRead > idleTimeout { return }
            if let count = try source.readNow(into: buffer) {
                guard count > 0 else { return }
                try await sink.write(Array(buffer[..<count]), by: loop.now + Self.sendTimeout)
                lastRead = loop.now
                continue
            }
            do throws(StreamError) {
                try await source.readable(by: loop.now + Self.drainCheckInterval)
            } catch .deadlineExceeded { continue }
        }
    }
}
