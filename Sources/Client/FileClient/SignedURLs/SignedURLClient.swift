import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing

/// Creates, checks and revokes signed URLs.
///
/// Requests throw `FileClientError.refused` if an edge rejects them, and `.retriesExhausted` if
/// every attempt fails.
package struct SignedURLClient: Sendable {
    let edges: EdgeClient
    let environment: any Environment
    /// The maximum number of concurrent requests.
    let jobs: Int

    /// Creates a signed URL.
    package func create(_ wanted: SignedURLOptions) async throws(FileClientError) -> IssuedURL {
        let isFolder = wanted.scope == .prefix
        var request = EdgeRequest(
            .post, prefix: "/f/",
            isFolder ? wanted.path.with(key: wanted.path.folderPrefix) : wanted.path,
            query: wanted.query)
        // A whole bucket needs a trailing slash, like any folder.
        if isFolder, wanted.path.isBucket { request.rawPath.append(.slash) }
        let response = try await self.edges.fetch(request)
        let document = JSONValue(response.body)
        guard let target = document?["path"]?.text, let expires = document?["expires"]?.text,
            target.utf8.first == .slash
        else { throw .malformedResponse(subject: wanted.path.description) }
        return IssuedURL(edge: response.edge, target: target, expires: expires)
    }

    /// Creates `count` signed URLs, to `path.key` followed by eight digits counting from 00000000.
    package func create(
        _ wanted: SignedURLOptions, count: Int
    ) async throws(FileClientError) -> [IssuedURL] {
        var urls: [IssuedURL] = []
        for numbers in Array(0..<count).batches(of: self.jobs) {
            let results = await numbers.concurrentResults { number throws(FileClientError) in
                var numbered = wanted
                numbered.path = wanted.path.with(key: wanted.path.key + String(number, width: 8))
                return try await self.create(numbered)
            }
            for result in results { urls.append(try result.get()) }
        }
        return urls
    }

    /// Revokes a signed URL, which every edge rejects within a second. Only the bucket's owner may
    /// do this.
    package func revoke(_ url: ParsedSignedURL) async throws(FileClientError) {
        _ = try await self.edges.fetch(Self.request(.post, url, [("revoke", "link")]))
    }

    /// Asks an edge whether a signed URL is valid for this machine.
    package func validity(of url: ParsedSignedURL) async throws(FileClientError)
        -> SignedURLValidity
    {
        var request = Self.request(.post, url, [("check", "link")])
        request.acceptedRefusals = [.forbidden]
        let response = try await self.edges.fetch(request)
        guard response.head.status == .forbidden else { return .valid }
        return .refused(EdgeRefusal(status: .forbidden, body: response.body).message)
    }

    /// Returns whether a signed URL's object exists. Also returns `true` if this machine may not
    /// use the signed URL.
    package func hasTarget(_ signedURL: IssuedURL) async throws(FileClientError) -> Bool {
        let url: ParsedSignedURL
        do { url = try ParsedSignedURL(signedURL.target) } catch {
            throw .malformedResponse(subject: signedURL.target)
        }
        var request = Self.request(.head, url, [])
        request.acceptedRefusals = [.notFound, .forbidden]
        return try await self.edges.fetch(request).head.status != .notFound
    }

    private static func request(
        _ method: HTTPSyntax.Method, _ url: ParsedSignedURL, _ query: [(String, String)]
    ) -> EdgeRequest {
        var request = EdgeRequest(method, RemotePath(bucket: url.target))
        request.rawPath = Array("/f/".utf8) + url.rawPath
        request.query = query + url.signedURL.parameters
        return request
    }

    /// Revokes all existing signed URLs into a bucket.
    package func revokeAll(into bucket: String) async throws(FileClientError) {
        _ = try await self.edges.fetch(
            EdgeRequest(
                .post, prefix: "/f/", RemotePath(bucket: bucket), query: [("revoke", "all")]))
    }

    /// Revokes a signed URL and all others with the same policy. Only the bucket's owner may do
    /// this.
    package func revoke(_ url: CloudFrontURL) async throws(FileClientError) {
        let number = url.parsed.revocationID(
            for: url.request(now: self.environment.wallClock), sha256: SHA256.hash)
        var request = EdgeRequest(.post, prefix: "/f/", RemotePath(bucket: ""))
        request.rawPath += PercentCoding.encode(url.target.utf8, keepingSlashes: true)
        request.subject = url.target
        request.query = [
            ("revoke", "signed"), ("number", String(number, radix: 16)),
            ("until", "\(url.policy.expirySeconds)"),
        ]
        _ = try await self.edges.fetch(request)
    }

    /// Opens a signed URL to check whether it is valid.
    package func validity(of url: CloudFrontURL) async throws(FileClientError) -> SignedURLValidity
    {
        let request: OutgoingRequest
        do { request = try url.firstByte() } catch { throw .unsendable(subject: url.target) }
        let reply: (status: Status, body: [UInt8])
        do {
            let response = try await self.edges.exchange(request, with: url.edge)
            reply = (
                response.head.status,
                try await response.collect(limit: TransferBounds.maxResponseBytes)
            )
        } catch {
            throw .retriesExhausted(
                subject: url.target, edge: url.edge,
                last: try EdgeFailure(error, at: url.edge, subject: url.target), reason: nil,
                attempts: 1)
        }
        let refusal = EdgeRefusal(status: reply.status, body: reply.body)
        switch reply.status {
        case .forbidden: return .refused(refusal.message)
        // The object is empty or missing, but the URL itself is valid.
        case .rangeNotSatisfiable, .notFound: return .valid
        case let status where status.isSuccess: return .valid
        default: throw .refused(refusal, subject: url.target)
        }
    }
}
