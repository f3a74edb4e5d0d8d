// HTTPSyntax parses and serializes HTTP/1.1 (RFC 9110 and 9112) incrementally, within limits and
// without I/O. It rejects any message whose framing is ambiguous. Start with `RequestParser` and
// `BodyDecoder` for incoming messages, and `OutgoingResponse` and `HeaderBlock` for outgoing ones.
// `Conditions` and `RangeRequest` implement conditional and range requests.

import Primitives

/// A parsed request head (RFC 9112 §3). Its bytes are copied once, and the accessors return slices
/// of that copy.
public struct RequestHead: Sendable {
    public let method: Method
    public private(set) var headers: Headers
    /// The minor HTTP version, 0 or 1.
    public let minorVersion: UInt8
    public private(set) var framing: BodyFraming
    /// Whether the client wants to keep the connection open after this request.
    public let keepsAlive: Bool
    /// Whether the client waits for `100 Continue` before sending the body (RFC 9110 §10.1.1).
    public let expectsContinue: Bool

    let targetRange: Range<Int>
    let pathRange: Range<Int>
    let queryRange: Range<Int>?
    private(set) var hostRange: Range<Int>?

    /// The target exactly as sent, which is what signatures cover.
    public var target: ArraySlice<UInt8> { self.headers.bytes[self.targetRange] }

    /// The path as sent, neither decoded nor normalized. It starts with a slash, except in `OPTIONS
    /// *`.
    public var path: ArraySlice<UInt8> {
        self.pathRange.isEmpty ? [ByteClass.slash] : self.headers.bytes[self.pathRange]
    }

    /// The text after the target's first `?`, as sent, or `nil` if there is none.
    public var query: ArraySlice<UInt8>? { self.queryRange.map { self.headers.bytes[$0] } }

    /// The authority of an absolute-form target, or else the `Host` header (RFC 9112 §3.2.2). It
    /// can only be `nil` in HTTP/1.0.
    public var host: ArraySlice<UInt8>? { self.hostRange.map { self.headers.bytes[$0] } }

    /// The declared length of the body, or `nil` if it is chunked.
    public var contentLength: UInt64? {
        switch self.framing {
        case .none: 0
        case .length(let length): length
        case .chunked, .untilClose: nil
        }
    }

    public var isChunked: Bool { self.framing == .chunked }

    /// The size of the request line and the headers.
    public var sizeBytes: Int { self.headers.bytes.count }

    /// Returns a copy with more headers appended, or `nil` if it would exceed the maximum head
    /// size. The names must be in lower case.
    public func adding(_ headers: [(name: [UInt8], value: [UInt8])]) -> RequestHead? {
        guard let all = self.headers.adding(headers) else { return nil }
        var head = self
        head.headers = all
        return head
    }

    /// Returns a copy that declares another length of the body, or an unknown one for `nil`.
    public func with(contentLength: UInt64?) -> RequestHead {
        var head = self
        head.framing = contentLength.map { .length($0) } ?? .chunked
        return head
    }

    /// Returns a copy with another `Host` header, or `nil` if it is not a valid host or would
    /// exceed the maximum head size.
    public func replacingHost(with host: [UInt8]) -> RequestHead? {
        guard (1...HeadLimits.maxHostBytes).contains(host.count), host.allSatisfy(ByteClass.isHost),
            let all = self.headers.removing("host").adding([(Array("host".utf8), host)])
        else { return nil }
        var head = self
        head.headers = all
        head.hostRange = all.lines.last?.value
        return head
    }
}

/// Parses successive request heads incrementally.
public struct RequestParser: Sendable {
    /// The result of parsing the input so far.
    public enum Outcome: Sendable {
        /// Call again with the same buffer once more input has arrived.
        case needMore
        /// The head took `consumed` bytes, and its body or the next request follows.
        case head(RequestHead, consumed: Int)
        /// Respond with the refusal's status and close the connection.
        case refused(HTTPRefusal)
    }

    private var parser: HeadParser<RequestLine>

    public init(limits: HeadLimits = HeadLimits()) {
        self.parser = HeadParser(limits: limits)
    }

    /// Continues parsing. `bytes` must start where the previous message ended.
    public mutating func parse(_ bytes: UnsafeRawBufferPointer) -> Outcome {
        switch self.parser.step(bytes, missing: .malformedRequestLine, parse: RequestLine.parse) {
        case .needMore: .needMore
        case .refused(let refusal): .refused(refusal)
        case .complete(let line, let scan, let end): Self.head(line, scan, bytes, end: end)
        }
    }

    private static func head(
        _ line: RequestLine, _ scan: HeadScanner, _ bytes: UnsafeRawBufferPointer, end: Int
    ) -> Outcome {
        let framingHeaders = scan.framingHeaders
        let framing: BodyFraming
        if framingHeaders.isChunked {
            if framingHeaders.contentLength != nil {
                return .refused(.contentLengthWithTransferEncoding)
            }
            if line.minorVersion == 0 { return .refused(.transferEncodingInOldVersion) }
            framing = .chunked
        } else {
            framing = BodyFraming(length: framingHeaders.contentLength ?? 0)
        }
        if framingHeaders.host == nil, line.minorVersion >= 1 { return .refused(.missingHost) }
        if (line.authority ?? framingHeaders.host)?.count ?? 0 > HeadLimits.maxHostBytes {
            return .refused(.malformedHost)
        }
        if let host = framingHeaders.host, let authority = line.authority,
            !bytes[host].elementsEqual(
                bytes[authority], by: { ByteClass.lowered($0) == ByteClass.lowered($1) })
        {
            return .refused(.differentHosts)
        }

        func moved(_ range: Range<Int>) -> Range<Int> {
            range.lowerBound - scan.start..<range.upperBound - scan.start
        }
        let head = RequestHead(
            method: line.method, headers: scan.headers(bytes, end: end),
            minorVersion: line.minorVersion, framing: framing,
            keepsAlive: framingHeaders.isPersistent(minorVersion: line.minorVersion),
            // HTTP/1.0 clients don't wait (RFC 9110 §10.1.1).
            expectsContinue: line.minorVersion > 0 && framingHeaders.expectsContinue,
            targetRange: moved(line.target), pathRange: moved(line.path),
            queryRange: line.query.map(moved),
            hostRange: (line.authority ?? framingHeaders.host).map(moved))
        // Comparing or hashing a `String` takes quadratic time in a run of combining marks.
        // Percent-encoding hides such a run, so a long target is also checked in decoded form.
        guard OutsideText.allows(bytes: head.headers.bytes),
            line.target.count <= OutsideText.maxRunBytes
                || OutsideText.allows(bytes: Self.decoded(head.target))
        else { return .refused(.excessiveMarks) }
        return .head(head, consumed: end)
    }

    /// Decodes a target, without the path or the parameters that have an invalid escape.
    private static func decoded(_ target: ArraySlice<UInt8>) -> [UInt8] {
        var text: [UInt8] = []
        for part in target.split(whereSeparator: { "?&".utf8.contains($0) }) {
            if let bytes = PercentCoding.decode(part) { text += bytes }
            text.append(ByteClass.space)
        }
        return text
    }
}
