// SignedURLs gives clients without an account access to files and objects: through Holdfast's own
// Ed25519 signed URLs at `/f/`, and through CloudFront signed URLs and cookies.
//
// Start with `SignedURLAPI` and `CloudFrontAPI`. `DriveDownload` serves the URLs into drives, and
// `SignedURLScopes` supplies the revocation state of those into buckets. Share links are served by
// `WebUI`.

import Catalog
import ClusterClient
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Serves, creates and revokes signed URLs below `/f/`.
///
/// A signed URL authorizes its holder without an account. An edge verifies URLs with public keys
/// alone; only meta nodes can sign them.
package final class SignedURLAPI: EdgeAPI {
    package static let pathPrefix = Array("/f/".utf8)
    package static var bucketNameOffset: Int? { Self.pathPrefix.count }

    package static func handles(_ head: RequestHead) -> Bool {
        head.path.starts(with: Self.pathPrefix)
    }

    package static func classify(_ head: RequestHead) -> RequestClass {
        var kind = RequestClass(head, for: Self.self, .signedURL, key: ReuseKey(signedURL: head))
        if SignedURL.isDriveFile(head.path) { kind.bucketNameOffset = nil }
        return kind
    }

    let gateway: Gateway
    let authorizer: BucketAuthorizer
    let scopes: SignedURLScopes
    let signers: SignerKeys
    let verifiedSignatures = VerifiedSignatures()

    var environment: any Environment { self.gateway.environment }
    var cluster: ClusterView { self.gateway.cluster }
    var urls: SignedURLAuthenticator { self.gateway.urls }

    package init(_ gateway: Gateway, scopes: SignedURLScopes) {
        (self.gateway, self.scopes) = (gateway, scopes)
        self.authorizer = gateway.buckets.reading {
            try await scopes.scope(of: $0, deadline: $1).permissions
        }
        self.signers = SignerKeys(environment: gateway.environment, cluster: gateway.cluster)
    }

    /// Creates, checks or revokes signed URLs for a POST, and otherwise serves one.
    ///
    /// - Throws: A refusal if the request is malformed or not authorized, or the operation's error.
    package func respond(to exchange: APIExchange) async throws -> Download? {
        let rawPath = exchange.head.path.dropFirst(Self.pathPrefix.count)
        if SignedURL.isDriveFile(exchange.head.path) {
            return try await DriveDownload.find(rawPath, exchange, self.gateway)
        }
        guard exchange.head.method == .post else { return try await self.follow(rawPath, exchange) }
        switch try SignedURLOperation(rawQuery: exchange.head.query) {
        case .create: try await self.createURL(rawPath, exchange)
        case .check: try await self.checkURL(rawPath, exchange)
        case .revokeURL: try await self.revokeURL(exchange)
        case .revokeSigned(let revoked): try await self.revokeSigned(rawPath, revoked, exchange)
        case .revokeAll: try await self.revokeAllURLs(rawPath, exchange)
        }
        return nil
    }

    /// Sends an error response in the format of the files API for a drive, and else in S3's.
    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        let refusal = Refusal(of: error)
        if exchange.requestClass.bucketNameOffset == nil {
            if let request = CrossOriginRequest(exchange.head) {
                CrossOriginRule.anyOrigin.addMissingHeaders(for: request, to: exchange)
            }
            return await exchange.refuse(withProblem: refusal.naming(silentGroupsOf: self.cluster))
        }
        await exchange.refuse(refusal, contentType: "application/xml") {
            refusal.s3Document(resource: exchange.path, id: exchange.id)
        }
    }

    /// Verifies the request's signed URL and performs the request.
    private func follow(_ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange) async throws
        -> Download?
    {
        let signedURL = try await self.authenticURL(exchange)
        try self.urls.check(signedURL, allows: rawPath, exchange)
        let (bucket, key) = try Self.target(rawPath)
        // Check revocation last, because it may need a metadata query. Only reads may be stale.
        let isWrite = exchange.head.method == .put || exchange.head.method == .delete
        let authorized = try await self.gateway.authorize(
            url: BucketURL(api: self, url: signedURL, bucket: bucket), for: exchange,
            Lookups(isWrite ? .recent : .cached, by: exchange.deadline))
        let (scope, objects) = (authorized.holder, authorized.objects)
        let method = exchange.head.method
        let request = try Self.request(exchange.head, for: key, under: signedURL.policy)
        let permission = try await self.authorizer.authorize(
            scope.owner, request, in: bucket, for: exchange)
        switch method {
        case .get, .head:
            let maxAge = Self.maxAge(
                until: signedURL.policy.expirySeconds, self.environment.wallClock)
            var response = ObjectResponse(maxAge: maxAge, ranges: .several, age: .bounded)
            response.onlyVersion = signedURL.policy.version
            return try await Download.find(
                HashedObject(key, in: bucket), of: objects, as: response, under: permission,
                for: exchange)
        case .put: try await self.put(key, in: bucket, signedURL.policy, objects, exchange)
        case .delete: try await self.delete(key, in: bucket, objects, exchange)
        case .post, .options, .patch, .other:
            throw Refusal.methodNotAllowed(but: "GET, HEAD, PUT, DELETE, POST, OPTIONS")
        }
        return nil
    }

    /// Returns what the bucket's owner must be allowed.
    private static func request(
        _ head: RequestHead, for key: ObjectKey, under policy: SignedURLPolicy
    ) throws -> AccessRequest {
        guard head.method == .put || head.method == .delete else {
            return AccessRequest(.getObject, key)
        }
        var request = AccessRequest(head.method == .put ? .putObject : .deleteObject, key)
        request.precondition = try ObjectPrecondition(head.headers)
        // Whether `If-Match` succeeds tells about the object, which a write-only URL must not.
        guard request.impliedRead == nil || policy.methods.contains(.read) else {
            throw Refusal(.outsideScope, "A condition on the ETag needs a URL that also allows GET")
        }
        return request
    }

    /// Returns the epochs that bind a signed URL to one bucket and to its owner's password.
    ///
    /// A signed URL doesn't open a later bucket of the same name, which may have another owner, and
    /// is revoked together with the owner's access keys.
    ///
    /// - Parameter keyEpoch: The owner's `User.keyEpoch`, or 0 if the owner isn't a user.
    package static func epochs(of revocations: URLRevocationState, keyEpoch: UInt32) -> URLEpochs {
        URLEpochs(
            bucket: Epoch(revocations.epoch.position ^ revocations.epoch.history),
            creator: Epoch(UInt64(keyEpoch)))
    }

    /// Returns the request's signed URL. Throws 403 unless it is an authentic URL into a bucket.
    func authenticURL(_ exchange: APIExchange) async throws -> SignedURL {
        let signedURL = try await self.urls.authenticURL(exchange)
        // The path of a signed URL into a drive may begin with what is also a bucket's name.
        guard signedURL.policy.user == nil else { throw self.urls.refused(.signedURL(.wrongPath)) }
        return signedURL
    }

    /// The maximum time for which a client may cache a response, and so outlast a revocation,
    /// unless the object has its own `Cache-Control`.
    package static let maxAgeSeconds: Int64 = 60

    /// Returns for how many seconds a client may cache a response. That ends when the URL expires.
    package static func maxAge(until expirySeconds: Int64, _ now: Timestamp) -> Int64 {
        min(Self.maxAgeSeconds, max(0, expirySeconds - now.seconds))
    }

    static func bucket(of path: SignedURLPath) throws -> BucketName {
        let name = String(repairing: path.bytes.prefix { $0 != UInt8(ascii: "/") })
        guard let bucket = BucketName(name) else { throw Refusal(.invalidBucketName) }
        return bucket
    }

    /// Splits a percent-encoded path into a bucket and a key.
    ///
    /// - Throws: `Refusal` with `.invalidBucketName`, or `.malformedTarget` for a bad key or
    ///   encoding.
    package static func target(_ rawPath: ArraySlice<UInt8>) throws -> (BucketName, ObjectKey) {
        guard let bytes = PercentCoding.decode(rawPath) else {
            throw Refusal(.malformedTarget)
        }
        let slash = bytes.firstIndex(of: UInt8(ascii: "/")) ?? bytes.endIndex
        guard let name = String(checking: bytes[..<slash]),
            let bucket = BucketName(name)
        else { throw Refusal(.invalidBucketName) }
        guard let key = ObjectKey(utf8: Array(bytes[slash...].dropFirst())) else {
            throw Refusal(.malformedTarget)
        }
        return (bucket, key)
    }

    // MARK: Writing

    private func put(
        _ key: ObjectKey, in bucket: BucketName, _ policy: SignedURLPolicy, _ objects: ObjectAccess,
        _ exchange: APIExchange
    ) async throws {
        let head = exchange.head
        if head.framing == .none, !head.headers.contains("content-length") {
            throw Refusal(.missingLength)
        }
        let limitBytes = policy.bodyLimitBytes ?? .max
        if let length = head.contentLength, length > limitBytes {
            throw Refusal.tooLarge(limitBytes: limitBytes)
        }
        let body = ExchangeBody(exchange, limitBytes: limitBytes)
        let options = try PutOptions(head)
        let stored = try await objects.put(
            key, in: bucket, body, options, on: exchange.loop, deadline: exchange.deadline)
        var headers = exchange.makeHeaders()
        headers.add(etag: stored.etag)
        if let hash = stored.sha256 { headers.addChecked("x-holdfast-sha256", Hex.encode(hash)) }
        await exchange.respond(.ok, headers)
    }

    private func delete(
        _ key: ObjectKey, in bucket: BucketName, _ objects: ObjectAccess, _ exchange: APIExchange
    ) async throws {
        let precondition = try ObjectPrecondition(exchange.head.headers)
        try await objects.delete(
            key, in: bucket, precondition: precondition, deadline: exchange.deadline)
        await exchange.respond(.noContent, exchange.makeHeaders())
    }
}
