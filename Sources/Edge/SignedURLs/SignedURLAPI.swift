// SignedURLs gives clients without an account access to objects in buckets: through Holdfast's own
// Ed25519 signed URLs (links) at `/f/`, and through CloudFront signed URLs and cookies.
//
// Start with `SignedURLAPI` and `CloudFrontAPI`. `LinkCache` avoids verifying a signature twice,
// and `LinkScopes` supplies the revocation state. Share links for drives are served by `WebUI`.

import Catalog
import ClusterClient
import Cryptography
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Telemetry

/// Serves, creates and revokes signed URLs below `/f/`.
///
/// A link authorizes its holder without an account. An edge verifies links with public keys alone;
/// only meta nodes can sign them.
package final class SignedURLAPI: EdgeAPI {
    package static let pathPrefix = Array("/f/".utf8)
    package static var bucketNameOffset: Int? { Self.pathPrefix.count }

    package static func handles(_ head: RequestHead) -> Bool {
        head.path.starts(with: Self.pathPrefix)
    }

    let environment: any Environment
    let access: ObjectAccess
    let authority: Authority
    let cluster: ClusterClient
    let authenticator: RequestAuthenticator
    let keys: LinkKeyRing
    let known = LinkCache()
    let verified = VerifiedLinks()
    let scopes: LinkScopes
    let recentKeys: RecentLinkKeys
    let signers: SignerKeys
    let verifiedClaims = VerifiedClaims()
    let metrics: LinkMetrics

    package init(
        environment: any Environment, access: ObjectAccess, cluster: ClusterClient,
        authenticator: RequestAuthenticator, registry: MetricsRegistry
    ) {
        self.environment = environment
        self.access = access
        self.authority = Authority(access)
        self.cluster = cluster
        self.authenticator = authenticator
        self.keys = LinkKeyRing(environment: environment, source: cluster)
        self.scopes = LinkScopes(environment: environment, source: access.buckets)
        self.recentKeys = RecentLinkKeys(environment: environment, source: cluster)
        self.signers = SignerKeys(environment: environment, source: cluster)
        self.metrics = LinkMetrics(registry)
    }

    package func respond(to exchange: APIExchange) async {
        do throws(Refusal) {
            let rawPath = exchange.head.path.dropFirst(Self.pathPrefix.count)
            if exchange.head.method == .post {
                switch try LinkOperation(rawQuery: exchange.head.query) {
                case .create: try await self.createLink(rawPath, exchange)
                case .check: try await self.checkLink(rawPath, exchange)
                case .revokeLink: try await self.revokeLink(exchange)
                case .revokeSigned(let revoked):
                    try await self.revokeSigned(rawPath, revoked, exchange)
                case .revokeAll: try await self.revokeAllLinks(rawPath, exchange)
                }
            } else {
                try await self.follow(rawPath, exchange)
            }
        } catch {
            await self.refuse(error, exchange)
        }
    }

    /// Sends an error response in S3's XML format.
    package func refuse(_ refusal: Refusal, _ exchange: APIExchange) async {
        await exchange.refuse(refusal, contentType: "application/xml") {
            LinkErrorDocument.write(refusal, resource: exchange.path, id: exchange.id)
        }
    }

    /// Verifies the request's link and performs the request.
    private func follow(
        _ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange
    ) async throws(Refusal) {
        let known = try await self.cachedLink(rawPath, exchange)
        let (link, bucket, key) = (known.link, known.object.name.bucket, known.object.name.key)
        try self.cluster.clock.requireSynchronized()
        let now = self.environment.wallClock
        let refusal = link.refusal(
            of: exchange.head.method.description,
            from: IPAddress(exchange.clientAddress), at: now)
        if let refusal { throw self.refused(refusal) }
        // Check revocation last, because it may need a metadata query. Only reads may be stale.
        if exchange.head.method == .put || exchange.head.method == .delete {
            do throws(AccessError) {
                try await self.scopes.revalidate(bucket, deadline: exchange.deadline)
            } catch { throw Refusal(of: error) }
        }
        if let refusal = try await self.revocation(
            of: link, into: bucket, deadline: exchange.deadline)
        {
            throw self.refused(refusal)
        }
        exchange.requireCredential(hasGracePeriod: true) { deadline in
            guard try await self.key(known.link.policy.keyID, deadline: deadline) != nil else {
                return false
            }
            let bucket = known.object.name.bucket
            return try await self.revocation(of: known.link, into: bucket, deadline: deadline)
                == nil
        }
        exchange.lease.require(.afterWait) { deadline in
            try await self.keys.revalidate(deadline: deadline)
            try await self.scopes.revalidate(bucket, deadline: deadline)
            return true
        }
        self.metrics.allowed()
        switch exchange.head.method {
        case .get, .head:
            var response = ObjectResponse()
            response.overrides = [("cache-control", Self.cacheControl(of: link.policy, now))]
            response.onlyVersion = link.policy.version
            response.age = .bounded
            response.ranges = .several
            try await response.serve(known.object, of: self.access, to: exchange)
        case .put: try await self.put(key, in: bucket, link.policy, exchange)
        case .delete: try await self.delete(key, in: bucket, exchange)
        case .post, .options, .patch, .other:
            throw .methodNotAllowed(but: "GET, HEAD, PUT, DELETE, POST, OPTIONS")
        }
    }

    /// Returns the reason if the link or all of its bucket's links were revoked, or the bucket's
    /// owner is disabled.
    func revocation(
        of link: Link, into bucket: BucketName, deadline: Instant
    ) async throws(Refusal) -> LinkRefusal? {
        let scope: LinkScope
        do throws(AccessError) {
            scope = try await self.scopes.scope(of: bucket, deadline: deadline)
        } catch { throw Refusal(of: error) }
        return link.revocation(
            epochs: scope.epochs,
            isRevoked: scope.isSuspended || scope.revoked.contains(link.policy.id.rawValue))
    }

    /// Returns the epochs that bind a link to one bucket and to its owner's password.
    ///
    /// A link doesn't open a later bucket of the same name, which may have another owner, and is
    /// revoked together with the owner's access keys.
    ///
    /// - Parameter keyEpoch: The owner's `User.keyEpoch`, or 0 if the owner isn't a user.
    package static func epochs(of links: BucketLinks, keyEpoch: UInt32) -> LinkEpochs {
        LinkEpochs(bucket: Epoch(links.epoch.rawValue), creator: Epoch(UInt64(keyEpoch)))
    }

    func refused(_ refusal: LinkRefusal) -> Refusal {
        self.metrics.refused(refusal)
        return Refusal(of: refusal)
    }

    /// Returns the request's link, from the cache if possible. Throws unless it is authentic and
    /// covers this path.
    private func cachedLink(
        _ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange
    ) async throws(Refusal) -> CachedLink {
        let keys = try await self.keys.keys(deadline: exchange.deadline)
        if let known = self.known.find(exchange.head.target, in: keys) { return known }
        let link = try await self.authenticLink(exchange)
        guard link.covers(rawPath: rawPath) else { throw self.refused(.wrongPath) }
        let (bucket, key) = try Self.target(rawPath)
        let known = CachedLink(link: link, object: HashedObject(key, in: bucket))
        // The cache needs the key to be in the ring, to confirm the entry on the next request.
        if let key = keys[link.policy.keyID] {
            self.known.insert(known, verifiedBy: key, for: exchange.head.target)
        }
        return known
    }

    /// Returns the link in the query. Throws 403 unless one of the cluster's keys signed it.
    func authenticLink(_ exchange: APIExchange) async throws(Refusal) -> Link {
        let read: Link?
        do throws(LinkRefusal) {
            read = try Link.read(rawQuery: Array(exchange.head.query ?? []))
        } catch { throw self.refused(error) }
        guard let link = read else { throw Refusal(.forbidden) }
        guard let key = try await self.key(link.policy.keyID, deadline: exchange.deadline) else {
            throw self.refused(.unknownKey(link.policy.keyID))
        }
        if self.verified.contains(link, by: key) { return link }
        guard link.isAuthentic({ key.isValid(signature: $0, of: $1) }) else {
            throw self.refused(.badSignature)
        }
        self.verified.insert(link, by: key)
        return link
    }

    /// Returns the public key with this ID, or `nil` if there is none.
    private func key(_ id: LinkKeyID, deadline: Instant) async throws(Refusal) -> Ed25519PublicKey?
    {
        if let key = try await self.keys.keys(deadline: deadline)[id] { return key }
        return await self.recentKeys.key(id, deadline: deadline)
    }

    /// The maximum time for which a client may cache a response, and so outlast a revocation.
    /// Caching never extends past the link's expiry.
    package static let maxAgeSeconds: Int64 = 60
    private static let longestCacheControl = "private, max-age=\(maxAgeSeconds)"

    package static func cacheControl(of policy: LinkPolicy, _ now: Timestamp) -> String {
        Self.cacheControl(until: policy.expirySeconds, now)
    }

    static func cacheControl(until expirySeconds: Int64, _ now: Timestamp) -> String {
        let rest = max(0, expirySeconds - now.seconds)
        return rest >= Self.maxAgeSeconds
            ? Self.longestCacheControl : "private, max-age=\(rest)"
    }

    package static func target(
        _ rawPath: ArraySlice<UInt8>
    ) throws(Refusal) -> (BucketName, ObjectKey) {
        guard let bytes = PercentCoding.decode(rawPath) else {
            throw Refusal(.malformedTarget)
        }
        let slash = bytes.firstIndex(of: UInt8(ascii: "/")) ?? bytes.endIndex
        guard let name = String(validating: bytes[..<slash], as: UTF8.self),
            let bucket = BucketName(name)
        else { throw Refusal(.invalidBucketName) }
        guard let key = ObjectKey(utf8: Array(bytes[slash...].dropFirst())) else {
            throw Refusal(.malformedTarget)
        }
        return (bucket, key)
    }

    // MARK: Writing

    private func put(
        _ key: ObjectKey, in bucket: BucketName, _ policy: LinkPolicy, _ exchange: APIExchange
    ) async throws(Refusal) {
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
        let stored: StoredObject
        do throws(AccessError) {
            stored = try await ObjectAccess(self.access, lease: exchange.lease).put(
                key, in: bucket, body, options, on: exchange.loop, deadline: exchange.deadline)
        } catch { throw body.refusal ?? Refusal(of: error) }
        var headers = exchange.makeHeaders()
        headers.add(etag: stored.etag)
        headers.addChecked("x-holdfast-sha256", Hex.encode(stored.sha256))
        await exchange.respond(.ok, headers)
    }

    private func delete(
        _ key: ObjectKey, in bucket: BucketName, _ exchange: APIExchange
    ) async throws(Refusal) {
        let precondition = try ObjectPrecondition(exchange.head.headers)
        do throws(AccessError) {
            try await ObjectAccess(self.access, lease: exchange.lease).delete(
                key, in: bucket, precondition: precondition, deadline: exchange.deadline)
        } catch { throw Refusal(of: error) }
        await exchange.respond(.noContent, exchange.makeHeaders())
    }
}

