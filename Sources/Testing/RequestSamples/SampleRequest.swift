import Cryptography
import IORuntime
import Primitives
import Signing
import SimulatedRuntime
import Simulation

/// A request that is written `METHOD TARGET|Name: value|Name: value||BODY`.
package struct SampleRequest: Sendable {
    private static let adminPort: UInt16 = 9100
    private static let sessionPaths = [
        "/v1", "/dav", "/remote", "/ocs", "/index", "/s/", "/ui", "/files", "/api/", "/dropbox",
    ]

    package let method: String
    package let path: [UInt8]
    package let query: [UInt8]
    private var headers: [SignableRequest.Header] = []
    private var body: [UInt8]
    /// The values of the headers whose names begin with `@`. They say how to send the request.
    private var options: [String: String] = [:]

    var usesSession: Bool { Self.sessionPaths.contains { self.path.starts(with: $0.utf8) } }

    package init?(_ text: [UInt8]) {
        var plain: [UInt8] = []
        for (index, piece) in text.pieces(between: "`").enumerated() {
            plain += index.isMultiple(of: 2) ? piece : Array(Base64.encode(piece).utf8)
        }
        let headEnd = plain.offset(of: "||") ?? plain.count
        self.body = Array(plain.dropFirst(headEnd + 2))
        let lines = Array(plain[..<headEnd]).pieces(between: "|")
        guard let space = lines[0].offset(of: " ") else { return nil }
        let mark = lines[0].offset(of: "?", from: space) ?? lines[0].count
        self.method = String(decoding: lines[0][..<space], as: UTF8.self)
        self.path = Array(lines[0][(space + 1)..<mark])
        self.query = Array(lines[0].dropFirst(mark + 1))
        for line in lines.dropFirst() {
            guard let colon = line.offset(of: ": ") else { return nil }
            let name = String(decoding: line[..<colon], as: UTF8.self)
            let value = Array(line[(colon + 2)...])
            if line.first == UInt8(ascii: "@") {
                self.options[name] = String(decoding: value, as: UTF8.self)
            } else {
                self.headers.append(.init(name, value))
            }
        }
    }

    /// Returns the request in HTTP/1.1, with the credentials that its API expects, and where to
    /// send it.
    package func encoded(for cluster: SimulatedCluster, token: String) -> ([UInt8], SocketAddress) {
        let machine =
            self.options["@to"] == "cache" ? cluster.caches[0].machine : cluster.machines[0]
        var address = SimulatedClient.edge(of: machine)
        if self.options["@to"] == "admin" { address.port = Self.adminPort }
        var key = (id: cluster.credentials.accessKey, secret: cluster.credentials.secret)
        if let words = self.options["@as"]?.splitBytes(separator: " "), words.count == 2 {
            key = (String(words[0]), String(words[1]))
        }
        let now = machine.environment.wallClock
        return (self.encoded(host: address.host, token: token, key: key, at: now), address)
    }

    private func encoded(
        host: String, token: String, key: (id: String, secret: String), at now: Timestamp
    ) -> [UInt8] {
        var request = SignableRequest(
            method: self.method, rawPath: self.path, rawQuery: self.query, headers: self.headers)
        let body = self.signingForm(with: key.secret)
        func add(_ name: String, _ value: String) {
            if !request.contains(name) { request.headers.append(.init(name, value)) }
        }
        add("host", host)
        if body.first == UInt8(ascii: "{") { add("content-type", "application/json") }
        if self.options["@as"] != "nobody", !request.contains("authorization"),
            !request.contains("cookie")
        {
            if self.usesSession {
                add("authorization", "Bearer \(token)")
            } else if request.only("host") != nil, PercentCoding.decode(self.path[...]) != nil,
                PercentCoding.decode(self.query[...]) != nil
            {
                let isChunked = request.contains("x-amz-trailer")
                if !body.isEmpty, !isChunked { add("content-md5", Base64.encode(MD5.hash(body))) }
                let signer = SigV4Signer(
                    accessKey: key.id, secret: key.secret, region: "holdfast-1",
                    primitives: OpenSSLPrimitives())
                signer.sign(
                    &request, payload: isChunked ? .unsignedChunksWithTrailer : .unsigned, at: now)
            }
        }
        if !request.contains("transfer-encoding") { add("content-length", "\(body.count)") }
        request.headers.append(.init("connection", "close"))
        var bytes = Array("\(self.method) ".utf8) + self.path
        if !self.query.isEmpty { bytes += [UInt8(ascii: "?")] + self.query }
        bytes += " HTTP/1.1".utf8
        for header in request.headers { bytes += Array("\r\n\(header.name): ".utf8) + header.value }
        return bytes + Array("\r\n\r\n".utf8) + body
    }

    /// Returns the body, with the signature of its policy for `@signature` if it is an S3 form.
    private func signingForm(with secret: String) -> [UInt8] {
        let pieces = self.body.pieces(between: "@signature")
        guard pieces.count == 2, let rest = pieces[0].pieces(between: "\"policy\"\r\n\r\n").last
        else { return self.body }
        let scope = ["20260101", "holdfast-1", "s3", "aws4_request"].map { Array($0.utf8) }
        let signature = (scope + [rest.pieces(between: "\r\n")[0]]).reduce(
            Array("AWS4\(secret)".utf8)
        ) {
            OpenSSLPrimitives().hmacSHA256($1, key: $0)
        }
        return pieces[0] + Array(Hex.encode(signature).utf8) + pieces[1]
    }
}

extension [UInt8] {
    /// Returns where a text that isn't empty first occurs.
    package func offset(of text: String, from start: Int = 0) -> Int? {
        let word = [UInt8](text.utf8)
        return stride(from: start, through: self.count - word.count, by: 1).first {
            self[$0] == word[0] && self[$0...].starts(with: word)
        }
    }

    /// Splits the bytes into at least one piece, and keeps empty ones.
    package func pieces(between separator: String) -> [[UInt8]] {
        var (pieces, start) = ([[UInt8]](), 0)
        while let end = self.offset(of: separator, from: start) {
            pieces.append(Array(self[start..<end]))
            start = end + separator.utf8.count
        }
        return pieces + [Array(self[start...])]
    }
}
