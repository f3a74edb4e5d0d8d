import IORuntime
import Primitives

/// One direction of a connection in memory.
package final class MemoryPipe {
    package var bytes: [UInt8] = []
    var isEnded = false
    package let capacity: Int
    /// The total number of bytes written.
    package fileprivate(set) var count = 0
    /// The stream offset of a byte to corrupt.
    package var flip: (position: Int, bits: UInt8)?
    var readerWakes: (() -> Void)?
    var writerWakes: (() -> Void)?
    init(capacity: Int) { self.capacity = capacity }

    fileprivate func append(_ piece: Slice<UnsafeRawBufferPointer>) {
        self.bytes += piece
        self.count += piece.count
        if let flip = self.flip, (self.count - piece.count..<self.count).contains(flip.position) {
            self.bytes[self.bytes.count - self.count + flip.position] ^= flip.bits
        }
    }

    fileprivate func changed() {
        let wakes = [self.readerWakes, self.writerWakes]
        self.readerWakes = nil
        self.writerWakes = nil
        for wake in wakes { wake?() }
    }
}

/// One end of a connection in memory: bounded, ordered, and as fast as its reader.
///
/// `@unchecked Sendable` because both ends live on one loop, on one thread.
package final class MemoryStream: ByteStream, @unchecked Sendable {
    private let incoming: MemoryPipe
    package let outgoing: MemoryPipe
    private let memoryLoop: MemoryLoop
    package private(set) var isClosed = false
    private weak var peer: MemoryStream?

    /// The maximum number of bytes per read.
    package var readLimit = Int.max
    /// The sizes of the writes so far.
    package private(set) var writes: [Int] = []
    /// Whether the peer has closed the connection.
    private var isReset = false

    package var remoteAddress = SocketAddress(host: "memory", port: 1)
    package var loop: any EventLoop { self.memoryLoop }

    private init(_ loop: MemoryLoop, incoming: MemoryPipe, outgoing: MemoryPipe) {
        self.memoryLoop = loop
        self.incoming = incoming
        self.outgoing = outgoing
    }

    package static func pair(_ loop: MemoryLoop, capacity: Int = 65_536) -> (
        client: MemoryStream, server: MemoryStream
    ) {
        let there = MemoryPipe(capacity: capacity)
        let back = MemoryPipe(capacity: capacity)
        let a = MemoryStream(loop, incoming: back, outgoing: there)
        let b = MemoryStream(loop, incoming: there, outgoing: back)
        a.peer = b
        b.peer = a
        return (a, b)
    }

    package func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        if self.isClosed { throw .closed }
        let count = min(buffer.count, self.incoming.bytes.count, self.readLimit)
        guard count > 0 else {
            if self.isReset { throw .reset }
            return self.incoming.isEnded ? 0 : nil
        }
        buffer.copyBytes(from: self.incoming.bytes.prefix(count))
        self.incoming.bytes.removeFirst(count)
        self.incoming.changed()
        return count
    }

    package func readable(by deadline: Instant) async throws(StreamError) {
        let pipe = self.incoming
        try await self.wait(by: deadline) { wake in
            if !pipe.bytes.isEmpty || pipe.isEnded || self.isReset { return false }
            pipe.readerWakes = wake
            return true
        }
    }

    package func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        if self.isClosed { throw .closed }
        if self.isReset || self.peer?.isClosed ?? true { throw .reset }
        var freeBytes = self.outgoing.capacity - self.outgoing.bytes.count
        var taken = 0
        for buffer in buffers {
            let count = min(freeBytes, buffer.count)
            self.outgoing.append(buffer.prefix(count))
            freeBytes -= count
            taken += count
        }
        if taken > 0 {
            self.writes.append(taken)
            self.outgoing.changed()
        }
        return taken
    }

    package func writable(by deadline: Instant) async throws(StreamError) {
        let pipe = self.outgoing
        try await self.wait(by: deadline) { wake in
            if pipe.bytes.count < pipe.capacity || self.isReset || self.peer?.isClosed ?? true {
                return false
            }
            pipe.writerWakes = wake
            return true
        }
    }

    private func wait(
        by deadline: Instant, _ register: (@escaping () -> Void) -> Bool
    ) async throws(StreamError) {
        if self.isClosed { throw .closed }
        let loop = self.memoryLoop
        let inTime = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Bool, Never>) in
            var isOver = false
            var timer = 0
            let finish = { (inTime: Bool) in
                guard !isOver else { return }
                isOver = true
                loop.cancel(timer)
                continuation.resume(returning: inTime)
            }
            // Another task may have closed the stream since the check above.
            if !self.isClosed, register({ finish(true) }) {
                timer = loop.after(deadline) { finish(false) }
            } else {
                finish(true)
            }
        }
        if self.isClosed { throw .closed }
        if !inTime { throw .deadlineExceeded }
    }

    package func finishWriting() {
        self.outgoing.isEnded = true
        self.outgoing.changed()
    }

    /// As in TCP, closing with unread bytes resets the peer. Otherwise it sees the end of the
    /// stream.
    package func close() {
        guard !self.isClosed else { return }
        self.isClosed = true
        if !self.incoming.bytes.isEmpty { self.peer?.isReset = true }
        self.outgoing.isEnded = true
        self.incoming.changed()
        self.outgoing.changed()
    }

    /// Resets the connection, so that the peer's next call fails.
    package func reset() {
        self.peer?.isReset = true
        self.outgoing.bytes = []
        self.close()
    }
}
