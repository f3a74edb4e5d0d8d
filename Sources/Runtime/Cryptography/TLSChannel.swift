internal import IORuntime
internal import Primitives

/// A byte stream inside TLS 1.3. Unchecked, because it belongs to the loop of the stream below, and
/// is used from there only.
///
/// `writeNow` takes plaintext while the ciphertext buffer has room. What the stream below does not
/// take at once a task on the loop sends on, so that a caller who goes over to reading leaves
/// nothing behind, and nobody has to write in order to be read.
final class TLSChannel: SecureChannel, SealedPassage, @unchecked Sendable {
    /// How long ciphertext may wait for the other end to take any of it before the channel is given
    /// up, when no caller with a deadline of its own is waiting.
    static let stalledOutputLimit: Duration = .seconds(300)

    private let connection: TLSConnection
    private let check: PeerCheck
    private let stream: any ByteStream
    /// What each further call of its kind throws.
    private var readError: StreamError?
    private var writeError: StreamError?
    /// The caller's buffer was full: what is decoded may be more than what was read.
    private var mayHaveMore = false
    private var hasFinishedWriting = false
    /// The task that sends on is running.
    private var isDraining = false
    private var waitingWriter: UnsafeContinuation<Void, Never>?
    /// The writer has a sealed record, which leaves when nothing else waits.
    private var writesSealed = false

    init(
        _ connection: TLSConnection, check: PeerCheck, over stream: any ByteStream
    ) throws(StreamError) {
        self.connection = connection
        self.check = check
        self.stream = stream
        connection.use(check)
    }

    var peer: PeerIdentity { self.check.identity }
    var sealedPassage: (any SealedPassage)? { self }
    var remoteAddress: SocketAddress { self.stream.remoteAddress }
    var loop: any EventLoop { self.stream.loop }

    // MARK: Handshake

    func shakeHands(by deadline: Instant) async throws(StreamError) {
        while true {
            switch self.connection.shakeHands() {
            case .bytes:
                try await self.sendAll(by: deadline)
                return
            case .needsInput:
                try await self.sendAll(by: deadline)
                if let error = self.connection.inputError { throw error }
                try await self.stream.readable(by: deadline)
            case .ended:
                throw .endedEarly
            case .failed(let failure):
                // The alert tells the other end the reason, if it still listens; whether it does
                // must not hide the reason from us.
                do throws(StreamError) { try await self.sendAll(by: deadline) } catch {
                    throw failure
                }
                throw failure
            }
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
                self.sendAnswers()
                if total > 0 { return total }
                if self.connection.isSealedNext {
                    self.fail(Self.unannounced)
                    throw Self.unannounced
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

    /// Sends what reading has made OpenSSL say, if anything.
    private func sendAnswers() {
        guard !self.isDraining, !self.connection.output.isEmpty else { return }
        // What was read stays good when nothing can be sent any more; the next writer hears of it.
        do throws(StreamError) { try self.flush() } catch { self.writeError = error }
    }

    func readable(by deadline: Instant) async throws(StreamError) {
        if let error = self.readError { throw error }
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
                if self.isDraining, !self.connection.hasRoom { return total }
            case .bytes(let count):
                total += count
            case .failed(let error):
                self.fail(error)
                throw error
            case .needsInput, .ended:
                brokenInvariant("TLS 1.3 writes without reading")
            }
        }
        if !self.isDraining { try self.flush() }
        return total
    }

    func writable(by deadline: Instant) async throws(StreamError) {
        while true {
            if let error = self.writeError { throw error }
            if self.mayWrite { return }
            if self.loop.now >= deadline { throw .deadlineExceeded }
            await self.roomOrDeadline(deadline)
        }
    }

    private func roomOrDeadline(_ deadline: Instant) async {
        invariant(self.waitingWriter == nil, "one writer may wait at a time")
        let loop = self.loop
        let timer = loop.spawn {
            do { try await loop.sleep(for: deadline - loop.now) } catch { return }
            self.wakeWriter()
        }
        await withUnsafeContinuation { continuation in
            // The way here is no promise that nothing ran since the caller looked.
            if self.mayWrite || self.writeError != nil || loop.now >= deadline {
                continuation.resume()
            } else {
                self.waitingWriter = continuation
            }
        }
        timer.cancel()
    }

    private var mayWrite: Bool {
        !self.isDraining || (!self.writesSealed && self.connection.hasRoom)
    }

    private func wakeWriter() {
        let writer = self.waitingWriter
        self.waitingWriter = nil
        writer?.resume()
    }

    /// Sends what the stream below takes now, and starts the task that sends the rest.
    private func flush() throws(StreamError) {
        do throws(StreamError) {
            guard try !self.sendOutput() else { return }
        } catch {
            self.writeError = error
            throw error
        }
        self.beginDraining()
    }

    private func beginDraining() {
        self.isDraining = true
        self.loop.spawn { await self.drain() }
    }

    /// True when nothing is left.
    private func sendOutput() throws(StreamError) -> Bool {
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

    private static let unannounced = StreamError.insecure("a sealed record came unannounced")

    func writeNow(
        _ plain: UnsafeRawBufferPointer, thenSealed payload: UnsafeRawBufferPointer
    ) throws(StreamError) -> Bool {
        if let failure = self.writeError { throw failure }
        if self.hasFinishedWriting { throw .closed }
        if !self.isDraining, !self.connection.hasRoomForSealed { try self.flush() }
        self.writesSealed = self.isDraining
        if self.isDraining { return false }
        var cursor = GatheringCursor([plain])
        while cursor.remaining > 0 {
            guard case .bytes(1...) = self.connection.encode(&cursor) else {
                brokenInvariant("TLS 1.3 writes without reading, and there is room")
            }
        }
        do throws(StreamError) {
            try self.send(self.connection.sealedHead(of: payload), payload)
        } catch {
            self.writeError = error
            throw error
        }
        if !self.connection.output.isEmpty { self.beginDraining() }
        return true
    }

    /// All in one go, the payload from where it lies. What the stream does not take is kept.
    private func send(
        _ head: [UInt8], _ payload: UnsafeRawBufferPointer
    ) throws(StreamError) {
        let output = self.connection.output
        let result: Result<Void, StreamError> = head.withUnsafeBytes { head in
            do throws(StreamError) {
                let sent = try self.stream.writeNow([output, head, payload])
                let ofHead = min(head.count, max(0, sent - output.count))
                let ofPayload = max(0, sent - output.count - head.count)
                self.connection.sent(min(sent, output.count))
                self.connection.keep(UnsafeRawBufferPointer(rebasing: head[ofHead...]))
                self.connection.keep(UnsafeRawBufferPointer(rebasing: payload[ofPayload...]))
                return .success(())
            } catch { return .failure(error) }
        }
        try result.get()
    }

    func readSealedNow(
        into payload: UnsafeMutableRawBufferPointer, from filled: Int
    ) throws(StreamError) -> Int? {
        if let error = self.readError { throw error }
        switch self.connection.readSealed(into: payload, from: filled) {
        case .bytes(let count): return count
        case .needsInput:
            self.mayHaveMore = false
            self.sendAnswers()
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

    /// The protocol is broken: nothing further may be read or written. Its alert leaves if it can.
    private func fail(_ error: StreamError) {
        self.readError = error
        self.writeError = error
        self.hasFinishedWriting = true
        if self.isDraining { return }
        do throws(StreamError) { _ = try self.sendOutput() } catch { self.stream.close() }
        self.wakeWriter()
    }
}
