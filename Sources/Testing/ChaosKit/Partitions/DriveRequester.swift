import Cryptography
import FileClient
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Linearizability
import Primitives
import Signing

/// Sends requests for the same drives through S3, the files API and WebDAV. Unlike `FileClient`, it
/// never retries, so that a request takes effect at most once.
struct DriveRequester: Sendable {
    private typealias Response = (status: Status, body: [UInt8])

    /// One drive for each data group.
    static let drives = BucketNames.spread(4, "partitions")
    /// What a read returns for content that was never written.
    private static let corruptValue = UInt64.max
    private static let timeout: Duration = .seconds(15)
    private static let maxResponseBytes = 64 << 10

    private let cluster: ProcessCluster
    private let http: HTTPClient
    private var token = ""
    private var signer: SigV4Signer?

    /// Signs the administrator in, and creates the drives and an access key.
    init(on cluster: ProcessCluster) async throws(ChaosError) {
        var settings = HTTPClientSettings()
        // The client would repeat a request that fails on a pooled connection.
        settings.idleConnections = 0
        self.cluster = cluster
        self.http = HTTPClient(cluster.environment, loop: cluster.loop, settings: settings)
        let password: String
        do { password = try await cluster.administratorPassword() } catch { throw .cluster(error) }
        let session = try await self.call(
            .post, "sessions", ["username": "admin", "password": .text(password), "label": "chaos"])
        self.token = session?["token"]?.text ?? ""
        try await self.call(.post, "teams", ["name": "chaos"])
        try await self.call(.put, "teams/chaos/members/admin", ["role": "manager"])
        for drive in Self.drives {
            try await self.call(.post, "teams/chaos/drives", ["name": .text(drive)])
        }
        let key = try await self.call(.post, "access-keys", .object([]))
        self.signer = SigV4Signer(
            accessKey: key?["id"]?.text ?? "", secret: key?["secret"]?.text ?? "",
            region: "holdfast", primitives: OpenSSLPrimitives())
    }

    /// Sends a request once.
    func send(_ request: FileRequest) async -> FileRequest.Result {
        let prefix =
            switch request.api {
            case .s3: "/"
            case .files: "/v1/content/"
            case .webDAV: "/dav/"
            }
        let (method, body): (HTTPSyntax.Method, [UInt8]) =
            switch request.action {
            case .get: (.get, [])
            case .put(let value, _): (.put, Self.content(of: value))
            case .delete: (.delete, [])
            }
        let response: Response
        do {
            response = try await self.exchange(
                method, prefix + request.path, body, at: request.edge, isSigned: request.api == .s3)
        } catch HTTPClientError.connection(.refused) {
            return .notSent
        } catch { return .unknown }
        if response.status.isSuccess {
            return .served(method == .get ? .read(Self.value(of: response.body)) : .done)
        }
        if response.status == .notFound, method != .put { return .served(.read(nil)) }
        if response.status == .internalError, method != .get { return .unknown }
        return response.status == .unavailable
            ? .refused : .unexpected(status: response.status.rawValue)
    }

    /// Returns whether an edge answers `/readyz` with 503.
    func isUnready(_ edge: NodeID) async -> Bool {
        do {
            return try await self.exchange(.get, "/readyz", [], at: edge).status
                == .unavailable
        } catch { return false }
    }

    /// Returns the content that stands for a value. A quarter are too large to be stored inline, so
    /// they need the stores.
    private static func content(of value: UInt64) -> [UInt8] {
        let size = value.isMultiple(of: 4) ? 16 << 10 : 256
        return Array("\(value)\n".utf8) + SeededContent(seed: value, sizeBytes: size).bytes
    }

    private static func value(of content: [UInt8]) -> UInt64 {
        let digits = content.prefix { $0 != UInt8(ascii: "\n") }
        guard let value = UInt64(String(decoding: digits, as: UTF8.self)),
            content == Self.content(of: value)
        else { return Self.corruptValue }
        return value
    }

    /// Calls the files API, and returns the response's document.
    @discardableResult
    private func call(
        _ method: HTTPSyntax.Method, _ path: String, _ document: JSONValue
    ) async throws(ChaosError) -> JSONValue? {
        let response: Response
        do {
            response = try await self.exchange(
                method, "/v1/" + path, document.bytes, type: "application/json", at: NodeID(1))
        } catch { throw .setup("\(method) /v1/\(path): \(error)") }
        guard response.status.isSuccess else {
            throw .setup("\(method) /v1/\(path): " + String(decoding: response.body, as: UTF8.self))
        }
        return JSONValue(response.body)
    }

    private func exchange(
        _ method: HTTPSyntax.Method, _ path: String, _ body: [UInt8],
        type: String = "application/octet-stream", at node: NodeID, isSigned: Bool = false
    ) async throws -> Response {
        let edge = self.cluster.edge(of: node)
        var headers = HeaderBlock()
        if !body.isEmpty { try headers.add("content-type", type) }
        if isSigned {
            var signable = SignableRequest(
                method: method.description, rawPath: Array(path.utf8),
                headers: [.init("host", edge.host)])
            self.signer?.sign(
                &signable, payload: .hash(SHA256.hash(body)), at: self.cluster.environment.wallClock
            )
            for header in signable.headers where header.name != "host" {
                try headers.add(header.name, bytes: header.value[...])
            }
        } else if !self.token.isEmpty {
            try headers.add("authorization", "Bearer \(self.token)")
        }
        let response = try await self.http.send(
            OutgoingRequest(method, target: path, host: edge.host, headers: headers),
            to: edge.endpoint, body: body.isEmpty ? .none : .bytes(body),
            deadline: self.cluster.loop.now + Self.timeout)
        let body = try await response.collect(limit: Self.maxResponseBytes)
        return (response.head.status, body)
    }
}
