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

/// Serves signed links. A client that has a link may do what it says, and needs no account. An edge
/// checks links by public keys alone; to make a link it asks a meta node.
package final class SignedURLAPI: Sendable {
    /// The paths of this door begin so.
    package static let pathPrefix = Array("/f/".utf8)

    let environment: any Environment
    let access: ObjectAccess
    let authority: Authority
    let cluster: ClusterClient
    let authenticator: RequestAuthenticator
    let keys: LinkKeyRing
    let known = KnownLinks()
    let proven = ProvenLinks()
    let scopes: LinkScopes
    let youngKeys: YoungLinkKeys
    let signers: SignerKeys
    let provenClaims = ProvenClaims()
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
        self.youngKeys = YoungLinkKeys(environment: environment, source: cluster)
        self.signers = SignerKeys(environment: environment, source: cluster)
        self.metrics = LinkMetrics(registry)
    }

    package func respond(to exchange: APIExchange) async {
        do throws(Refusal) {
            let rawPath = exchange.head.path.dropFirst(Self.pathPrefix.count)
            if exchange.head.method == .post {
                switch try LinkCall(rawQuery: exchange.head.query) {
                case .make: try await self.makeLink(rawPath, exchange)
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

    /// Answers with a refusal, as this door writes it.
    package func refuse(_ refusal: Refusal, _ exchange: APIExchange) async {
        await exchange.refuse(refusal, contentType: "application/xml") {
            LinkErrorDocument.write(refusal, resource: exchange.path, id: exchange.id)
        }
    }

    /// Does what the request's link allows.
    private func follow(
        _ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange
    ) async throws(Refusal) {
        let known = try await self.knownLink(rawPath, exchange)
        let (link, bucket, key) = (known.link, known.object.name.bucket, known.object.name.key)
        try self.cluster.clock.mustBeFitForEdges()
        let now = self.environment.wallClock
        let refusal = link.refusal(
            of: exchange.head.method.description,
            from: IPAddress(exchange.request.remoteAddress.host), at: now)
        if let refusal { throw self.refused(refusal) }
        // Last, because it may have to ask metadata for the bucket.
        if let refusal = try await self.withdrawal(
            of: link, into: bucket, deadline: exchange.deadline)
        {
            throw self.refused(refusal)
        }
        exchange.requireCredential(hasGracePeriod: true) { deadline in
            guard try await self.key(known.link.policy.keyID, deadline: deadline) != nil else {
                return false
            }
            let bucket = known.object.name.bucket
            return try await self.withdrawal(of: known.link, into: bucket, deadline: deadline)
                == nil
        }
        self.metrics.allowed()
        switch exchange.head.method {
        case .get, .head:
            var response = ObjectResponse()
            response.overrides = [("cache-control", Self.freshness(of: link.policy, now))]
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

    /// Why a link is no longer valid: it, or all links into its bucket, was revoked, or the bucket's
    /// owner is disabled.
    func withdrawal(
        of link: Link, into bucket: BucketName, deadline: Instant
    ) async throws(Refusal) -> LinkRefusal? {
        let scope: LinkScope
        do throws(AccessError) {
            scope = try await self.scopes.scope(of: bucket, deadline: deadline)
        } catch { throw Refusal(of: error) }
        return link.withdrawal(
            epochs: scope.epochs,
            isRevoked: scope.isSuspended || scope.revoked.contains(link.policy.id.rawValue))
    }

    /// Binds a link to one bucket and to its owner's password. Links open no later bucket of the
    /// same name, which may have another owner, and are revoked with the owner's access keys.
    ///
    /// - Parameter keyEpoch: The owner's `User.keyEpoch`; 0 if the owner is no user.
    package static func epochs(of links: BucketLinks, keyEpoch: UInt32) -> LinkEpochs {
        LinkEpochs(bucket: Epoch(links.epoch.rawValue), creator: Epoch(UInt64(keyEpoch)))
    }

    func refused(_ refusal: LinkRefusal) -> Refusal {
        self.metrics.refused(refusal)
        return Refusal(of: refusal)
    }

    /// The link in the request's target, if a key of this cluster made it for this name.
    private func knownLink(
        _ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange
    ) async throws(Refusal) -> KnownLink {
        let keys = try await self.keys.keys(deadline: exchange.deadline)
        if let known = self.known.find(exchange.head.target, in: keys) { return known }
        let link = try await self.authenticLink(exchange)
        guard link.opens(rawPath: rawPath) else { throw self.refused(.wrongPath) }
        let (bucket, key) = try Self.target(rawPath)
        let known = KnownLink(link: link, object: HashedObject(key, in: bucket))
        // A key that the ring does not have yet could not confirm the link on the next request.
        if let key = keys[link.policy.keyID] {
            self.known.insert(known, provenBy: key, for: exchange.head.target)
        }
        return known
    }

    /// The link in the query, if a key of this cluster made it.
    func authenticLink(_ exchange: APIExchange) async throws(Refusal) -> Link {
        let read: Link?
        do throws(LinkRefusal) {
            read = try Link.read(rawQuery: Array(exchange.head.query ?? []))
        } catch { throw self.refused(error) }
        guard let link = read else { throw Refusal(.forbidden) }
        guard let key = try await self.key(link.policy.keyID, deadline: exchange.deadline) else {
            throw self.refused(.unknownKey(link.policy.keyID))
        }
        if self.proven.contains(link, by: key) { return link }
        guard link.isAuthentic({ key.isValid(signature: $0, of: $1) }) else {
            throw self.refused(.badSignature)
        }
        self.proven.insert(link, by: key)
        return link
    }

    /// The public key that verifies links of this key ID; `nil` if there is none.
    private func key(_ id: LinkKeyID, deadline: Instant) async throws(Refusal) -> Ed25519PublicKey?
    {
        if let key = try await self.keys.keys(deadline: deadline)[id] { return key }
        return await self.youngKeys.key(id, deadline: deadline)
    }

    /// How long a client may keep a copy: no longer than a revoked link may still work, and never
    /// past the link's end.
    package static let longestFreshnessSeconds: Int64 = 60
    private static let longestFreshness = "private, max-age=\(longestFreshnessSeconds)"

    package static func freshness(of policy: LinkPolicy, _ now: Timestamp) -> String {
        Self.freshness(until: policy.expirySeconds, now)
    }

    static func freshness(until expirySeconds: Int64, _ now: Timestamp) -> String {
        let rest = max(0, expirySeconds - now.seconds)
        return rest >= Self.longestFreshnessSeconds
            ? Self.longestFreshness : "private, max-age=\(rest)"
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
    /// 403 for every refused link. The message says why.
    package init(of refusal: LinkRefusal) {
        let reason =
            switch refusal {
            case .malformed: "This is no link"
            case .unknownKey(let id): "The link's key \(id) is not known"
            case .badSignature: "The link's signature does not hold"
            case .notYetValid: "The link is not valid yet"
            case .expired: "The link has expired"
            case .wrongMethod: "The link does not allow this method"
            case .wrongPath: "The link is for another name"
            case .wrongNetwork: "The link is not valid from here"
            case .staleEpoch, .revoked: "The link was withdrawn"
            case .unknownSigner(let id): "The key pair \(id) is not known"
            case .unsoundPolicy(let flaw): flaw.reason
            case .beyondGrant: "The link's key does not open this"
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

extension CloudFrontPolicyFlaw {
    fileprivate var reason: String {
        switch self {
        case .notAPolicy: "The policy is not one of CloudFront's"
        case .severalStatements: "The policy must have exactly one Statement"
        case .noResource: "The policy must name its Resource"
        case .unknownCondition(let name): "The policy has \(name), which is not known here"
        case .unreadableCondition(let name): "The policy's \(name) is missing or cannot be read"
        }
    }
}
