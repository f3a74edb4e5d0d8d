import Primitives

/// A WebSocket frame (RFC 6455). Only small messages are supported.
@Memberwise public struct WebSocketFrame: Equatable, Sendable {
    /// Raw values are the protocol's opcodes (§5.2).
    public enum Kind: UInt8, Sendable {
        case continuation = 0
        case text = 1
        case binary = 2
        case close = 8
        case ping = 9
        case pong = 10

        var isControl: Bool { self.rawValue >= Self.close.rawValue }
    }

    /// The result of parsing the input so far.
    public enum Parsed: Equatable, Sendable {
        case frame(WebSocketFrame, consumed: Int)
        case needMore
        /// The frame is invalid or unsupported, and the connection must be closed.
        case refused
    }

    /// The maximum payload size accepted, of a frame and of a whole message.
    public static let payloadLimitBytes = 16 << 10

    @Label("_") public let kind: Kind
    @Label("_") public private(set) var payload: [UInt8] = []
    /// Whether this is its message's last frame.
    public private(set) var isFinal: Bool = true

    /// The encoded frame as a server sends it, unmasked (§5.1).
    public var bytes: [UInt8] {
        var bytes: [UInt8] = [(self.isFinal ? 0x80 : 0) | self.kind.rawValue]
        let count = self.payload.count
        if count < 126 {
            bytes.append(UInt8(count))
        } else if count <= Int(UInt16.max) {
            bytes += [126, UInt8(count >> 8), UInt8(count & 0xff)]
        } else {
            bytes.append(127)
            bytes += (0..<8).map { UInt8(truncatingIfNeeded: count >> (56 - 8 * $0)) }
        }
        return bytes + self.payload
    }

    /// Returns the encoded frame as a client sends it, masked with four random bytes (§5.3).
    public func bytes(maskedWith mask: [UInt8]) -> [UInt8] {
        var head = Array(self.bytes.dropLast(self.payload.count))
        head[1] |= 0x80
        return head + mask + self.payload.enumerated().map { $1 ^ mask[$0 % 4] }
    }

    /// Parses a frame, which must be masked if it is from a client, and only then (§5.1).
    public static func parse(
        _ bytes: UnsafeRawBufferPointer, isFromClient: Bool = true
    ) -> Parsed {
        guard bytes.count >= 2 else { return .needMore }
        let isFinal = bytes[0] & 0x80 != 0
        guard bytes[0] & 0x70 == 0, let kind = Kind(rawValue: bytes[0] & 0x0f),
            (bytes[1] & 0x80 != 0) == isFromClient, isFinal || !kind.isControl
        else { return .refused }
        var count = Int(bytes[1] & 0x7f)
        var start = 2
        if count == 127 { return .refused }
        if count == 126 {
            guard bytes.count >= 4 else { return .needMore }
            count = Int(bytes[2]) << 8 | Int(bytes[3])
            start = 4
        }
        guard count <= Self.payloadLimitBytes else { return .refused }
        let end = start + (isFromClient ? 4 : 0) + count
        guard bytes.count >= end else { return .needMore }
        var payload = Array(bytes[(end - count)..<end])
        if isFromClient {
            for index in payload.indices { payload[index] ^= bytes[start + index % 4] }
        }
        return .frame(WebSocketFrame(kind, payload, isFinal: isFinal), consumed: end)
    }
}

/// Joins the frames of fragmented WebSocket messages (RFC 6455 §5.4), which a proxy may send.
public struct WebSocketAssembler: Sendable {
    /// The result of adding a frame.
    public enum Step: Equatable, Sendable {
        /// A whole message as one frame, or a control frame. It is never a continuation.
        case complete(WebSocketFrame)
        case needMore
        /// The frame is out of order or the message too large, and the connection must be closed.
        case refused
    }

    /// The kind of the message that has begun, or `nil` between messages.
    private var kind: WebSocketFrame.Kind?
    private var payload: [UInt8] = []

    public init() {}

    /// Adds the next frame. A control frame may come between fragments, and is returned at once.
    public mutating func add(_ frame: WebSocketFrame) -> Step {
        if frame.kind.isControl { return .complete(frame) }
        guard (frame.kind == .continuation) == (self.kind != nil),
            self.payload.count + frame.payload.count <= WebSocketFrame.payloadLimitBytes
        else { return .refused }
        if self.kind == nil, frame.isFinal { return .complete(frame) }
        let kind = self.kind ?? frame.kind
        self.payload += frame.payload
        self.kind = frame.isFinal ? nil : kind
        guard frame.isFinal else { return .needMore }
        return .complete(WebSocketFrame(kind, exchange(&self.payload, with: [])))
    }
}
