import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// One request of an HTTP/2 connection. As a `ByteStream` it carries the two bodies, so that
/// `HTTPExchange` reads, writes and enforces rates as it does on an HTTP/1.1 connection.
///
/// `@unchecked Sendable`: except for `hasPeerClosed`, it is used only on the connection's loop.
final class HTTP2Stream: ByteStream, @unchecked Sendable {
    let head: Result<RequestHead, HTTPRefusal>
    let loop: any EventLoop
    let memory: RequestMemory
    /// The bytes of the response's body that flow control or the socket hold back.
    private(set) var unsent = BodyBuffer()
    /// Whether the responder has written the whole response.
    private(set) var isResponseComplete = false
    /// Whether the whole response has been passed to the connection.
    private(set) var isResponseSent = false
    private(set) var hasRequestEnded = false

    private let id: Int32
    private let connection: HTTP2Connection
    private var unread = BodyBuffer()
    private var windowBytes = HTTP2Stream.initialWindowBytes
    private var unsentLimitBytes = HTTP2Stream.freeUnsentBytes
    /// The bytes that are missing from a response of declared length.
    private var missingBytes: UInt64?
    /// The error that all further calls throw.
    private var error: StreamError?
    private let isReset = Atomic(false)
    /// Whether the held request has been woken.
    private var isWoken = false
    private var waiter: UnsafeContinuation<Void, Never>?
    /// Wakes the waiter. It outlives a wait, since the next deadline is rarely earlier.
    private var timer: (due: Instant, task: SpawnedTask)?

    /// What a client may send before the responder reads (RFC 9113 §6.9.2).
    private static let initialWindowBytes = 65_535
    /// The window once it reads, which allows at least 200 Mbit/s at a round trip of 80 ms.
    private static let maxWindowBytes = 4 << 20
    /// A response up to this size is queued without a reservation.
    private static let freeUnsentBytes = 16 << 10
    /// What a longer one may queue if it gets none.
    private static let minUnsentBytes = 4 << 10

    init(_ id: Int32, _ head: Result<RequestHead, HTTPRefusal>, on connection: HTTP2Connection) {
        self.id = id
        self.head = head
        self.connection = connection
        self.loop = connection.channel.loop
        self.memory = RequestMemory(connection.server.pools, on: self.loop)
    }

    var remoteAddress: SocketAddress { self.connection.channel.remoteAddress }
    var hasPeerClosed: Bool { self.isReset.load(ordering: .relaxed) }
    /// Whether the response is backed up.
    var isSending: Bool { self.unsent.count > 0 || self.missingBytes ?? 0 > 0 }

