import CNghttp2
import Cryptography
import HTTPTransport
import IORuntime
import MemoryIO
import Primitives

/// An HTTP/2 frame (RFC 9113 §4.1).
struct Frame {
    enum Kind: UInt8 {
        case data, headers, priority, reset, settings, push, ping, goAway, window, continuation
        /// RFC 9218 §7.1.
        case priorityUpdate = 16
    }

    static let endStream: UInt8 = 1
    static let endHeaders: UInt8 = 4

    var kind: Kind
    var flags: UInt8 = 0
    var stream = 0
    var payload: [UInt8] = []

    var bytes: [UInt8] {
        var bytes = Array(Self.word(self.payload.count).dropFirst())
        bytes += [self.kind.rawValue, self.flags]
        return bytes + Self.word(self.stream) + self.payload
    }

    static func word(_ number: Int) -> [UInt8] {
        withUnsafeBytes(of: UInt32(number).bigEndian) { Array($0) }
    }

    static func number(_ bytes: ArraySlice<UInt8>) -> Int { bytes.reduce(0) { $0 << 8 | Int($1) } }

    /// Encodes a header as a literal (RFC 7541 §6.2), and adds it to the table if `isIndexed`.
    static func literal(_ name: String, _ value: String, isIndexed: Bool = false) -> [UInt8] {
        func string(_ text: String) -> [UInt8] {
            guard text.utf8.count >= 127 else { return [UInt8(text.utf8.count)] + text.utf8 }
            let rest = text.utf8.count - 127
            return [127, UInt8(rest & 127) | 128, UInt8(rest >> 7)] + text.utf8
        }
        return [isIndexed ? 0x40 : 0] + string(name) + string(value)
    }

    static func request(
        _ stream: Int, _ path: String, method: String = "GET", _ headers: [UInt8] = []
    ) -> Frame {
        let start = [
            (":method", method), (":scheme", "https"), (":authority", "a"), (":path", path),
        ]
        return Frame(
            kind: .headers, flags: Self.endHeaders | (method == "PUT" ? 0 : Self.endStream),
            stream: stream, payload: start.flatMap { Self.literal($0.0, $0.1) } + headers)
    }

    static func data(_ stream: Int, _ text: String, isLast: Bool = false) -> Frame {
        Frame(
            kind: .data, flags: isLast ? Self.endStream : 0, stream: stream,
            payload: Array(text.utf8))
    }

    static func cancel(_ stream: Int) -> Frame {
        Frame(kind: .reset, stream: stream, payload: Self.word(8))
    }

    static func window(_ stream: Int, by count: Int) -> Frame {
        Frame(kind: .window, stream: stream, payload: Self.word(count))
    }
}

/// A client that sends raw HTTP/2 frames, and notes what the server sends.
final class FrameClient {
    let stream: any ByteStream
    /// The bodies and the total window updates, by stream.
    private(set) var bodies: [Int: [UInt8]] = [:]
    private(set) var windows: [Int: Int] = [:]
    private var input: [UInt8] = []
    private var inflater: OpaquePointer?