extension Refusal {
    /// Creates the 403 error for a refused link, with the reason as its message.
    package init(of refusal: LinkRefusal) {
        let reason =
            switch refusal {
            case .malformed: "The link is malformed"
            case .unknownKey(let id): "The link's signing key \(id) is unknown"
            case .badSignature: "The link's signature is invalid"
            case .notYetValid: "The link is not valid yet"
            case .expired: "The link has expired"
            case .wrongMethod: "The link does not allow this method"
            case .wrongPath: "The link is for a different object"
            case .wrongNetwork: "The link is not valid from this IP address"
            case .staleEpoch, .revoked: "The link was revoked"
            case .unknownSigner(let id): "The key pair \(id) is unknown"
            case .invalidPolicy(let flaw): flaw.reason
            case .outsideGrant: "The link's signing key has no access to this object"
            }
        self.init(.forbidden, reason)
        if case .expired(let seconds) = refusal {
            self.details = [
                Detail(
                    "Expires", ISOTime.textInSeconds(Timestamp(milliseconds: seconds * 1_000)))
            ]
        }
    }
}

extension CloudFrontPolicyError {
    fileprivate var reason: String {
        switch self {
        case .notAPolicy: "The policy is not a valid CloudFront policy"
        case .wrongStatementCount: "The policy must have exactly one Statement"
        case .noResource: "The policy must name its Resource"
        case .unknownCondition(let name): "The policy's \(name) is not supported"
        case .invalidCondition(let name): "The policy's \(name) is missing or invalid"
        }
    }
}
