import Primitives

/// The status and headers of an outgoing response, excluding the framing headers.
@Memberwise public struct OutgoingResponse: Equatable, Sendable {
    @Label("_") public var status: Status
    public var headers: HeaderBlock = HeaderBlock()

    /// Serializes the head, including the framing headers (RFC 9112 §4).
    ///
    /// - Parameter date: The current `HTTPDate`, which the caller formats once a second. Empty for
    ///   interim responses.
    public func append(
        to output: inout [UInt8], date: [UInt8], framing: OutgoingFraming,
        connection: ConnectionOption
    ) {
        output.append(text: "HTTP/1.1 ")
        let code = self.status.rawValue
        output.append(UInt8(ascii: "0") + UInt8(code / 100 % 10))
        output.append(UInt8(ascii: "0") + UInt8(code / 10 % 10))
        output.append(UInt8(ascii: "0") + UInt8(code % 10))
        output.append(ByteClass.space)
        output.append(text: self.status.phrase)
        if !date.isEmpty {
            output.append(text: "\r\nDate: ")
            output.append(contentsOf: date)
        }
        output.append(text: "\r\n")
        output.append(contentsOf: self.headers.bytes)
        output.append(framing, connection)
    }
}

/// The request line and headers of an outgoing request, excluding the framing headers.
public struct OutgoingRequest: Equatable, Sendable {
    public let method: Method
    /// The target in origin form, already percent-encoded. For CONNECT it is the host.
    public let target: String
    /// The value of the `Host` header.
    public let host: String
    public var headers: HeaderBlock
    /// Whether to send `Connection: Upgrade`. `headers` must then name the protocol.
    public var isUpgrade = false

    /// Creates a request.
    ///
    /// - Throws: `HeaderError` if the method, target or host is invalid.
    public init(
        _ method: Method, target: String, host: String, headers: HeaderBlock = HeaderBlock()
    ) throws(HeaderError) {
        let name = method.description
        guard !name.isEmpty, name.utf8.count <= Method.maxBytes,
            name.utf8.allSatisfy(ByteClass.isToken)
        else { throw .malformedName(name) }
        let isPath = target.utf8.first == ByteClass.slash || target == "*"
        guard
            name == "CONNECT"
                ? target == host : isPath && target.utf8.allSatisfy(ByteClass.isTarget)
        else { throw .forbiddenByte(in: "target") }
        guard !host.isEmpty, host.utf8.allSatisfy(ByteClass.isHost) else {
            throw .forbiddenByte(in: "Host")
        }
        self.method = method
        self.target = target
        self.host = host
        self.headers = headers
    }

    /// Serializes the head, including the framing headers (RFC 9112 §3).
    public func append(
        to output: inout [UInt8], framing: OutgoingFraming, connection: ConnectionOption,
        expectsContinue: Bool
    ) {
        output.append(contentsOf: self.method.description.utf8)
        output.append(ByteClass.space)
        output.append(contentsOf: self.target.utf8)
        output.append(text: " HTTP/1.1\r\nHost: ")
        output.append(contentsOf: self.host.utf8)
        output.append(text: "\r\n")
        output.append(contentsOf: self.headers.bytes)
        if expectsContinue { output.append(text: "Expect: 100-continue\r\n") }
        output.append(framing, connection)
    }
}

/// The framing of an outgoing body.
public enum OutgoingFraming: Equatable, Sendable {
    /// No body and no framing header: for 1xx, 204, 304 and requests without content.
    case none
    case length(UInt64)
    case chunked
    /// Closing the connection ends the body. Used for HTTP/1.0 clients if the length is unknown.
    case untilClose
}

/// The value of the `Connection` header. With `implied`, it is omitted and the version's default
/// applies.
public enum ConnectionOption: Equatable, Sendable {
    case implied
    case close
    case keepAlive
    /// The connection switches to another protocol.
    case upgrade
}

extension [UInt8] {
    fileprivate mutating func append(text: StaticString) {
        self.append(
            contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Appends the framing headers and the empty line that ends the head.
    fileprivate mutating func append(_ framing: OutgoingFraming, _ connection: ConnectionOption) {
        switch framing {
        case .none, .untilClose: break
        case .length(let length):
            self.append(text: "Content-Length: ")
            self += String(length).utf8
            self.append(text: "\r\n")
        case .chunked: self.append(text: "Transfer-Encoding: chunked\r\n")
        }
        switch connection {
        case .implied: self.append(text: "\r\n")
        case .close: self.append(text: "Connection: close\r\n\r\n")
        case .keepAlive: self.append(text: "Connection: keep-alive\r\n\r\n")
        case .upgrade: self.append(text: "Connection: Upgrade\r\n\r\n")
        }
    }
}
