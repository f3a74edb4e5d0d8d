import CFuzzing
import HTTPSyntax
import RequestSamples

/// Compares where our parsers and llhttp, the parser of Node.js, end a message. If a proxy and a
/// node disagree about that, a client can smuggle a request past the proxy (RFC 9112 §11.2).
///
/// A message that both accept must be the same. Only one of them may refuse it for a listed reason.
enum FramingComparison {
    private enum Reading: Equatable {
        case incomplete
        case refused(HTTPRefusal)
        /// llhttp's reason, and the input up to its error.
        case failed(String, input: [UInt8])
        case message(end: Int, body: [UInt8], keepsAlive: Bool)
    }

    private static let llhttp: holdfast_framer = holdfast_fuzz_load_framer(
        APISamples.checkout + "/.build/llhttp-framer.so")

    private static let endsOfMessages =
        [
            "\r\n", "Content-Length: 5\r\n\r\nhello",
            "Content-Length:\t005 \r\nConnection: a, close\r\n\r\nhello",
            "Connection: keep-alive\r\nContent-Length: 0\r\n\r\n",
            "Connection: upgrade\r\nUpgrade: a\r\nContent-Length: 1\r\n\r\na",
            "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
            "Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
            "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
        ]
        + [
            "A\r\n0123456789\r\n01;a=b;c=\"d\"\r\nx\r\n0\r\nA: b\r\n\r\n",
            "0\r\nContent-Length: 1\r\n\r\n",
            "1\nx\r\n0\r\n\r\n", "1;a\nb\r\nx\r\n0\r\n\r\n", "1;a=\"\r\n\"\r\nx\r\n0\r\n\r\n",
            "1;a=\"\r\n\"\r\n0\r\n\r\n",
        ].map { "Transfer-Encoding: chunked\r\n\r\n" + $0 }

    static let targets = [
        Self.target(isRequest: true, "PUT /a?b HTTP/1.1", "GET http://h/ HTTP/1.0"),
        Self.target(isRequest: false, "HTTP/1.1 200 OK", "HTTP/1.0 304 "),
    ]

    private static func target(isRequest: Bool, _ startLines: String...) -> FuzzTarget {
        let samples = startLines.flatMap { line in
            Self.endsOfMessages.map { Array("\(line)\r\nHost: h\r\n\($0)GET /".utf8) }
        }
        return FuzzTarget(name: isRequest ? "llhttp.request" : "llhttp.response", samples: samples)
        { bytes in
            let ours = Self.ours(bytes, isRequest: isRequest, pieceBytes: bytes.count)
            let pieceBytes = 1 + bytes.count % 7 + bytes.count / 256
            if ours != Self.ours(bytes, isRequest: isRequest, pieceBytes: pieceBytes) {
                holdfast_fuzz_fail("is read differently in pieces of \(pieceBytes) bytes")
            }
            let theirs = Self.theirs(bytes, isRequest: isRequest)
            if !Self.agree(ours, theirs) {
                holdfast_fuzz_fail("llhttp: \("\(theirs)".prefix(90)); ours: \(ours)")
            }
            guard case .message(let end, _, _) = ours else { return .init(isAccepted: false) }
            return .init(isAccepted: true, offset: min(end, 256))
        }
    }

    private static func agree(_ ours: Reading, _ theirs: Reading) -> Bool {
        switch (ours, theirs) {
        case (.refused(let refusal), .message): Self.stricterRules.contains(refusal)
        case (.message, .failed(let reason, let input)): Self.mayAccept(reason, input)
        // In HTTP/1.0, llhttp lets `keep-alive` override `close`. Closing is always safe.
        case (.message(let end, let body, false), .message(let otherEnd, let otherBody, true)):
            end == otherEnd && body == otherBody
        case (.message, _), (_, .message): ours == theirs
        case (.refused, _), (.incomplete, _), (.failed, _): true
        }
    }

