import CFuzzing
import ClusterClient
import Compression
import Cryptography
import Delta
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import PeerTransport
import Primitives
import S3API
import Signing
import Wire

extension FuzzTarget {
    private static let signature = String(repeating: "ab", count: 32)
    private static let credential = "KEY/20260101/us-east-1/s3/aws4_request"

    /// The parsers of connections and bodies.
    static let protocols: [FuzzTarget] = [
        Self(
            "http.request",
            "GET /a/b%20c?x=1&y HTTP/1.1\r\nHost: h:80\r\nIf-None-Match: \"a\", W/\"b\"\r\n"
                + "Forwarded: for=\"[::1]:80\";proto=https\r\nX-Forwarded-For: 1.2.3.4\r\n\r\n",
            "PUT http://h/a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nX-Amz-Date: "
                + "20260101T000000Z\r\nx-amz-content-sha256: UNSIGNED-PAYLOAD\r\nAuthorization: "
                + "AWS4-HMAC-SHA256 Credential=\(Self.credential), SignedHeaders=host;x-amz-date, "
                + "Signature=\(Self.signature)\r\nExpect: 100-continue\r\n\r\n",
            "POST /a?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=\(Self.credential)&X-Amz-"
                + "Date=20260101T000000Z&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature="
                + "\(Self.signature) HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n",
            "GET /a?AWSAccessKeyId=KEY&Expires=1&Signature=YQ%3D%3D&Key-Pair-Id=K&hf-policy=AQ"
                + "&hf-signature=AQ HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
            "GET /a HTTP/1.1\r\nHost: h\r\nCookie: CloudFront-Key-Pair-Id=K; CloudFront-Policy=e30_"
                + "; CloudFront-Signature=YQ__\r\n\r\n",
            parse: Self.request),
        Self("http.response", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nETag: \"a\"\r\n\r\n") {
            var parser = ResponseParser()
            let outcome = $0.withUnsafeBytes { parser.parse($0, respondingTo: .get) }
            if case .head(let head, _) = outcome { return head }
            return nil as ResponseHead?
        },
        Self("http.proxy", "\r\n\r\n\0\r\nQUIT\n!\u{11}\0\u{c}1234abcdxxyy") {
            if case .client(let address) = ProxyHeader($0) {
                address
            } else {
                nil as SocketAddress?
            }
        },
        Self("http.chunked", "5;a=b\r\nhello\r\n1\r\nx\r\n0\r\nA: b\r\n\r\n", parse: Self.chunked),
        Self("http.h2-head", ":method GET\n:scheme https\n:path /a?b\n:authority h\ncookie a=b") {
            var builder = HTTP2RequestBuilder(limits: HeadLimits())
            for line in $0.split(separator: 10) {
                let name = line.prefix { $0 != 32 }
                line.dropFirst(name.count + 1).withUnsafeBytes { value in
                    name.withUnsafeBytes { builder.add(name: $0, value: value) }
                }
            }
            return try builder.head(hasBody: $0.count % 2 == 0).get()
        },
        Self("http.websocket", bytes: [[0x81, 1, 97], [0x81, 0x81, 1, 2, 3, 4, 96]]) { bytes in
            [true, false].first { isFromClient in
                let parsed = bytes.withUnsafeBytes {
                    WebSocketFrame.parse($0, isFromClient: isFromClient)
                }
                return parsed != .refused && parsed != .needMore
            }
        },
        Self(
            "http.form",
            "--b\r\nContent-Disposition: form-data; name=\"k\"\r\n\r\nv\r\n--b\r\nContent-"
                + "Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\ndata\r\n--b--\r\n"
        ) { try Self.multipart(.formData, $0) },
        Self("http.related", "--b\r\nContent-Length: 4\r\nX-File-Path: /a\r\n\r\ndata\r\n--b--\r\n")
        { try Self.multipart(.related, $0) },
        Self(
            "http.aws-chunked", "2\r\nab\r\n0\r\nx-amz-checksum-crc32:YQ==\r\n\r\n",
            "1;chunk-signature=\(Self.signature)\r\na\r\n0\r\n\r\n"
        ) {
            var (decoder, position) = (AWSChunkedDecoder(), 0)
            while try decoder.next($0, from: &position) != nil {}
            _ = try decoder.inputEnded()
            return true
        },
        Self("peer.frames", bytes: [Self.frameSample], Self.frames),
        Self("peer.call-heads", bytes: [Array(repeating: 0, count: 16)]) {
            _ = (try? CallResponseHead(reading: $0), try? RefusalCause.error(code: 1, payload: $0))
            return try CallRequestHead(reading: $0)
        },
        Self("peer.forwarded-call", bytes: [[1, 0, 0, 0, 2, 0, 1, 0, 0, 0, 3]]) {
            try ForwardedCall(unwrapping: PeerRequest(kind: 1, head: $0))
        },
        Self("peer.tls-records", bytes: [[23, 3, 3, 0, 2, 1, 2, 0, 0, 0]]) {
            var scanner = RecordScanner()
            return $0.withUnsafeBytes { scanner.pass($0, maySeal: true) }
        },
        Self("peer.child-output", bytes: [[1, 0, 0, 0, 9, 0, 0, 0, 0]]) {
            IsolatedResult(output: $0) == .invalidInput ? nil : true
        },
        Self("body.patch", bytes: [[0x72, 0x73, 2, 0x36, 2, 97, 98, 0x45, 1, 8, 0]], Self.patch),
        Self("body.piece-sums", bytes: [[]]) { try PieceSum.decode($0) },
        Self.compressedBody(.zstd),
        Self.compressedBody(.gzip),
    ]

