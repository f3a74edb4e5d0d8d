import Primitives

/// A TCP endpoint. `host` is an IP address or, for outgoing connections, a host name.
@Memberwise public struct SocketAddress: Hashable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: UInt16

    /// Parses `host:port` or `[v6]:port`. A host has no spaces or separators, so that an address
    /// from another node is safe in files and URLs.
    public init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"),
            let port = UInt16(text[text.index(after: colon)...])
        else { return nil }
        var host = text[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        let allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:%".utf8
        guard !host.isEmpty, host.utf8.allSatisfy(allowed.contains) else { return nil }
        self.init(host: String(host), port: port)
    }

    /// Whether the host is a loopback address (RFC 1122 §3.2.1.3, RFC 4291 §2.5.3).
    public var isLoopback: Bool {
        guard self.host.utf8.starts(with: "127.".utf8) else {
            return self.host == "::1" || self.host == "localhost"
        }
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        return self.host.utf8.allSatisfy { digits.contains($0) || $0 == UInt8(ascii: ".") }
    }

    /// Whether a listener on this address accepts connections on all interfaces.
    public var isWildcard: Bool { self.host == "0.0.0.0" || self.host == "::" }

    /// The address at which this machine reaches a listener on this address.
    public var local: SocketAddress {
        self.isWildcard ? SocketAddress(host: "127.0.0.1", port: self.port) : self
    }

    public var description: String {
        // A Unix socket has a path, and no port.
        if self.host.utf8.first == UInt8(ascii: "/") { return self.host }
        return self.host.contains(":") ? "[\(self.host)]:\(self.port)" : "\(self.host):\(self.port)"
    }
}

/// A connected, non-blocking byte stream.
///
/// A stream must be used only on its own loop. At most one reader and one writer may wait at a
/// time. Calls throw a `StreamError` if the connection fails, `.deadlineExceeded` if a wait times
/// out, and `.closed` after `close`.
public protocol ByteStream: AnyObject, Sendable {
    /// Reads available bytes and returns their number: `nil` if there are none yet, or 0 at the end
    /// of the stream.
    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int?

    /// Waits until `readNow` may return a result other than `nil`.
    func readable(by deadline: Instant) async throws(StreamError)

    /// Writes from `buffers` in order and returns the number of bytes, or 0 if it would block.
    func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int

    /// Waits until `writeNow` may accept bytes.
    func writable(by deadline: Instant) async throws(StreamError)

    /// Shuts down the write side after the accepted bytes have been sent.
    func finishWriting()

    /// Closes both directions immediately and wakes any waiters. It is idempotent.
    func close()

    var remoteAddress: SocketAddress { get }
    var loop: any EventLoop { get }

    /// Sends a TCP ACK now. Otherwise Nagle's algorithm and delayed ACKs add 40 ms for a peer that
    /// writes a small message in two pieces (RFC 896, RFC 1122 §4.2.3.2).
    func acknowledge()

    /// Whether the peer is known to have closed its side, even if unread bytes remain. Unlike the
    /// other members, it can be read from any thread.
    var hasPeerClosed: Bool { get }

    /// Hands the stream over to another loop of its environment, unless it has to stay. `loop` then
    /// says where to use it. No other task may use it meanwhile.
    func move(to loop: any EventLoop) async throws(StreamError)
}

extension ByteStream {
    public func acknowledge() {}
    public var hasPeerClosed: Bool { false }
    public func move(to loop: any EventLoop) async throws(StreamError) {}
}

/// A listening socket.
public protocol Listener: AnyObject, Sendable {
    /// Waits for the next connection.
    ///
    /// - Throws: `StreamError.closed` after `close`.
    func accept() async throws(StreamError) -> any ByteStream
    /// The bound address, with the actual port if 0 was requested.
    var address: SocketAddress { get }
    func close()
}

/// An error of a stream or listener.
public enum StreamError: Error, Equatable, Sendable {
    /// The connection was refused, which usually means that the peer's process has exited.
    case refused(SocketAddress)
    /// The peer reset the connection.
    case reset
    case unreachable(SocketAddress, errno: Int32)
    /// The host name has no address, or DNS didn't answer.
    case unknownHost(String)
    /// No address of the host name is known, and the name server is slow or silent.
    case slowLookup(String)
    case deadlineExceeded
    /// The connection is silent, and its peer has failed a health check.
    case unresponsive(SocketAddress)
    /// The stream was closed locally.
    case closed
    /// The peer closed the stream in the middle of the protocol.
    case endedEarly
    /// Another socket is already listening on the address.
    case addressInUse(SocketAddress)
    /// The process may not listen on the port, which is below 1024.
    case privilegedPort(SocketAddress)
    /// No interface of this machine has the address.
    case notLocal(SocketAddress)
    /// The TLS handshake failed, or the peer violated the protocol.
    case insecure(String)
    case system(call: String, errno: Int32)
}

extension StreamError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .refused(let address): "connection to \(address) refused"
        case .reset: "connection reset by peer"
        case .unreachable(let address, let errno):
            "cannot reach \(address): \(errnoDescription(errno))"
        case .unknownHost(let name): "cannot resolve the host name \(name)"
        case .slowLookup(let name): "the DNS lookup of \(name) is slow or gets no answer"
        case .deadlineExceeded: "timed out"
        case .unresponsive(let address): "\(address) is not responding"
        case .closed: "connection closed"
        case .endedEarly: "connection closed unexpectedly by peer"
        case .addressInUse(let address): "address \(address) is already in use"
        case .privilegedPort(let address): "no permission to listen on \(address)"
        case .notLocal(let address): "\(address.host) is not an address of this machine"
        case .insecure(let reason): "TLS error: \(reason)"
        case .system(let call, let errno): "\(call) failed: \(errnoDescription(errno))"
        }
    }
}

extension ByteStream {
    /// Writes all of `bytes`, waiting as necessary.
    public func write(_ bytes: [UInt8], by deadline: Instant) async throws(StreamError) {
        var written = 0
        while written < bytes.count {
            let taken = try self.takeNow(bytes[written...])
            written += taken
            if taken == 0 { try await self.writable(by: deadline) }
        }
    }

    private func takeNow(_ bytes: ArraySlice<UInt8>) throws(StreamError) -> Int {
        let result: Result<Int, StreamError> = bytes.withUnsafeBytes { buffer in
            do throws(StreamError) { return .success(try self.writeNow([buffer])) } catch {
                return .failure(error)
            }
        }
        return try result.get()
    }
}
