import IORuntime
import Primitives

/// A connection from a trusted proxy, after its PROXY header if it sent one. `@unchecked Sendable`:
/// it is used only on the underlying stream's loop.
final class ProxiedStream: ByteStream, @unchecked Sendable {
    /// The client that the header names, or else the proxy.
    let remoteAddress: SocketAddress
    private let stream: any ByteStream
    /// The bytes that were read in search of a header, and turned out not to be one.
    private var unread: ArraySlice<UInt8>

    private init(_ stream: any ByteStream, from address: SocketAddress, unread: [UInt8] = []) {
        self.stream = stream
        self.remoteAddress = address
        self.unread = unread[...]
    }

    /// Reads the header, if the stream begins with one.
    ///
    /// - Throws: `StreamError` if the header is malformed, or incomplete at `deadline`.
    static func accept(
        _ stream: any ByteStream, by deadline: Instant
    ) async throws(StreamError) -> ProxiedStream {
        var bytes: [UInt8] = []
        while true {
            switch ProxyHeader(bytes) {
            case .absent: return ProxiedStream(stream, from: stream.remoteAddress, unread: bytes)
            case .local: return ProxiedStream(stream, from: stream.remoteAddress)
            case .client(let address): return ProxiedStream(stream, from: address)
            case .malformed: throw .insecure("malformed PROXY header")
            case .incomplete(let neededBytes):
                if let more = try Self.readNow(from: stream, upTo: neededBytes - bytes.count) {
                    guard !more.isEmpty else { throw .endedEarly }
                    bytes += more
                } else {
                    try await stream.readable(by: deadline)
                }
            }
        }
    }

    private static func readNow(
        from stream: any ByteStream, upTo limit: Int
    ) throws(StreamError) -> [UInt8]? {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: limit, alignment: 1)
        defer { buffer.deallocate() }
        return try stream.readNow(into: buffer).map { Array(buffer[..<$0]) }
    }

    var loop: any EventLoop { self.stream.loop }
    var hasPeerClosed: Bool { self.stream.hasPeerClosed }

    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        guard !self.unread.isEmpty else { return try self.stream.readNow(into: buffer) }
        let count = min(buffer.count, self.unread.count)
        buffer.copyBytes(from: self.unread.prefix(count))
        self.unread.removeFirst(count)
        return count
    }

    func readable(by deadline: Instant) async throws(StreamError) {
        if self.unread.isEmpty { try await self.stream.readable(by: deadline) }
    }

    func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        try self.stream.writeNow(buffers)
    }

    func writable(by deadline: Instant) async throws(StreamError) {
        try await self.stream.writable(by: deadline)
    }

    func acknowledge() { self.stream.acknowledge() }
    func finishWriting() { self.stream.finishWriting() }
    func close() { self.stream.close() }
}