    /// What only we refuse. That closes the connection, so nothing can follow the message.
    private static let stricterRules: Set<HTTPRefusal> = [
        // llhttp leaves limits and the meaning of hosts to its caller.
        .requestLineTooLong, .headTooLarge, .tooManyHeaders, .chunkLineTooLong,
        .excessiveChunkOverhead, .trailersTooLarge, .emptyLines, .missingHost, .repeatedHost,
        .malformedHost, .differentHosts, .excessiveMarks,
        // It also serves proxies, other versions and schemes, and other transfer codings.
        .tunnelRequested, .unsupportedVersion, .malformedRequestLine, .malformedTarget,
        .unknownTransferCoding, .repeatedTransferEncoding,
        // It tolerates syntax that RFC 9112 forbids senders to use.
        .bareLineFeed, .foldedHeader, .malformedHeaderName, .malformedStatusLine,
        .transferEncodingInOldVersion,
        // It accepts folded lengths, any number of leading zeros, and malformed chunk extensions.
        .malformedContentLength, .malformedChunkSize,
    ]

    /// Returns whether we may accept a message that llhttp refuses.
    private static func mayAccept(_ reason: String, _ input: [UInt8]) -> Bool {
        let line = input.pieces(between: "\n").last { !$0.isEmpty } ?? []
        return switch reason {
        // A method is any token, but llhttp has a list.
        case "Invalid method encountered", "Expected space after method",
            "Invalid method for HTTP/x.x request":
            true
        // Some clients don't escape UTF-8 in a target.
        case "Invalid char in url path", "Invalid char in url query": true
        // llhttp 8.1 refuses a valid chunk extension after one with a value.
        case "Invalid character in chunk size": line.contains(UInt8(ascii: ";"))
        // It lacks the whitespace and the escapes that RFC 9112 §5 and §7.1.1 allow.
        case "Invalid character in Content-Length": line.contains(UInt8(ascii: "\t"))
        case "Invalid character in chunk extensions": line.offset(of: "; ") != nil
        case "Invalid character in chunk extensions name": line.offset(of: ";\t") != nil
        case "Invalid character in chunk extensions quote value": line.offset(of: "\\\"") != nil
        // It takes a trailer for a second header, but trailers don't affect the framing.
        case "Invalid `Transfer-Encoding` header value": input.offset(of: "\r\n\r\n") != nil
        default: false
        }
    }

    private static func theirs(_ bytes: [UInt8], isRequest: Bool) -> Reading {
        var body = bytes
        let framing = Self.llhttp(isRequest, bytes, bytes.count, &body)
        if let error = framing.error {
            return .failed(String(cString: error), input: Array(bytes.prefix(framing.end + 1)))
        }
        guard framing.is_complete else { return .incomplete }
        return .message(
            end: framing.end, body: Array(body[..<framing.body_count]),
            keepsAlive: framing.keeps_alive)
    }

    private static func ours(_ bytes: [UInt8], isRequest: Bool, pieceBytes: Int) -> Reading {
        var (requests, responses) = (RequestParser(), ResponseParser())
        var head: (end: Int, framing: BodyFraming, keepsAlive: Bool)?
        var arrived = 0
        while head == nil, arrived < bytes.count {
            arrived = min(bytes.count, arrived + pieceBytes)
            if isRequest {
                switch bytes[..<arrived].withUnsafeBytes({ requests.parse($0) }) {
                case .needMore: break
                case .refused(let refusal): return .refused(refusal)
                case .head(let parsed, let end): head = (end, parsed.framing, parsed.keepsAlive)
                }
            } else {
                switch bytes[..<arrived].withUnsafeBytes({ responses.parse($0, respondingTo: .get) }
                ) {
                case .needMore: break
                case .refused(let refusal): return .refused(refusal)
                case .head(let parsed, let end): head = (end, parsed.framing, parsed.keepsAlive)
                }
            }
        }
        guard let head else { return .incomplete }
        var (decoder, body, start) = (BodyDecoder(head.framing), [UInt8](), head.end)
        while true {
            switch bytes[start..<arrived].withUnsafeBytes({ decoder.step($0) }) {
            case .bytes(let range):
                body += bytes[(start + range.lowerBound)..<(start + range.upperBound)]
                start += range.upperBound
            case .needMore(let consumed):
                guard arrived < bytes.count || decoder.streamEnded() else { return .incomplete }
                (start, arrived) = (start + consumed, min(bytes.count, arrived + pieceBytes))
            case .end(let consumed):
                return .message(end: start + consumed, body: body, keepsAlive: head.keepsAlive)
            case .refused(let refusal): return .refused(refusal)
            }
        }
    }
}