    init(_ stream: any ByteStream) async throws {
        self.stream = stream
        nghttp2_hd_inflate_new(&self.inflater)
        try await self.write(Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8))
        try await self.send([Frame(kind: .settings), .window(0, by: 1 << 30)])
    }

    deinit { nghttp2_hd_inflate_del(self.inflater) }

    func send(_ frames: [Frame]) async throws { try await self.write(frames.flatMap(\.bytes)) }

    private func write(_ bytes: [UInt8]) async throws {
        try await self.stream.write(bytes, by: self.stream.loop.now + .seconds(300))
    }

    /// Reads for `span`, and returns events such as "1 200", "1 end", "3 reset 7" and "closed".
    func events(for span: Duration = .milliseconds(10)) async -> [String] {
        let deadline = self.stream.loop.now + span
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 65_536, alignment: 1)
        defer { buffer.deallocate() }
        var events: [String] = []
        do throws(StreamError) {
            while true {
                switch try self.stream.readNow(into: buffer) {
                case nil: try await self.stream.readable(by: deadline)
                case 0?: throw .endedEarly
                case let count?:
                    self.input += buffer[..<count]
                    while let frame = self.nextFrame() { events += self.note(frame) }
                }
            }
        } catch {
            return error == .deadlineExceeded ? events : events + ["closed"]
        }
    }

    private func nextFrame() -> Frame? {
        guard self.input.count >= 9, case let end = 9 + Frame.number(self.input[..<3]),
            self.input.count >= end, let kind = Frame.Kind(rawValue: self.input[3])
        else { return nil }
        defer { self.input.removeFirst(end) }
        return Frame(
            kind: kind, flags: self.input[4], stream: Frame.number(self.input[5..<9]),
            payload: Array(self.input[9..<end]))
    }

    private func note(_ frame: Frame) -> [String] {
        let (id, payload) = (frame.stream, frame.payload[...])
        let end = frame.flags & Frame.endStream != 0 ? ["\(id) end"] : []
        switch frame.kind {
        case .data:
            self.bodies[id, default: []] += payload
            return end
        case .headers: return ["\(id) \(self.values(frame.payload)[0])"] + end
        case .reset: return ["\(id) reset \(Frame.number(payload))"]
        case .goAway: return ["goaway \(Frame.number(payload[4..<8]))"]
        case .window:
            self.windows[id, default: 0] += Frame.number(payload)
            return []
        case .priority, .settings, .push, .ping, .continuation, .priorityUpdate: return []
        }
    }

    /// Decompresses a header block, and returns its values.
    private func values(_ block: [UInt8]) -> [String] {
        var (rest, values) = (block, [String]())
        while true {
            var (header, flags) = (nghttp2_nv(), Int32(0))
            let count = nghttp2_hd_inflate_hd2(self.inflater, &header, &flags, rest, rest.count, 1)
            if UInt32(flags) & NGHTTP2_HD_INFLATE_EMIT.rawValue == 0 { break }
            let value = UnsafeBufferPointer(start: header.value, count: header.valuelen)
            values.append(String(decoding: value, as: UTF8.self))
            rest = Array(rest[count...])
        }
        nghttp2_hd_inflate_end_headers(self.inflater)
        return values
    }
}

/// Chooses HTTP/2 without a handshake.
private struct PriorKnowledge: ChannelSecurity {
    final class Channel: SecureChannel {
        let stream: any ByteStream
        init(_ stream: any ByteStream) { self.stream = stream }

        var usesHTTP2: Bool { true }
        var peer: PeerIdentity { .anonymous }
        var sealedRecords: (any SealedRecordTransport)? { nil }
        var remoteAddress: SocketAddress { self.stream.remoteAddress }
        var loop: any EventLoop { self.stream.loop }

        func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
            try self.stream.readNow(into: buffer)
        }
        func readable(by deadline: Instant) async throws(StreamError) {
            try await self.stream.readable(by: deadline)
        }
        func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
            try self.stream.writeNow(buffers)
        }
        func writable(by deadline: Instant) async throws(StreamError) {
            try await self.stream.writable(by: deadline)
        }
        func finishWriting() { self.stream.finishWriting() }
        func close() { self.stream.close() }
    }

    func secure(_ stream: any ByteStream, as role: ChannelRole, deadline: Instant)
        -> any SecureChannel
    {
        Channel(stream)
    }
}

/// Runs `script` as an HTTP/2 client of a server that answers with `responder`.
func serveHTTP2(
    _ responder: any HTTPResponder = echo, settings: HTTPServerSettings = HTTPServerSettings(),
    capacity: Int = 1 << 20, isLowOnMemory: Bool = false, from host: String = "memory",
    _ script: @escaping @Sendable (FrameClient, HTTPServer) async throws -> Void
) throws {
    let environment = MemoryEnvironment()
    environment.capacity = capacity
    environment.clientHost = host
    try environment.memoryLoop.run {
        let server = HTTPServer(
            environment, settings: settings, security: PriorKnowledge(), responder: responder,
            isLowOnMemory: { isLowOnMemory })
        let address = try await server.start(on: anywhere)
        try await script(FrameClient(environment.connectNow(to: address)), server)
    }
}
