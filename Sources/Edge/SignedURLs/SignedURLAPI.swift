// SignedURLs gives clients without an account access to objects in buckets: through Holdfast's own
// Ed25519 signed URLs at `/f/`, and through CloudFront signed URLs and cookies.
//
// Start with `SignedURLAPI` and `CloudFrontAPI`. `SignedURLScopes` supplies the revocation state.
// Signed URLs into drives have the same format, and are served by `FilesAPI`; share links are
// served by `WebUI`.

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
        head.path.starts(with: Self.pathPrefix) && !SignedURL.isDriveFile(head.path)
    }

    package static func classify(_ head: RequestHead) -> RequestClass {
        RequestClass(head, for: SignedURLAPI.self, .signedURL, key: ReuseKey(signedURL: head))
    }

    let environment: any Environment
    let access: ObjectAccess
    let authorizer: BucketAuthorizer
    let cluster: ClusterClient
    let authenticator: RequestAuthenticator
    let urls: SignedURLAuthenticator
    let scopes: SignedURLScopes
    let signers: SignerKeys
    let verifiedClaims = VerifiedClaims()

    package init(
        access: ObjectAccess, authenticator: RequestAuthenticator, urls: SignedURLAuthenticator
    ) {
        let (environment, cluster) = (access.environment, access.metadata.cluster)
        self.environment = environment
        self.access = access
        self.cluster = cluster
        self.authenticator = authenticator
        self.urls = urls
        self.scopes = SignedURLScopes(environment: environment, source: access.buckets)
        self.authorizer = BucketAuthorizer(access) { [scopes] in
            try await scopes.scope(of: $0, deadline: $1).permissions
        }
        self.signers = SignerKeys(environment: environment, cluster: cluster)
    }

    /// Creates, checks or revokes signed URLs for a POST, and otherwise serves one.
    ///
    /// - Throws: A refusal if the request is malformed or not authorized, or the operation's error.
    package func respond(to exchange: APIExchange) async throws {
        let rawPath = exchange.head.path.dropFirst(Self.pathPrefix.count)
        if exchange.head.method == .post {
            switch try SignedURLOperation(rawQuery: exchange.head.query) {
            case .create: try await self.createURL(rawPath, exchange)
            case .check: try await self.checkURL(rawPath, exchange)
            case .revokeURL: try await self.revokeURL(exchange)
            case .revokeSigned(let revoked):
                try await self.revokeSigned(rawPath, revoked, exchange)
            case .revokeAll: try await self.revokeAllURLs(rawPath, exchange)
            }
        } else {
            try await self.follow(rawPath, exchange)
        }
    }

    /// Sends an error response in S3's XML format.
    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        let refusal = Refusal(of: error)
        await exchange.refuse(refusal, contentType: "application/xml") {
            refusal.s3Document(resource: exchange.path, id: exchange.id)
        }
    }

    /// Verifies the request's signed URL and performs the request.
    private func follow(_ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange) async throws {
        let signedURL = try await self.authenticURL(exchange)
        try self.urls.check(signedURL, allows: rawPath, exchange)
        let (bucket, key) = try Self.target(rawPath)
        // Check revocation last, because it may need a metadata query. Only reads may be stale.
        if exchange.head.method == .put || exchange.head.method == .delete {
            try await self.scopes.revalidate(bucket, deadline: exchange.deadline)
        }
        if let refusal = try await self.revocation(
            of: signedURL, into: bucket, deadline: exchange.deadline)
        {
            throw self.urls.refused(refusal)
        }
        exchange.requireCredential(hasGracePeriod: true) { deadline in
            guard try await self.urls.hasKey(of: signedURL, deadline: deadline) else {
                return false
            }
            return try await self.revocation(of: signedURL, into: bucket, deadline: deadline) == nil
        }
        exchange.authorization.require(.afterWait) { deadline in
            try await self.urls.revalidateKeys(deadline: deadline)
            try await self.scopes.revalidate(bucket, deadline: deadline)
            return true
        }
        self.urls.allowed()
        let scope = try await self.scopes.scope(of: bucket, deadline: exchange.deadline)
        exchange.identify(
            visitorOf: scope.bucket.owner.text, link: String(signedURL.policy.id.rawValue))
        let method = exchange.head.method
        let request = try Self.request(exchange.head, for: key, under: signedURL.policy)
        let permission = try await self.authorizer.authorize(
            scope.owner, request, in: bucket, for: exchange)
        switch method {
        case .get, .head:
            self.allowReuse(
                of: exchange, by: permission, until: signedURL.policy.expirySeconds,
                network: signedURL.policy.network)
            let now = self.environment.wallClock
            var response = ObjectResponse()
            response.defaultMaxAge = Self.maxAge(until: signedURL.policy.expirySeconds, now)
            response.onlyVersion = signedURL.policy.version
            response.age = .bounded
            response.ranges = .several
            try await response.serve(
                HashedObject(key, in: bucket), of: self.access, to: exchange,
                inspect: permission.check)
        case .put: try await self.put(key, in: bucket, signedURL.policy, exchange)
        case .delete: try await self.delete(key, in: bucket, exchange)
        case .post, .options, .patch, .other:
            throw Refusal.methodNotAllowed(but: "GET, HEAD, PUT, DELETE, POST, OPTIONS")
        }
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
        guard request.impliedRead == nil || policy.methods.contains(.read) else {
            throw Refusal(.forbidden, "A condition on the ETag needs a URL that also allows GET")
        }
        return request
    }

    /// Returns the reason if the URL or all of its bucket's URLs were revoked, or the bucket's
    /// owner is disabled.
    func revocation(
        of signedURL: SignedURL, into bucket: BucketName, deadline: Instant
    ) async throws -> SignedURLRefusal? {
        let scope = try await self.scopes.scope(of: bucket, deadline: deadline)
        return signedURL.revocation(
            epochs: scope.epochs,
            isRevoked: scope.isSuspended || scope.revoked.contains(signedURL.policy.id.rawValue))
    }

    private static let maxReuseSeconds: Int64 = 7 * 86_400

    /// Lets caches serve an equal request without asking this API.
    func allowReuse(
        of exchange: APIExchange, by permission: Permission, until expirySeconds: Int64,
        network: IPNetwork?
    ) {
        guard !permission.permissions.hasConditions, let key = permission.request.key else {
            return
        }
        // The signer of a CloudFront URL can choose any number.
        let end = min(expirySeconds, self.environment.wallClock.seconds + Self.maxReuseSeconds)
        exchange.allowReuse(
            until: Timestamp(milliseconds: end * 1_000), network: network,
            tags: [.signingKeys] + LeaseTag.all(of: key, in: permission.bucket))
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
        guard signedURL.policy.user == nil else { throw self.urls.refused(.wrongPath) }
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
        _ key: ObjectKey, in bucket: BucketName, _ policy: SignedURLPolicy, _ exchange: APIExchange
    ) async throws {
        let head = exchange.head
        if head.framing == .none, !head.headers.contains("content-length") {
            throw Refusal(.missingLength)
        }
        let limitBytes = policy.bodyLimitBytes ?? .max
        if let length = head.contentLength, length > limitBytes {
            throw Refusal(.bodyTooLarge)
        }
        let body = ExchangeBody(exchange, limitBytes: limitBytes)
        let options = try PutOptions(head)
        let stored = try await ObjectAccess(self.access, authorization: exchange.authorization).put(
            key, in: bucket, body, options, on: exchange.loop, deadline: exchange.deadline)
        var headers = exchange.makeHeaders()
        headers.add(etag: stored.etag)
        if let hash = stored.sha256 { headers.addChecked("x-holdfast-sha256", Hex.encode(hash)) }
        await exchange.respond(.ok, headers)
    }

    private func delete(
        _ key: ObjectKey, in bucket: BucketName, _ exchange: APIExchange
    ) async throws {
        let precondition = try ObjectPrecondition(exchange.head.headers)
        try await ObjectAccess(self.access, authorization: exchange.authorization).delete(
            key, in: bucket, precondition: precondition, deadline: exchange.deadline)
        await exchange.respond(.noContent, exchange.makeHeaders())
    }
}
