import IORuntime
import Primitives

/// A process's handle to a connection. Like a real stream, it closes when it is released.
final class SimulatedStream: ByteStream {
    private let end: StreamEnd

    init(_ end: StreamEnd) { self.end = end }

    deinit { self.end.dropped() }

    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        try self.end.readNow(into: buffer)
    }

    func readable(by deadline: Instant) async throws(StreamError) {
        try await self.end.wait(to: .read, by: deadline)
    }

    func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        try self.end.writeNow(buffers)
    }

    func writable(by deadline: Instant) async throws(StreamError) {
        try await self.end.wait(to: .write, by: deadline)
    }

    func move(to loop: any EventLoop) async throws(StreamError) {
        self.end.loop = self.end.process.own(loop)
    }

    func finishWriting() { self.end.finishWriting() }
    func close() { self.end.close() }
    var hasPeerClosed: Bool { self.end.hasPeerClosed }
    var remoteAddress: SocketAddress { self.end.remoteAddress }
    var loop: any EventLoop { self.end.loop }
}

/// A process's handle to a listening socket, which closes when it is released.
final class SimulatedListener: Listener {
    private let socket: ListeningSocket

    init(_ socket: ListeningSocket) { self.socket = socket }

    deinit { self.socket.dropped() }

    func accept() async throws(StreamError) -> any ByteStream {
        SimulatedStream(try await self.socket.accept())
    }

    var address: SocketAddress { self.socket.address }
    func close() { self.socket.close() }
}
