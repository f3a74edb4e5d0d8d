// APITesting sends the HTTP requests of tests, simulated workloads and chaos scenarios. Start with
// `TestClient`.

import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing

/// A cluster of simulated nodes or of real processes.
package protocol TestCluster: Sendable {
    /// The environment of its clients, which run on the first loop.
    var clientEnvironment: any Environment { get }
}

/// A user who sends HTTP requests to a cluster. Unlike `FileClient`, it never retries or reuses a
/// connection, so a request takes effect at most once.
package struct TestClient<Cluster: TestCluster>: Sendable {
    package typealias HeaderList = [(name: String, value: String)]

    /// The password of every user that a test creates.
    package static var password: String { "correct horse" }
    private static var maxResponseBytes: Int { 64 << 20 }

    package let cluster: Cluster
    package let name: String
    /// The session's token. It is empty for an anonymous client.
    package var token: String
    /// Signs requests with an access key, instead of sending the token.
    package var signer: SigV4Signer?
    /// How long to wait for the head of a response.
    package var timeout: Duration = .seconds(15)
    /// The index of the node that gets the requests that name none.
    package var edge = 0
    /// The cache node that gets them instead.
    package var cache: SocketAddress?

    package init(of cluster: Cluster, name: String = "anonymous", token: String = "") {
        self.cluster = cluster
        self.name = name
        self.token = token
    }

    /// A client of the same edge without credentials.
    package var anonymous: Self {
        var client = self
        (client.token, client.signer, client.cache) = ("", nil, nil)
        return client
    }

    /// Returns a client that signs its requests.
    package func with(accessKey: String, secret: String) -> Self {
        var client = self
        client.signer = SigV4Signer(
            accessKey: accessKey, secret: secret, region: "holdfast-1",
            primitives: OpenSSLPrimitives())
        return client
    }

    /// Sends a request once, and returns the response, whatever its status.
    ///
    /// - Parameters:
    ///   - headers: `Host` and `Authorization` replace the defaults. An empty header is omitted,
    ///     unless the request is signed.
    ///   - source: Replaces `clientEnvironment`. The caller must be on its first loop.
    /// - Throws: If no complete response arrives. A write may have taken effect, or may still.
    package func exchange(
        _ method: String, _ target: String, headers: HeaderList = [], body: [UInt8] = [],
        with address: SocketAddress, from source: (any Environment)? = nil
    ) async throws -> APIResponse {
        let environment = source ?? self.cluster.clientEnvironment
        let host = headers.last { $0.name == "Host" }?.value ?? address.host
        var headers = headers.filter { $0.name != "Host" }
        if let signer = self.signer {
            var signed = SignableRequest(
                method: method, target: target,
                headers: ([("host", host)] + headers).map { .init($0.name, $0.value) })
            signer.sign(&signed, payload: .hash(SHA256.hash(body)), at: environment.wallClock)
            headers = signed.headers.dropFirst().map {
                ($0.name, $0.value.isEmpty ? " " : String(decoding: $0.value, as: UTF8.self))
            }
        } else if !self.token.isEmpty, !headers.contains(where: { $0.name == "Authorization" }) {
            headers.insert(("Authorization", "Bearer \(self.token)"), at: 0)
        }
        let request: OutgoingRequest
        do {
            var block = HeaderBlock()
            for (name, value) in headers where !value.isEmpty { try block.add(name, value) }
            request = try OutgoingRequest(
                Method(method), target: target, host: host, headers: block)
        } catch { brokenInvariant("a test's request is well-formed: \(method) \(target)") }
        let loop = environment.loops[0]
        let client = HTTPClient(environment, loop: loop)
        defer { client.closeUnused() }
        let response = try await client.send(
            request, to: HTTPEndpoint(address), body: body.isEmpty ? .none : .bytes(body),
            deadline: loop.now + self.timeout)
        return APIResponse(
            response.head, body: try await response.collect(limit: Self.maxResponseBytes))
    }
}

/// The complete response to one request.
package struct APIResponse: Sendable {
    package let status: Status
    package let headers: Headers
    package let body: [UInt8]

    package init(_ head: ResponseHead, body: [UInt8]) {
        self.status = head.status
        self.headers = head.headers
        self.body = body
    }

    package var statusCode: Int { Int(self.status.rawValue) }
    package var isSuccess: Bool { self.status.isSuccess }
    package var document: JSONValue? { JSONValue(self.body) }
    package var text: String { String(decoding: self.body, as: UTF8.self) }
}