    private static func compressedBody(_ coding: ContentCoding) -> Self {
        let text = Array(String(repeating: "a line\n", count: 400).utf8)
        let frame = StreamCompressor.compress(text, as: coding, level: 3)
        return Self("body.\(coding.rawValue)", bytes: [frame, frame + frame], fixedBytes: 16 << 20)
        {
            let decoder = coding.makeDecoder()
            decoder.supply($0)
            return try decoder.read(upTo: 1 << 16)
        }
    }

    private static func request(_ bytes: [UInt8]) -> RequestHead? {
        var parser = RequestParser()
        guard case .head(let head, _) = bytes.withUnsafeBytes({ parser.parse($0) }) else {
            return nil
        }
        let headers = head.headers
        let query = Array(head.query ?? [])
        let request = SignableRequest(
            method: "\(head.method)", rawPath: Array(head.path), rawQuery: query,
            headers: (0..<headers.count).map {
                .init(
                    String(decoding: headers.name(at: $0), as: UTF8.self),
                    Array(headers.value(at: $0)))
            })
        _ = (
            Conditions(headers), QueryParameter.split(query[...]),
            SignedURLTarget(rawPath: head.path)
        )
        _ = (ForwardedHop.standard(in: headers), ForwardedHop.conventional(in: headers))
        _ = (try? ParsedSigV4.read(request), try? ParsedSigV2.read(request, allowingHeader: true))
        _ = try? SignedURL.read(rawQuery: query)
        _ = try? ParsedCloudFrontSignature.read(rawQuery: query, cookies: headers.all("cookie"))
        return head
    }

    private static func chunked(_ bytes: [UInt8]) -> Bool? {
        var decoder = BodyDecoder(.chunked)
        var rest = bytes[...]
        while true {
            switch rest.withUnsafeBytes({ decoder.step($0) }) {
            case .bytes(let range): rest.removeFirst(range.upperBound)
            case .end: return true
            case .needMore, .refused: return nil
            }
        }
    }

    /// Supplies the input in two pieces, so that the boundary between them moves with its length.
    private static func multipart(
        _ subtype: MultipartDecoder.Subtype, _ bytes: [UInt8]
    ) throws -> Bool? {
        let type = Array("\(subtype.rawValue); boundary=b".utf8)
        guard var decoder = MultipartDecoder(subtype, contentType: type[...]) else { return nil }
        for piece in [bytes[..<(bytes.count / 2)], bytes[(bytes.count / 2)...]] {
            decoder.take(Array(piece))
            while case let event = try decoder.next(), event != .needsMore {
                if event == .ended { return true }
            }
        }
        return nil
    }

    private static var frameSample: [UInt8] {
        var bytes: [UInt8] = []
        Frame(kind: .requestHead, isLast: false, tag: 1, call: 1, payload: [1]).append(to: &bytes)
        Frame(kind: .requestPart, call: 1, payload: [1, 2, 3]).append(to: &bytes)
        return bytes
    }

    private static func frames(_ bytes: [UInt8]) throws -> Frame? {
        var decoder = FrameDecoder()
        var rest = bytes[...]
        var last: Frame?
        while !rest.isEmpty {
            _ = decoder.fill { buffer in
                let piece = rest.prefix(buffer.count)
                buffer.copyBytes(from: piece)
                rest.removeFirst(piece.count)
                return piece.count
            }
            while let frame = try decoder.next() { last = frame }
        }
        return last
    }

    private static func patch(_ bytes: [UInt8]) throws -> Bool {
        var parser = Patch.Parser(baseBytes: 100, outputBytes: 10)
        var reader = ByteReader(bytes)
        while let command = try parser.next(from: &reader) {
            switch command {
            case .literal(let count): _ = try reader.readRaw(Int(count))
            case .copy(let range):
                if range.upperBound > 100 { holdfast_fuzz_fail("copies from beyond the base") }
            }
        }
        return true
    }
}
