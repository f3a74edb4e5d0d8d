/// How the end of a body is determined (RFC 9112 §6.3).
public enum BodyFraming: Equatable, Sendable {
    /// There is no body.
    case none
    /// The body has exactly this length, which is at least 1.
    case length(UInt64)
    case chunked
    /// The body ends when the peer closes the connection. Only responses use this.
    case untilClose

    init(length: UInt64) { self = length == 0 ? .none : .length(length) }
}

/// The headers that affect framing and the connection, collected during parsing.
///
/// Repeated or unusual framing headers are refused, not interpreted. If a proxy read them
/// differently, the two would disagree about where the body ends, and a client could smuggle a
/// second request in it (RFC 9112 §11.2).
struct FramingHeaders: Sendable {
    var contentLength: UInt64?
    var isChunked = false
    /// The value of the `Host` header.
    var host: Range<Int>?
    var closes = false
    var keepsAlive = false
    /// Whether the client waits for `100 Continue` before sending the body (RFC 9110 §10.1.1).
    /// Other expectations are ignored, as in Amazon S3.
    var expectsContinue = false

    /// Inspects one header, and returns a refusal if it makes the message invalid.
    mutating func add(
        name: Range<Int>, value: Range<Int>, in bytes: UnsafeRawBufferPointer
    ) -> HTTPRefusal? {
        func isNamed(_ text: StaticString) -> Bool { bytes.equals(name, ignoringCaseOf: text) }
        if isNamed("host") { return self.parseHost(value, bytes) }
        if isNamed("content-length") { return self.parseContentLength(value, bytes) }
        if isNamed("transfer-encoding") { return self.parseTransferEncoding(value, bytes) }
        if isNamed("connection") { self.parseConnection(value, bytes) }
        if isNamed("expect"), bytes.equals(value, ignoringCaseOf: "100-continue") {
            self.expectsContinue = true
        }
        return nil
    }

    private mutating func parseHost(
        _ value: Range<Int>, _ bytes: UnsafeRawBufferPointer
    ) -> HTTPRefusal? {
        guard self.host == nil else { return .repeatedHost }
        for position in value where !ByteClass.isHost(bytes[position]) { return .malformedHost }
        self.host = value
        return nil
    }

    private mutating func parseContentLength(
        _ value: Range<Int>, _ bytes: UnsafeRawBufferPointer
    ) -> HTTPRefusal? {
        guard self.contentLength == nil else { return .repeatedContentLength }
        for position in value where bytes[position] == ByteClass.comma {
            return .repeatedContentLength
        }
        // 18 digits reach an exabyte and cannot overflow.
        guard 1...18 ~= value.count else { return .malformedContentLength }
        var length: UInt64 = 0
        for position in value {
            let digit = ByteClass.digit(bytes[position])
            guard digit <= 9 else { return .malformedContentLength }
            length = length &* 10 &+ UInt64(digit)
        }
        self.contentLength = length
        return nil
    }

    private mutating func parseTransferEncoding(
        _ value: Range<Int>, _ bytes: UnsafeRawBufferPointer
    ) -> HTTPRefusal? {
        guard !self.isChunked else { return .repeatedTransferEncoding }
        guard bytes.equals(value, ignoringCaseOf: "chunked") else {
            return .unknownTransferCoding
        }
        self.isChunked = true
        return nil
    }

    /// Parses the list of connection options (RFC 9110 §7.6.1).
    private mutating func parseConnection(_ value: Range<Int>, _ bytes: UnsafeRawBufferPointer) {
        var start = value.lowerBound
        while start < value.upperBound {
            var end = start
            while end < value.upperBound, bytes[end] != ByteClass.comma { end += 1 }
            let option = bytes.trimmingWhitespace(start..<end)
            if bytes.equals(option, ignoringCaseOf: "close") { self.closes = true }
            if bytes.equals(option, ignoringCaseOf: "keep-alive") { self.keepsAlive = true }
            start = end + 1
        }
    }

    /// Returns whether the connection persists after the message (RFC 9112 §9.3).
    func isPersistent(minorVersion: UInt8) -> Bool {
        !self.closes && (minorVersion >= 1 || self.keepsAlive)
    }
}
