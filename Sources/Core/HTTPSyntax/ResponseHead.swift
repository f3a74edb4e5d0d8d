/// A parsed response head (RFC 9112 §4).
public struct ResponseHead: Sendable {
    public let status: Status
    public let headers: Headers
    /// The minor HTTP version, 0 or 1.
    public let minorVersion: UInt8
    public let framing: BodyFraming
    /// Whether the server accepts another request on this connection.
    public let keepsAlive: Bool

    /// The value of `Content-Length`, even if no body follows, as in a response to HEAD.
    public let contentLength: UInt64?
}

/// Parses successive response heads incrementally.
public struct ResponseParser: Sendable {
    /// The result of parsing the input so far.
    public enum Outcome: Sendable {
        /// Call again with the same buffer once more input has arrived.
        case needMore
        /// The head took `consumed` bytes. Another head follows an interim response.
        case head(ResponseHead, consumed: Int)
        case refused(HTTPRefusal)
    }

    private var parser: HeadParser<StatusLine>

    public init(limits: HeadLimits = HeadLimits()) {
        self.parser = HeadParser(limits: limits)
    }

    /// Continues parsing. `method` is the request's, on which the framing depends.
    public mutating func parse(_ bytes: UnsafeRawBufferPointer, respondingTo method: Method)
        -> Outcome
    {
        switch self.parser.step(bytes, missing: .malformedStatusLine, parse: StatusLine.parse) {
        case .needMore: .needMore
        case .refused(let refusal): .refused(refusal)
        case .complete(let line, let scan, let end):
            Self.head(line, scan, bytes, end: end, method: method)
        }
    }

    private static func head(
        _ line: StatusLine, _ scan: HeadScanner, _ bytes: UnsafeRawBufferPointer, end: Int,
        method: Method
    ) -> Outcome {
        let framingHeaders = scan.framingHeaders
        let framing: BodyFraming
        if framingHeaders.isChunked, framingHeaders.contentLength != nil {
            return .refused(.contentLengthWithTransferEncoding)
        }
        if method == .head || line.status.forbidsBody {
            framing = .none
        } else if framingHeaders.isChunked {
            if line.minorVersion == 0 { return .refused(.transferEncodingInOldVersion) }
            framing = .chunked
        } else if let length = framingHeaders.contentLength {
            framing = BodyFraming(length: length)
        } else {
            framing = .untilClose
        }
        let isPersistent = framingHeaders.isPersistent(minorVersion: line.minorVersion)
        let head = ResponseHead(
            status: line.status, headers: scan.headers(bytes, end: end),
            minorVersion: line.minorVersion, framing: framing,
            keepsAlive: isPersistent && framing != .untilClose,
            contentLength: framingHeaders.contentLength)
        return .head(head, consumed: end)
    }
}

/// A parsed status line.
struct StatusLine: Sendable {
    let status: Status
    let minorVersion: UInt8

    static func parse(
        _ bytes: UnsafeRawBufferPointer, _ line: Range<Int>
    ) -> Result<StatusLine, HTTPRefusal> {
        // The shortest line is "HTTP/1.1 200": some servers omit the space along with the phrase.
        let shortest = 12
        let start = line.lowerBound
        guard line.count >= shortest, let version = HTTPVersion.parse(bytes, at: start),
            bytes[start + 8] == ByteClass.space,
            line.count == shortest || bytes[start + shortest] == ByteClass.space
        else { return .failure(.malformedStatusLine) }
        guard version.major == 1, version.minor <= 1 else { return .failure(.unsupportedVersion) }
        var code: UInt16 = 0
        for position in start + 9..<start + shortest {
            let digit = ByteClass.digit(bytes[position])
            guard digit <= 9 else { return .failure(.malformedStatusLine) }
            code = code * 10 + UInt16(digit)
        }
        guard code >= 100 else { return .failure(.malformedStatusLine) }
        for position in start + shortest..<line.upperBound
        where !ByteClass.isHeaderValue(bytes[position]) {
            return .failure(.malformedStatusLine)
        }
        return .success(StatusLine(status: Status(code), minorVersion: version.minor))
    }
}
