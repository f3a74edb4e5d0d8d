import Cryptography
import FileClient
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing

/// Keeps a repository's files under a prefix of an S3 bucket, which it addresses by path. The
/// service must list an object as soon as it is written, as Amazon S3 does.
struct S3Storage: RepositoryStorage {
    struct Bucket: Sendable {
        let endpoint: EdgeAddress
        let name: String
        /// Empty, or ends with a slash.
        let prefix: String
        let signer: SigV4Signer
        let sessionToken: String?
    }

    /// The pauses before the retries of a request, in seconds.
    private static let retryPauses = [1, 2, 4, 8, 15]
    /// The time for a response's head, to which each 32 KiB of the request add a second.
    private static let timeout = Duration.seconds(60)
    private static let maxDocumentBytes = 8 << 20
    /// The most pages of a listing, each of up to 1,000 names.
    private static let maxListPages = 100_000

    let location: String
    private let bucket: Bucket
    private let environment: any Environment
    private let http: HTTPClient

    init(
        _ bucket: Bucket, location: String, security: (any ChannelSecurity)?,
        environment: any Environment
    ) {
        (self.bucket, self.location, self.environment) = (bucket, location, environment)
        self.http = HTTPClient(environment, loop: environment.loops[0], security: security)
    }

    func list(_ directory: String) async throws(BackupError) -> [String] {
        let prefix = self.bucket.prefix + (directory.isEmpty ? "" : directory + "/")
        var (names, token): ([String], String?) = ([], nil)
        for _ in 0..<Self.maxListPages {
            var request = self.request(.get, key: nil)
            request.append("list-type", "2")
            request.append("delimiter", "/")
            request.append("prefix", prefix)
            if let token { request.append("continuation-token", token) }
            let reply = try await self.send(.get, request)
            guard reply.status == .ok, let page = reply.document, page.name == "ListBucketResult"
            else { throw self.failure("list", directory, reply) }
            let keys =
                page.all("Contents").compactMap { $0.first("Key")?.text }
                + page.all("CommonPrefixes").compactMap { $0.first("Prefix")?.text }
            names += keys.compactMap { key in
                String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
                    .splitBytes(separator: "/").first.map { String($0) }
            }
            guard page.first("IsTruncated")?.text == "true" else { return names.sorted() }
            token = page.first("NextContinuationToken")?.text
            if token == nil { break }
        }
        throw .storage("cannot list \(self.location): the listing doesn't end")
    }

    func read(_ path: String, _ range: Range<Int>) async throws(BackupError) -> [UInt8] {
        guard !range.isEmpty else { return [] }
        var request = self.request(.get, key: path)
        request.headers.append(.init("range", "bytes=\(range.lowerBound)-\(range.upperBound - 1)"))
        let reply = try await self.send(.get, request, limit: range.count)
        switch reply.status {
        case .partialContent: return reply.body
        case .ok where range.lowerBound == 0: return Array(reply.body.prefix(range.count))
        case .rangeNotSatisfiable: return []
        case .notFound: throw .notFound(path: "\(self.location)/\(path)")
        default: throw self.failure("read", path, reply)
        }
    }

    func write(_ path: String, _ bytes: [UInt8]) async throws(BackupError) {
        let reply = try await self.send(.put, self.request(.put, key: path), body: bytes)
        guard reply.status == .ok else { throw self.failure("write", path, reply) }
    }

    func remove(_ path: String) async throws(BackupError) {
        let reply = try await self.send(.delete, self.request(.delete, key: path))
        guard reply.status.isSuccess || reply.status == .notFound else {
            throw self.failure("delete", path, reply)
        }
    }

    // MARK: Requests

    private struct Reply {
        let status: Status
        let body: [UInt8]
        let retryAfter: Duration?

        var document: XMLElement? {
            do { return try XMLElement.read(self.body) } catch { return nil }
        }
    }

    private func request(_ method: Method, key: String?) -> SignableRequest {
        let path = "/\(self.bucket.name)" + (key.map { "/\(self.bucket.prefix)\($0)" } ?? "")
        return SignableRequest(
            method: method.description,
            rawPath: PercentCoding.encode(path.utf8, keepingSlashes: true),
            headers: [.init("host", self.bucket.endpoint.host)]
                + (self.bucket.sessionToken.map { [.init("x-amz-security-token", $0)] } ?? []))
    }

    /// Sends a request, and retries after failures of the connection or the server.
    private func send(
        _ method: Method, _ request: SignableRequest, body: [UInt8]? = nil, limit: Int = 0
    ) async throws(BackupError) -> Reply {
        let hash = await self.environment.blocking(.compute) { SHA256.hash(body ?? []) }
        var pauses = Self.retryPauses[...]
        var overload = EdgeAttempts(edgeCount: 1, first: 0)
        while true {
            var pause: Duration?
            do {
                let reply = try await self.attempt(method, request, body, hash: hash, limit: limit)
                guard [429, 500, 502, 503, 504].contains(reply.status.rawValue) else {
                    return reply
                }
                if reply.status == .tooManyRequests
                    || reply.document?.first("Code")?.text == "SlowDown"
                {
                    let step = overload.failed(
                        .overloaded(retryAfter: reply.retryAfter), at: self.environment.now,
                        jitter: self.environment.randomNumber())
                    guard case .again(_, let wait) = step else { return reply }
                    pause = wait
                } else if pauses.isEmpty {
                    return reply
                }
            } catch {
                if pauses.isEmpty { throw .storage("\(self.bucket.endpoint): \(error)") }
            }
            try await self.environment.loops[0].pause(for: pause ?? .seconds(pauses.removeFirst()))
        }
    }

    private func attempt(
        _ method: Method, _ request: SignableRequest, _ body: [UInt8]?, hash: [UInt8], limit: Int
    ) async throws -> Reply {
        var request = request
        self.bucket.signer.sign(&request, payload: .hash(hash), at: self.environment.wallClock)
        var headers = HeaderBlock()
        for header in request.headers where header.name != "host" {
            try headers.add(header.name, bytes: header.value[...])
        }
        let response = try await self.http.send(
            try OutgoingRequest(
                method, target: request.target, host: self.bucket.endpoint.host, headers: headers),
            to: self.bucket.endpoint.endpoint, body: body.map { .bytes($0) } ?? .none,
            deadline: self.environment.now + Self.timeout + .seconds((body?.count ?? 0) >> 15))
        let bytes = try await response.collect(limit: max(limit, Self.maxDocumentBytes))
        let seconds = response.head.headers.text("retry-after").flatMap { UInt32($0) }
        return Reply(
            status: response.head.status, body: bytes, retryAfter: seconds.map { .seconds($0) })
    }

    private func failure(_ verb: String, _ path: String, _ reply: Reply) -> BackupError {
        let details = ["Code", "Message"].compactMap { reply.document?.first($0)?.text }
        return .storage(
            "cannot \(verb) \(self.location)/\(path): "
                + (["\(reply.status)"] + details).joined(separator: ": "))
    }
}