    // MARK: The request's body

    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        if let error = self.error { throw error }
        let count = min(buffer.count, self.unread.count)
        self.unread.remove(count) { buffer.copyMemory(from: UnsafeRawBufferPointer($0)) }
        if count > 0, self.unread.count == 0 {
            // Only a grown window's reservation covers the storage of an empty buffer.
            if self.windowBytes == Self.initialWindowBytes { self.unread = BodyBuffer() }
            self.memory.release(.unreadFrames)
        }
        if self.hasRequestEnded { return count }
        let hasGrown = self.growWindow()
        self.connection.session.consume(count, of: self.id)
        if hasGrown || count > 0 { self.connection.startWriting() }
        return count > 0 ? count : nil
    }

    /// Widens the receive window as far as the connection can afford, and returns whether it could.
    private func growWindow() -> Bool {
        let growth = min(Self.maxWindowBytes - self.windowBytes, self.connection.spareWindowBytes)
        guard growth > 0, !self.isResponseComplete, self.connection.server.allowsPause,
            self.memory.reserveNow(
                self.windowBytes + growth - Self.initialWindowBytes, for: .receiveWindow)
        else { return false }
        self.connection.spareWindowBytes -= growth
        self.windowBytes += growth
        self.connection.session.setWindow(of: self.id, to: self.windowBytes)
        return true
    }

    func readable(by deadline: Instant) async throws(StreamError) {
        try await self.wait(by: deadline) { self.unread.count > 0 || self.hasRequestEnded }
    }

    // MARK: The response

    func sendContinue() {
        guard self.error == nil else { return }
        let head = HTTP2ResponseHead(OutgoingResponse(.continues), date: [], length: nil)
        self.connection.session.sendInterim(head, on: self.id)
        self.connection.startWriting()
    }

    /// Queues the head of the response. The body ends at its length, or else at `finishWriting`.
    func begin(_ response: OutgoingResponse, date: [UInt8], framing: OutgoingFraming) {
        guard self.error == nil else { return }
        let length: UInt64? = if case .length(let length) = framing { length } else { nil }
        let isHead = if case .success(let head) = self.head { head.method == .head } else { false }
        self.isResponseComplete = isHead || framing == .none || length == 0
        self.missingBytes = self.isResponseComplete ? nil : length
        self.connection.session.respond(
            HTTP2ResponseHead(response, date: date, length: length), on: self.id,
            hasBody: !self.isResponseComplete)
        self.connection.budget.responseBegan()
        if !self.connection.server.allowsKeepAlive.load(ordering: .relaxed) {
            self.connection.goAway()
        }
        self.connection.flushSoon()
    }

    func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        if let error = self.error { throw error }
        self.growUnsentLimit(for: buffers.reduce(self.unsent.count) { $0 + $1.count })
        var total = 0
        for buffer in buffers {
            let piece = buffer.prefix(max(0, self.unsentLimitBytes - self.unsent.count))
            self.unsent.append(UnsafeRawBufferPointer(rebasing: piece))
            total += piece.count
        }
        guard total > 0 else { return 0 }
        self.missingBytes = self.missingBytes.map { $0 - UInt64(total) }
        self.isResponseComplete = self.missingBytes == 0
        self.connection.session.resume(self.id)
        self.connection.flushSoon()
        return total
    }

    /// Lets the stream queue more, if there is memory. The streams of a connection get less the
    /// more they are, since their windows may never open.
    private func growUnsentLimit(for wantedBytes: Int) {
        guard wantedBytes > self.unsentLimitBytes else { return }
        let limit = (2 << 20) / max(self.connection.streams.count, 16)
        let isReserved = self.memory.reservedBytes(for: .unsentFrames) > 0
        guard !isReserved || limit >= 2 * self.unsentLimitBytes else { return }
        // Twice the limit, since a `BodyBuffer` keeps up to as many sent bytes as unsent ones.
        if self.memory.reserveNow(2 * limit, for: .unsentFrames, as: self.connection.owner) {
            self.unsentLimitBytes = limit
        } else if !isReserved {
            self.unsentLimitBytes = Self.minUnsentBytes
        }
    }

    /// Waits for buffer space or, once the response is complete, until it has been sent.
    func writable(by deadline: Instant) async throws(StreamError) {
        try await self.wait(by: deadline) {
            self.isResponseComplete ? self.isResponseSent : self.hasSpace
        }
    }

    private var hasSpace: Bool { self.unsent.count <= self.unsentLimitBytes / 4 * 3 }

    func finishWriting() {
        guard self.error == nil, !self.isResponseComplete else { return }
        self.isResponseComplete = true
        self.connection.session.resume(self.id)
        self.connection.flushSoon()
    }

    /// Resets the stream unless both messages are complete. After a complete response, the reset
    /// only asks the client to stop sending (RFC 9113 §8.1).
    func close() {
        if self.error == nil, !(self.isResponseSent && self.hasRequestEnded) {
            self.connection.session.reset(self.id, self.isResponseSent ? .noError : .internalError)
            self.connection.startWriting()
        }
        if !self.isResponseSent { self.isReset.store(true, ordering: .relaxed) }
        self.fail(.closed)
    }

    private func fail(_ error: StreamError) {
        self.error = self.error ?? error
        self.unread = BodyBuffer()
        self.unsent = BodyBuffer()
        self.connection.spareWindowBytes += self.windowBytes - Self.initialWindowBytes
        self.windowBytes = Self.initialWindowBytes
        self.memory.release(.receiveWindow)
        self.memory.release(.unreadFrames)
        self.memory.release(.unsentFrames)
        self.timer.take()?.task.cancel()
        self.wake()
    }

    // MARK: Events of the session

    func received(_ bytes: UnsafeRawBufferPointer) {
        guard self.error == nil else { return }
        // nghttp2 resets a stream that exceeds its window, but delivers until the reset is sent.
        let count = self.unread.count + bytes.count
        guard count <= self.windowBytes else { return self.close() }
        // The client may fill the initial window unasked, so only a reset can refuse it.
        guard
            count <= RequestMemory.freeBytes || self.windowBytes > Self.initialWindowBytes
                || self.memory.reserveNow(
                    self.windowBytes, for: .unreadFrames, as: self.connection.owner)
        else { return self.close() }
        self.unread.append(bytes)
        self.wake()
    }

    func requestEnded() {
        self.hasRequestEnded = true
        self.wake()
    }

    /// Moves the payload of a DATA frame to the connection's output.
    func move(_ count: Int, to output: inout [UInt8]) {
        self.unsent.remove(count) { output.append(contentsOf: $0) }
        if self.hasSpace, !self.isResponseComplete { self.wake() }
    }

    func responseSent() {
        self.isResponseSent = true
        self.wake()
    }

    /// Reports that the stream or its connection has closed.
    func closed() {
        if self.isResponseSent && self.hasRequestEnded { return }
        self.isReset.store(true, ordering: .relaxed)
        self.fail(.reset)
    }

    // MARK: Waiting

    /// Waits until a held request is woken or reaches its deadline. Returns false if the client has
    /// gone. In every case, the request has been released.
    func wait(for held: HeldRequest) async -> Bool {
        self.isWoken = false
        held.rest {
            self.loop.spawn {
                self.isWoken = true
                self.wake()
            }
        }
        do throws(StreamError) {
            try await self.wait(by: held.limit) { self.isWoken }
        } catch {
            held.wake()
        }
        return self.error == nil
    }

    private func wait(by deadline: Instant, until isReady: () -> Bool) async throws(StreamError) {
        while true {
            if let error = self.error { throw error }
            if isReady() { return }
            guard self.loop.now < deadline else { throw .deadlineExceeded }
            await withUnsafeContinuation { (waiter: UnsafeContinuation<Void, Never>) in
                // Check again, because other jobs may have run before the suspension.
                if self.error != nil || isReady() { return waiter.resume() }
                invariant(self.waiter == nil, "only the request's task waits")
                self.waiter = waiter
                self.setTimer(deadline)
            }
        }
    }

    private func setTimer(_ due: Instant) {
        guard due < self.timer?.due ?? .distantFuture else { return }
        self.timer?.task.cancel()
        let task = self.loop.spawn {
            do { try await self.loop.sleep(for: due - self.loop.now) } catch { return }
            guard self.timer?.due == due else { return }
            self.timer = nil
            self.wake()
        }
        self.timer = (due, task)
    }

    private func wake() { self.waiter.take()?.resume() }
}

/// A queue of body bytes. Its storage holds at most twice what is queued at its peak.
struct BodyBuffer {
    private var bytes: [UInt8] = []
    private var start = 0

    var count: Int { self.bytes.count - self.start }

    mutating func append(_ more: UnsafeRawBufferPointer) {
        // Compact only when the removed bytes are at least as many as the rest. Doing it on every
        // append would copy a long queue again and again.
        if self.start >= self.count {
            self.bytes.removeFirst(self.start)
            self.start = 0
        }
        self.bytes.append(contentsOf: more.assumingMemoryBound(to: UInt8.self))
    }

    /// Removes the first `count` bytes, and passes them to `body`.
    mutating func remove(_ count: Int, _ body: (UnsafeBufferPointer<UInt8>) -> Void) {
        let range = self.start..<self.start + count
        self.bytes.withUnsafeBufferPointer { body(UnsafeBufferPointer(rebasing: $0[range])) }
        self.start += count
    }
}
