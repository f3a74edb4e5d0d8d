/// Collects the decompressed headers of an HTTP/2 request (RFC 9113 §8.3).
///
/// It writes them as an HTTP/1.1 head for `RequestParser`, so that both versions have the same
/// syntax rules and limits.
public struct HTTP2RequestBuilder: Sendable {
    /// The size of the headers so far, as SETTINGS_MAX_HEADER_LIST_SIZE counts it (§6.5.2).
    public private(set) var sizeBytes = 0

    private let limits: HeadLimits
    private var method: [UInt8] = []
    private var path: [UInt8] = []
    private var authority: [UInt8]?
    private var cookies: [UInt8] = []
    private var lines: [UInt8] = []
    private var hasLength = false
    private var refusal: HTTPRefusal?

    public init(limits: HeadLimits) {
        self.limits = limits
    }

    /// Adds a header. Pseudo-headers must come first.
    public mutating func add(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
        func isNamed(_ text: StaticString) -> Bool {
            name.equals(0..<name.count, ignoringCaseOf: text)
        }
        self.sizeBytes += name.count + value.count + 32
        if self.sizeBytes > self.limits.headBytes { self.refusal = .headTooLarge }
        // A line break would become a header of its own.
        if !value.isHeaderValue(0..<value.count) { self.refusal = .forbiddenByteInHeader }
        guard self.refusal == nil else { return }

        if isNamed(":method") {
            self.method = Array(value)
        } else if isNamed(":path") {
            self.path = Array(value)
        } else if isNamed(":authority") {
            self.authority = Array(value)
        } else if isNamed("cookie") {
            // Clients split this header to compress it better (§8.2.3).
            if !self.cookies.isEmpty { self.cookies += "; ".utf8 }
            self.cookies += value
        } else if isNamed("host"), let authority = self.authority {
            if !authority.elementsEqual(value) { self.refusal = .differentHosts }
        } else if !name.isEmpty, name.allSatisfy(ByteClass.isToken) {
            self.hasLength = self.hasLength || isNamed("content-length")
            self.lines.appendHeader(name, value)
        } else if !isNamed(":scheme") {
            self.refusal = .malformedHeaderName
        }
    }

    /// Returns the head. A body without a declared length counts as chunked.
    ///
    /// - Parameter hasBody: False if the headers ended the stream.
    public func head(hasBody: Bool) -> Result<RequestHead, HTTPRefusal> {
        if let refusal = self.refusal { return .failure(refusal) }
        var text: [UInt8] = []
        text.reserveCapacity(self.sizeBytes)
        text += self.method
        text.append(ByteClass.space)
        text += self.path
        text += " HTTP/1.1\r\n".utf8
        if let authority = self.authority { text.appendHeader("host".utf8, authority) }
        if !self.cookies.isEmpty { text.appendHeader("cookie".utf8, self.cookies) }
        text += self.lines
        text += "\r\n".utf8
        var parser = RequestParser(limits: self.limits)
        switch text.withUnsafeBytes({ parser.parse($0) }) {
        case .head(let head, _):
            return .success(hasBody && !self.hasLength ? head.with(contentLength: nil) : head)
        case .refused(let refusal): return .failure(refusal)
        case .needMore: return .failure(.malformedRequestLine)
        }
    }
}

/// The headers of an HTTP/2 response before compression, starting with `:status`.
public struct HTTP2ResponseHead: Sendable {
    public private(set) var bytes: [UInt8] = []
    /// The positions in `bytes`. Names keep their case, so the encoder must convert them.
    public private(set) var headers: [(name: Range<Int>, value: Range<Int>)] = []

    /// Converts a response, leaving out the headers that HTTP/2 forbids (RFC 9113 §8.2.2).
    ///
    /// - Parameter date: The current `HTTPDate`, or empty for an interim response.
    public init(_ response: OutgoingResponse, date: [UInt8], length: UInt64?) {
        var text: [UInt8] = []
        text.reserveCapacity(response.headers.bytes.count + 96)
        text.appendHeader(":status".utf8, String(response.status.rawValue).utf8)
        if !date.isEmpty { text.appendHeader("date".utf8, date) }
        text += response.headers.bytes
        if let length { text.appendHeader("content-length".utf8, String(length).utf8) }
        self.bytes = text
        self.headers.reserveCapacity(16)
        text.withUnsafeBytes { text in
            var start = 0
            while let lineFeed = text.firstLineFeed(from: start, to: text.count) {
                self.add(line: start..<lineFeed - 1, of: text)
                start = lineFeed + 1
            }
        }
    }

    private mutating func add(line: Range<Int>, of text: UnsafeRawBufferPointer) {
        // The search skips the first byte, because the name `:status` begins with a colon.
        var colon = line.lowerBound + 1
        while text[colon] != ByteClass.colon { colon += 1 }
        let name = line.lowerBound..<colon
        guard !text.equals(name, ignoringCaseOf: "upgrade"),
            !text.equals(name, ignoringCaseOf: "proxy-connection")
        else { return }
        // Whitespace around a value makes the whole response malformed (§8.2.1).
        self.headers.append((name, text.trimmingWhitespace(colon + 1..<line.upperBound)))
    }
}

extension [UInt8] {
    fileprivate mutating func appendHeader(
        _ name: some Collection<UInt8>, _ value: some Collection<UInt8>
    ) {
        self += name
        self.append(ByteClass.colon)
        self += value
        self.append(ByteClass.carriageReturn)
        self.append(ByteClass.lineFeed)
    }
}
