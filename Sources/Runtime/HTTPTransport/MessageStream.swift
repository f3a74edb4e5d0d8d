import IORuntime
import Primitives

/// The input and output buffers of one connection, owned by the connection's task.
///
/// Every wait flushes pending output first, because the peer might be waiting for it.
///
/// A peer that trickles bytes would hold the connection and its memory for as long as it likes. So
/// besides the caller's deadline, two monitors can end a wait with `.deadlineExceeded`:
///
/// - `RateMonitor` requires a minimum rate for bodies and for output. Only a peer that reads slowly
///   may be excused for a while, by `allowsPause`.
/// - `StallMonitor`, on a server, ends a wait whose buffers don't fit the memory budget, or whose
///   request must give way to others.
///
/// Both judge a window of waiting time when it is full. `bodyReadable` and `writable` therefore
/// wake at the end of the nearest window, ask them, and return normally if they allow more. The
/// stream may not be ready then, so callers retry in a loop. If the caller's own deadline has
/// passed, that retry throws.
final class MessageStream {
    let stream: any ByteStream
    let loop: any EventLoop
    let received: ByteQueue

    /// Buffered heads and small bodies, so that pipelined responses are sent in one write.
    var pending: [UInt8] = []
    /// The number of bytes of `pending` that have been sent.
    private var sent = 0
    private var incoming: RateMonitor
    private var outgoing: RateMonitor
    /// Whether the server can afford clients that stop reading for a while.
    private let allowsPause: () -> Bool
    /// Keeps a server's waits within its memory. A client has none.
    var stalls: StallMonitor?
    /// Whether a wait has timed out early for that reason. It tells a request body that was evicted
    /// from one that was too slow. Only a failed read reports it, so an eviction in `writable`
    /// needn't set it.
    private(set) var hasStalled = false
    /// The bytes transferred since this task last yielded.
    private var unyieldedBytes = 0

    /// The capacity of `pending` that an idle connection keeps.
    private static let idlePendingBytes = 1024
    /// The task yields after this many bytes, so that a fast peer cannot monopolize the loop.
    private static let yieldAfterBytes = 1_048_576
    /// What each message counts toward that limit.
    private static let messageCostBytes = 16_384

    /// Wraps a stream.
    ///
    /// - Parameters:
    ///   - maxPause: How long the peer may read below the minimum rate, if pauses are allowed.
    ///   - allowsPause: Called at most once per rate window.
    init(
        _ stream: any ByteStream, receiveLimitBytes: Int, minBytesPerSecond: Int,
        rateWindow: Duration, maxPause: Duration = .zero,
        allowsPause: @escaping () -> Bool = { false }
    ) {
        self.stream = stream
        self.loop = stream.loop
        self.received = ByteQueue(limitBytes: receiveLimitBytes)
        self.incoming = RateMonitor(minBytesPerSecond: minBytesPerSecond, window: rateWindow)
        self.outgoing = RateMonitor(
            minBytesPerSecond: minBytesPerSecond, window: rateWindow,
            maxPause: maxPause)
        self.allowsPause = allowsPause
    }

    // MARK: Receiving

    /// Reads available bytes into the queue. Returns `nil` if there are none, and 0 at the end of
    /// the stream.
    func fillNow() throws(StreamError) -> Int? {
        let destination = self.received.freeSpace()
        guard !destination.isEmpty else { throw .insecure("the receive queue is full") }
        guard let count = try self.stream.readNow(into: destination) else { return nil }
        self.received.wrote(count)
        self.unyieldedBytes += count
        return count
    }

