internal import IORuntime
internal import Primitives

/// A TLS byte stream. `@unchecked Sendable`: it is used only on the underlying stream's loop.
///
/// `writeNow` accepts plaintext while the ciphertext buffer has space. A background task sends what
/// the underlying stream does not accept at once, so a caller can switch to reading without
/// flushing.
final class TLSChannel: SecureChannel, SealedRecordTransport, @unchecked Sendable {
    /// How long buffered ciphertext may make no progress before the channel is closed, if no caller
    /// is waiting with its own deadline.
    static let stalledOutputLimit: Duration = .seconds(300)

    private let connection: TLSConnection
    private let check: PeerVerifier
    private let stream: any ByteStream
    /// The errors that all further reads and writes throw.
    private var readError: StreamError?
    private var writeError: StreamError?
    /// The last read filled the caller's buffer, so OpenSSL may hold more plaintext.
    private var mayHaveMore = false
    private var hasFinishedWriting = false
    /// Whether the background task that sends buffered output is running.
    private var isDraining = false
    private var waitingWriter: UnsafeContinuation<Void, Never>?
    /// Whether the writer has a sealed record, which needs an empty output buffer.
    private var writesSealed = false
    /// It precedes the connection's output, so that no TLS record lands inside it.
    private var unsent = UnsentRecord()

    init(_ connection: TLSConnection, check: PeerVerifier, over stream: any ByteStream) {
        self.connection = connection
        self.check = check
        self.stream = stream
        connection.use(check)
    }

    var peer: PeerIdentity { self.check.identity }
    var applicant: Applicant? { self.check.applicant }
    /// The `tls-exporter` channel binding (RFC 9266), which only this connection's ends know.
    var binding: [UInt8]? { self.connection.export("EXPORTER-Channel-Binding", sizeBytes: 32) }
    var sealedRecords: (any SealedRecordTransport)? { self }
    var usesHTTP2: Bool { self.connection.usesHTTP2 }
    var remoteAddress: SocketAddress { self.stream.remoteAddress }
    var hasPeerClosed: Bool { self.stream.hasPeerClosed }
    var loop: any EventLoop { self.stream.loop }

    func move(to loop: any EventLoop) async throws(StreamError) {
        // The task that sends buffered output can't follow.
        if !self.isDraining { try await self.stream.move(to: loop) }
    }

    // MARK: Handshake

    func handshake(in queue: HandshakeQueue? = nil, by deadline: Instant) async throws(StreamError)
    {
        var isFirst = true
        while true {
            defer { isFirst = false }
            switch try await self.advance(in: queue, isFirst: isFirst, by: deadline) {
            case .bytes:
                try await self.sendAll(by: deadline)
                return
            case .needsInput:
                try await self.sendAll(by: deadline)
                if let error = self.connection.inputError { throw error }
                self.connection.releaseIdleBuffers()
                try await self.stream.readable(by: deadline)
            case .ended:
                throw .endedEarly
            case .failed(let failure):
                // Send the alert so that the peer learns the reason. A failure to send it must not
                // mask the original error.
                do throws(StreamError) { try await self.sendAll(by: deadline) } catch {
                    throw failure
                }
                throw failure
            }
        }
    }

    private func advance(
        in queue: HandshakeQueue?, isFirst: Bool, by deadline: Instant
    ) async throws(StreamError) -> TLSConnection.Outcome {
        guard let queue, TenantContext.current.tenant != .system else {
            return self.connection.handshake()
        }
        // A queued step runs on another thread, which must not touch the stream, so read its input
        // here. Only a client's first step needs none: it produces the ClientHello.
        while self.connection.isServer || !isFirst, !self.connection.prefetch() {
            if let error = self.connection.inputError { throw error }
            try await self.stream.readable(by: deadline)
        }
        // With its last message, a client may send a request and close its side.
        return try await queue.advance(self.connection, on: self.loop, by: deadline) {
            isFirst && self.hasPeerClosed
        }
    }

    private func sendAll(by deadline: Instant) async throws(StreamError) {
        while try !self.sendOutput() { try await self.stream.writable(by: deadline) }
    }

