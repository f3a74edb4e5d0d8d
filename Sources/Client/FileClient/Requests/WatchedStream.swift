import IORuntime
import Primitives
import Synchronization

/// A stream that asks, while it waits in silence, whether its peer has failed. Its waits also end
/// when their task is cancelled.
final class WatchedStream: ByteStream {
    private static let checkInterval: Duration = .milliseconds(250)

    private let stream: any ByteStream
    private let hasFailed: @Sendable (_ silence: Duration) -> Bool
    /// When the first wait since the last transferred byte began.
    private let silentSince = Mutex<Instant?>(nil)

    init(_ stream: any ByteStream, hasFailed: @escaping @Sendable (_ silence: Duration) -> Bool) {
        self.stream = stream
        self.hasFailed = hasFailed
    }

    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        let count = try self.stream.readNow(into: buffer)
        if count != nil { self.silentSince.withLock { $0 = nil } }
        return count
    }

    func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        let count = try self.stream.writeNow(buffers)
        if count > 0 { self.silentSince.withLock { $0 = nil } }
        return count
    }

    func readable(by deadline: Instant) async throws(StreamError) {
        try await self.wait(by: deadline, self.stream.readable)
    }

    func writable(by deadline: Instant) async throws(StreamError) {
        try await self.wait(by: deadline, self.stream.writable)
    }

    private func wait(
        by deadline: Instant, _ ready: (Instant) async throws(StreamError) -> Void
    ) async throws(StreamError) {
        while true {
            let now = self.loop.now
            let since = self.silentSince.withLock { since in
                since = since ?? now
                return since ?? now
            }
            // After any other error, `HTTPClient` would try again on a new connection.
            if Task.isCancelled || self.hasFailed(now - since) {
                throw .unresponsive(self.remoteAddress)
            }
            let limit = min(deadline, now + Self.checkInterval)
            do { return try await ready(limit) } catch {
                guard error == .deadlineExceeded, limit < deadline else { throw error }
            }
        }
    }

    func finishWriting() { self.stream.finishWriting() }
    func close() { self.stream.close() }
    func acknowledge() { self.stream.acknowledge() }
    var remoteAddress: SocketAddress { self.stream.remoteAddress }
    var loop: any EventLoop { self.stream.loop }
}