    /// Reads available bytes directly into `buffer`.
    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        guard let count = try self.stream.readNow(into: buffer) else { return nil }
        self.unyieldedBytes += count
        return count
    }

    /// Counts received body bytes toward the minimum rate.
    func bodyMoved(_ count: Int) {
        self.incoming.moved(count)
        self.stalls?.movedBytes += count
    }

    /// Flushes, then waits until the stream may be readable. No minimum rate applies, since a
    /// connection may be idle between messages.
    func readable(by deadline: Instant) async throws(StreamError) {
        if self.hasPending { try await self.flush() }
        self.unyieldedBytes = 0
        try self.checkMemory(holding: self.received.count)
        try await self.stream.readable(by: deadline)
    }

    /// Waits like `readable`, and enforces the minimum rate for a body.
    func bodyReadable(by deadline: Instant) async throws(StreamError) {
        try await self.flush()
        self.unyieldedBytes = 0
        let start = self.loop.now
        guard start < deadline else { throw .deadlineExceeded }
        let end = min(deadline, self.stalls?.deadline(now: start) ?? deadline)
        do throws(StreamError) {
            try await self.stream.readable(by: min(end, self.incoming.deadline(now: start)))
        } catch .deadlineExceeded {
            // The rate check below decides whether this is a timeout.
        }
        let now = self.loop.now
        if self.stalls?.evicts(after: now - start, isUpload: true) == true {
            self.hasStalled = true
        }
        guard !self.hasStalled, self.incoming.waited(from: start, to: now) else {
            throw .deadlineExceeded
        }
    }

    private func checkMemory(holding sizeBytes: Int) throws(StreamError) {
        guard self.stalls?.mayWait(holding: sizeBytes) == false else { return }
        self.hasStalled = true
        throw .deadlineExceeded
    }

    // MARK: Sending

    var hasPending: Bool { self.sent < self.pending.count }

    /// Sends all pending bytes.
    func flush(by deadline: Instant = .distantFuture) async throws(StreamError) {
        while !(try self.flushNow()) { try await self.writable(by: deadline) }
    }

    /// Sends pending bytes without waiting. Returns true if none are left.
    func flushNow() throws(StreamError) -> Bool {
        if self.hasPending { _ = try self.sendNow([]) }
        return !self.hasPending
    }

    /// Sends the pending bytes followed by `bytes`, which are not copied.
    ///
    /// - Parameter isShared: Whether `bytes` stay in memory anyway.
    func send(
        _ bytes: ArraySlice<UInt8>, isShared: Bool = false, by deadline: Instant = .distantFuture
    ) async throws(StreamError) {
        var done = 0
        while done < bytes.count || self.hasPending {
            let taken = try self.sendNow(bytes.dropFirst(done))
            done += taken.ofBytes
            if taken.nothing {
                try await self.writable(by: deadline, holding: isShared ? 0 : bytes.count)
            }
        }
        if self.mustYield { try await self.yield() }
    }

    /// The result of one write.
    struct Taken {
        /// How many of the caller's bytes were sent, not counting pending ones.
        var ofBytes: Int
        /// Whether no byte of either kind was sent, so that the caller must wait.
        var nothing: Bool
    }

    /// Sends as much of the pending bytes and `bytes` as the stream accepts now.
    func sendNow(_ bytes: ArraySlice<UInt8>) throws(StreamError) -> Taken {
        let unsent = self.pending.count - self.sent
        let result = self.pending.withUnsafeBytes { pending in
            bytes.withUnsafeBytes { bytes -> Result<Int, StreamError> in
                let first = UnsafeRawBufferPointer(rebasing: pending[self.sent...])
                let buffers = first.isEmpty ? [bytes] : bytes.isEmpty ? [first] : [first, bytes]
                do throws(StreamError) { return .success(try self.stream.writeNow(buffers)) } catch
                {
                    return .failure(error)
                }
            }
        }
        let count = try result.get()
        let ofPending = min(count, unsent)
        self.sent += ofPending
        if !self.hasPending { self.clearPending() }
        self.outgoing.moved(count)
        self.stalls?.movedBytes += count
        self.unyieldedBytes += count
        return Taken(ofBytes: count - ofPending, nothing: count == 0)
    }

    /// Waits until the stream is writable, and enforces the minimum rate.
    ///
    /// - Parameter sizeBytes: What the caller keeps in memory meanwhile.
    func writable(by deadline: Instant, holding sizeBytes: Int = 0) async throws(StreamError) {
        self.unyieldedBytes = 0
        let start = self.loop.now
        guard start < deadline else { throw .deadlineExceeded }
        try self.checkMemory(holding: sizeBytes + self.pending.count + self.received.count)
        var end = deadline
        // A request that can't be evicted needn't wake for the stall window.
        if let stalls, stalls.memory.isEvictable { end = min(end, stalls.deadline(now: start)) }
        do throws(StreamError) {
            try await self.stream.writable(by: min(end, self.outgoing.deadline(now: start)))
        } catch .deadlineExceeded {
            // The rate check below decides whether this is a timeout.
        }
        let now = self.loop.now
        guard self.stalls?.evicts(after: now - start, isUpload: false) != true,
            self.outgoing.waited(from: start, to: now, allowsPause: self.allowsPause)
        else {
            throw .deadlineExceeded
        }
    }

    private func clearPending() {
        self.pending.removeAll(keepingCapacity: true)
        self.sent = 0
    }

    // MARK: Fairness and idling

    /// Counts a message, and returns whether the task should yield.
    func messageServed() -> Bool {
        self.unyieldedBytes += Self.messageCostBytes
        return self.mustYield
    }

    /// Whether this connection has used up its share of the loop.
    var mustYield: Bool { self.unyieldedBytes >= Self.yieldAfterBytes }

    /// Lets other tasks of the loop run.
    func yield() async throws(StreamError) {
        self.unyieldedBytes = 0
        do { try await self.loop.sleep(for: .zero) } catch { throw .closed }
    }

    /// Frees buffers before a long wait.
    func rest() {
        self.stalls?.memory.releaseAll()
        self.received.shrink()
        if self.pending.isEmpty, self.pending.capacity > Self.idlePendingBytes { self.pending = [] }
    }

    /// Closes the stream gracefully, discarding the peer's input for a while. Closing with unread
    /// input would send a reset, which can destroy the response (RFC 9112 §9.6).
    func linger(limitBytes: Int, timeout: Duration) async {
        let deadline = self.loop.now + timeout
        do throws(StreamError) {
            try await self.flush(by: deadline)
            self.stream.finishWriting()
            self.received.consume(self.received.count)
            var dropped = 0
            while dropped < limitBytes, self.loop.now < deadline {
                guard let count = try self.fillNow() else {
                    try await self.stream.readable(by: deadline)
                    continue
                }
                if count == 0 { break }
                self.received.consume(count)
                dropped += count
                if self.mustYield { try await self.yield() }
            }
        } catch {
            // The peer is gone or unresponsive, so just close.
        }
        self.stream.close()
    }
}

extension Instant {
    /// A deadline that never passes.
    static let distantFuture = Instant(nanoseconds: .max)
}