    // MARK: Reading

    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        if let error = self.readError { throw error }
        var total = 0
        while total < buffer.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[total...])
            switch self.connection.decode(into: rest) {
            case .bytes(let count):
                total += count
            case .needsInput:
                self.mayHaveMore = false
                self.flushProtocolOutput()
                if total > 0 { return total }
                if self.connection.isSealedNext {
                    self.fail(Self.undeclared)
                    throw Self.undeclared
                }
                guard let error = self.connection.inputError else { return nil }
                self.readError = error
                throw error
            case .ended:
                self.mayHaveMore = true
                return total
            case .failed(let error):
                self.fail(error)
                if total > 0 { return total }
                throw error
            }
        }
        self.mayHaveMore = true
        return total
    }

    /// Sends any protocol messages that OpenSSL produced while reading.
    private func flushProtocolOutput() {
        guard !self.isDraining, !self.connection.output.isEmpty else { return }
        // A write error does not invalidate what was read. The next write reports it.
        do throws(StreamError) { try self.flush() } catch { self.writeError = error }
    }

    func readable(by deadline: Instant) async throws(StreamError) {
        if let error = self.readError { throw error }
        // Input that is already buffered causes no event on the socket, so waiting could hang.
        if self.mayHaveMore { return }
        self.connection.releaseIdleBuffers()
        try await self.stream.readable(by: deadline)
    }

    // MARK: Writing

    func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        if let error = self.writeError { throw error }
        if self.hasFinishedWriting { throw .closed }
        var cursor = GatheringCursor(buffers)
        var total = 0
        while cursor.remaining > 0 {
            switch self.connection.encode(&cursor) {
            case .bytes(0):
                if self.isDraining { return total }
                try self.flush()
                if self.isDraining, !self.connection.hasSpace { return total }
            case .bytes(let count):
                total += count
            case .failed(let error):
                self.fail(error)
                throw error
            case .needsInput, .ended:
                // In TLS 1.2, a peer can cause this with a fragment of a handshake message.
                let error = StreamError.insecure("unexpected handshake message")
                self.fail(error)
                throw error
            }
        }
        if !self.isDraining { try self.flush() }
        return total
    }

    func writable(by deadline: Instant) async throws(StreamError) {
        let unsentBytes = self.unsent.countBytes
        while true {
            if let error = self.writeError { throw error }
            // On a slow link, a large record may outlast the deadline without having stalled.
            if self.mayWrite || self.unsent.countBytes < unsentBytes { return }
            if self.loop.now >= deadline { throw .deadlineExceeded }
            await self.waitForSpace(deadline)
        }
    }

    private func waitForSpace(_ deadline: Instant) async {
        invariant(self.waitingWriter == nil, "only one writer may wait at a time")
        let loop = self.loop
        let timer = loop.spawn {
            do { try await loop.sleep(for: deadline - loop.now) } catch { return }
            self.wakeWriter()
        }
        await withUnsafeContinuation { continuation in
            // Check again, because other tasks may have run since the caller checked.
            if self.mayWrite || self.writeError != nil || loop.now >= deadline {
                continuation.resume()
            } else {
                self.waitingWriter = continuation
            }
        }
        timer.cancel()
    }

    private var mayWrite: Bool {
        !self.isDraining || (!self.writesSealed && self.connection.hasSpace)
    }

    private func wakeWriter() { self.waitingWriter.take()?.resume() }

    /// Sends what the underlying stream accepts now, and starts a task to send the rest.
    private func flush() throws(StreamError) {
        do throws(StreamError) {
            guard try !self.sendOutput() else { return }
        } catch {
            self.writeError = error
            throw error
        }
        self.isDraining = true
        self.loop.spawn { await self.drain() }
    }

    /// Sends buffered output without waiting. Returns true if none is left.
    private func sendOutput() throws(StreamError) -> Bool {
        guard try self.unsent.send(to: self.stream) else { return false }
        while !self.connection.output.isEmpty {
            let count = try self.stream.writeNow([self.connection.output])
            if count == 0 { return false }
            self.connection.sent(count)
        }
        return true
    }

    private func drain() async {
        var isEmpty = false
        while !isEmpty {
            do throws(StreamError) {
                try await self.stream.writable(by: self.loop.now + Self.stalledOutputLimit)
                isEmpty = try self.sendOutput()
            } catch {
                if self.writeError == nil { self.writeError = error }
                if error == .deadlineExceeded { self.stream.close() }
                break
            }
            if self.mayWrite { self.wakeWriter() }
        }
        self.isDraining = false
        if isEmpty, self.hasFinishedWriting { self.stream.finishWriting() }
        self.wakeWriter()
    }

    // MARK: Sealed records

    private static let undeclared = StreamError.insecure("unexpected sealed record")

    func writeNow(
        _ plain: ArraySlice<UInt8>, thenSealed payload: ArraySlice<UInt8>, isAuthenticated: Bool
    ) throws(StreamError) -> Bool {
        if let failure = self.writeError { throw failure }
        if self.hasFinishedWriting { throw .closed }
        if !self.isDraining { try self.flush() }
        self.writesSealed = self.isDraining
        if self.isDraining { return false }
        self.unsent = self.connection.seal(payload, after: plain, isAuthenticated: isAuthenticated)
        try self.flush()
        return true
    }

    func readSealedNow(
        into payload: UnsafeMutableRawBufferPointer, from filled: Int, isAuthenticated: Bool
    ) throws(StreamError) -> Int? {
        if let error = self.readError { throw error }
        let outcome = self.connection.readSealed(
            into: payload, from: filled, isAuthenticated: isAuthenticated)
        switch outcome {
        case .bytes(let count): return count
        case .needsInput:
            self.mayHaveMore = false
            self.flushProtocolOutput()
            guard let error = self.connection.inputError else { return nil }
            self.readError = error
            throw error
        case .ended: throw .endedEarly
        case .failed(let error):
            self.fail(error)
            throw error
        }
    }

    // MARK: Ending

    func acknowledge() { self.stream.acknowledge() }

    func finishWriting() {
        guard !self.hasFinishedWriting, self.writeError == nil else { return }
        self.hasFinishedWriting = true
        self.connection.encodeEnd()
        if self.isDraining { return }
        do throws(StreamError) {
            try self.flush()
            if !self.isDraining { self.stream.finishWriting() }
        } catch { self.stream.close() }
    }

    func close() {
        self.readError = .closed
        self.writeError = .closed
        self.stream.close()
        self.wakeWriter()
    }

    /// Fails all further reads and writes after a protocol error, and tries to send the alert.
    private func fail(_ error: StreamError) {
        self.readError = error
        self.writeError = error
        self.hasFinishedWriting = true
        if self.isDraining { return }
        do throws(StreamError) { _ = try self.sendOutput() } catch { self.stream.close() }
        self.wakeWriter()
    }
}
