import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Signed URLs into drives, by which a user delegates one download or upload without sharing their
/// session token.
///
/// Such a URL acts as its user, whose permissions are checked when it is used. It is suspended and
/// revoked with its session, or without one, like the user's access keys. The URL to which a share
/// link redirects acts as that link instead, and ends with it.
package struct DriveURLs: Sendable {
    /// What the URLs of one batch have in common.
    @Memberwise package struct Options: Sendable {
        @Label("_") package let methods: SignedURLMethods
        package let expirySeconds: Int64
        /// The network that the client must be in, if any.
        package var network: IPNetwork?
        /// Only sessions without a scope may set this to `false`, since the URL then has none.
        package var isBoundToSession = true
    }

    /// What one URL allows.
    @Memberwise package struct Target: Sendable {
        /// The absolute path. It must need no percent-encoding.
        @Label("_") package let path: String
        /// The SHA-256 of the only body that may be uploaded, if restricted.
        package private(set) var bodySHA256: [UInt8]?
    }

    /// A valid URL, and the subject that its holder acts as.
    package struct Verified: Sendable {
        package let policy: SignedURLPolicy
        package let subject: Subject
        /// When the URL or its session expires.
        package let expires: Timestamp
        /// See `DriveURLs.publicMaxAge`.
        package var publicMaxAge: Int64?
    }

    private static let linkURLSeconds: Int64 = 3_600
    /// A link's visitors get the same URL for this long, so that they share its lease.
    private static let linkWindowSeconds: Int64 = 300

    /// The longest time for which a share link may allow public caching.
    package let maxPublicCacheSeconds: Int64
    private let urls: SignedURLAuthenticator
    private let users: UserAuthenticator
    private let drives: DriveAccess

    package init(
        _ urls: SignedURLAuthenticator, _ users: UserAuthenticator, _ drives: DriveAccess,
        maxPublicCache: Duration
    ) {
        (self.urls, self.users, self.drives) = (urls, users, drives)
        self.maxPublicCacheSeconds = maxPublicCache.components.seconds
    }

    /// Returns the path of a version's download URL.
    package static func path(of item: ItemNumber, _ version: VersionID, in drive: BucketName)
        -> String
    {
        "/f/\(drive):\(item)/\(version)"
    }

    /// Returns the path and query of a URL for each target.
    ///
    /// The same arguments yield the same URLs until the key is rotated, so caches recognize them.
    package func sign(
        _ targets: [Target], _ options: Options, for signedIn: SignedInUser, deadline: Instant
    ) async throws -> [String] {
        guard options.isBoundToSession || signedIn.session.mayManageAccount else {
            throw Refusal(
                .forbidden, "An app password or scoped session can't create URLs that outlive it")
        }
        let expires = Timestamp(milliseconds: options.expirySeconds * 1_000)
        if self.isLink(options.methods, until: expires, isBound: options.isBoundToSession),
            let error = try await self.drives.objects.linkRules(deadline: deadline)
                .violation(byURLFor: expires - self.drives.clusterTime)
        {
            throw error
        }
        let user = SignedURLUser(
            name: signedIn.user.name.text,
            session: options.isBoundToSession ? signedIn.session.token.sha256 : nil)
        let policies = targets.map { target in
            var policy = SignedURLPolicy(
                id: SignedURLID(0), keyID: URLKeyID(0), methods: options.methods,
                path: .exact(Array(target.path.utf8.dropFirst())), notBeforeSeconds: 0,
                expirySeconds: options.expirySeconds, epochs: Self.epochs(of: signedIn.user),
                network: options.network)
            policy.user = user
            policy.bodySHA256 = target.bodySHA256
            return policy
        }
        let queries = try await self.urls.sign(policies, deadline: deadline)
        return zip(targets, queries).map { "\($0.path)?\($1)" }
    }

    /// Authenticates a request by its URL. The request is stopped if the URL is revoked later.
    ///
    /// - Throws: 403 unless the URL is signed for a drive and allows this request.
    package func authenticate(_ exchange: APIExchange) async throws -> Verified {
        let signedURL = try await self.urls.authenticURL(exchange)
        // The owner of a bucket named `api` can get signed URLs with the presigned API's paths.
        guard let holder = signedURL.policy.user, let name = UserName(holder.name) else {
            throw self.urls.refused(.wrongPath)
        }
        try self.urls.check(signedURL, allows: exchange.head.path.dropFirst(), exchange)
        if let link = holder.link.flatMap({ TokenHash(sha256: $0) }) {
            return try await self.authenticate(exchange, signedURL, of: link)
        }
        let token = holder.session.flatMap { TokenHash(sha256: $0) }
        guard let current = try await self.current(signedURL, name, token, exchange.deadline) else {
            throw self.urls.refused(.revoked)
        }
        exchange.requireCredential { try await self.current(signedURL, name, token, $0) != nil }
        var expires = signedURL.policy.expires
        if self.isLink(signedURL.policy.methods, until: expires, isBound: token != nil) {
            try await exchange.requireLinkRules(forURLUntil: expires, self.drives.objects)
        }
        var subject = Subject(name)
        subject.teams = current.user.teams
        subject.origin = RequestOrigin(address: exchange.clientAddress, label: "signed URL")
        if let signedIn = current.signedIn {
            expires = min(expires, signedIn.session.expires)
            subject.scope = signedIn.session.fileScope
            self.users.requireTeams(of: signedIn, for: exchange)
            TenantContext.current.identify(as: .user(name.text))
        } else {
            exchange.identify(visitorOf: name.text, link: String(StableHash.of(exchange.head.path)))
        }
        self.urls.allowed()
        return Verified(policy: signedURL.policy, subject: subject, expires: expires)
    }

    /// Returns whether the `LinkRules` apply to a URL. One for a chunk reveals nothing, and stores
    /// nothing until its user completes the upload.
    private func isLink(_ methods: SignedURLMethods, until end: Timestamp, isBound: Bool) -> Bool {
        methods != .write && (!isBound || end - self.drives.clusterTime > LinkRules.maxTransferTime)
    }

    private struct Current {
        let user: User
        let signedIn: SignedInUser?
    }

    /// Returns the URL's user and session, or `nil` if the URL is suspended or revoked.
    private func current(
        _ signedURL: SignedURL, _ name: UserName, _ token: TokenHash?, _ deadline: Instant
    ) async throws -> Current? {
        guard try await self.urls.hasKey(of: signedURL, deadline: deadline) else { return nil }
        if let token {
            let signedIn = try await self.users.session(token, in: name.slot, deadline: deadline)
            guard let signedIn, signedIn.user.name == name else { return nil }
            return Current(user: signedIn.user, signedIn: signedIn)
        }
        let user = try await self.urls.cluster.query(UserQuery(name), deadline: deadline).found
        guard let user, user.isActive, signedURL.policy.epochs == Self.epochs(of: user) else {
            return nil
        }
        return Current(user: user, signedIn: nil)
    }

    private static func epochs(of user: User) -> URLEpochs {
        URLEpochs(bucket: Epoch(0), creator: Epoch(UInt64(user.keyEpoch)))
    }

    // MARK: Share links

    /// Returns the path and query of a URL that reads `path` through a public link for an hour.
    package func sign(_ path: String, for link: ShareLink, deadline: Instant) async throws -> String
    {
        let start =
            self.drives.clusterTime.seconds / Self.linkWindowSeconds * Self.linkWindowSeconds
        var policy = SignedURLPolicy(
            id: SignedURLID(0), keyID: URLKeyID(0), methods: .read,
            path: .exact(Array(path.utf8.dropFirst())), notBeforeSeconds: 0,
            expirySeconds: start + Self.linkURLSeconds,
            epochs: URLEpochs(bucket: Epoch(0), creator: Epoch(0)))
        policy.user = SignedURLUser(name: link.creator.text, link: link.token.sha256)
        return "\(path)?\(try await self.urls.sign([policy], deadline: deadline)[0])"
    }

    /// Returns for how many seconds any cache may keep a link's download, or `nil` if none may.
    package func publicMaxAge(of link: ShareLink, until expires: Timestamp?) -> Int64? {
        guard link.isPublic, let seconds = link.options.publicCacheSeconds else { return nil }
        let left = expires.map { ($0 - self.drives.clusterTime).components.seconds }
        return min(Int64(seconds), self.maxPublicCacheSeconds, left ?? .max)
    }

    private func authenticate(
        _ exchange: APIExchange, _ url: SignedURL, of token: TokenHash
    ) async throws -> Verified {
        let name = url.policy.path.bytes.dropFirst("f/".count).prefix { $0 != UInt8(ascii: ":") }
        let address = exchange.auditAddress(exchange.clientAddress)
        @Sendable func open(_ deadline: Instant) async throws -> DriveAccess.OpenedShareLink? {
            guard let slot = BucketName(String(repairing: name))?.slot,
                try await self.urls.hasKey(of: url, deadline: deadline)
            else { return nil }
            let opened = try await self.drives.link(
                token, in: slot, address: address, deadline: deadline)
            return opened?.link.isPublic == true ? opened : nil
        }
        guard let opened = try await open(exchange.deadline) else {
            throw self.urls.refused(.revoked)
        }
        exchange.requireCredential { try await open($0) != nil }
        exchange.identify(
            visitorOf: opened.link.creator.text, link: Hex.encode(token.sha256.prefix(6)))
        self.urls.allowed()
        let expires = min(url.policy.expires, opened.link.expires ?? url.policy.expires)
        return Verified(
            policy: url.policy, subject: opened.subject, expires: expires,
            publicMaxAge: self.publicMaxAge(of: opened.link, until: expires))
    }
}

extension SignedURLPolicy {
    fileprivate var expires: Timestamp {
        Timestamp(milliseconds: min(self.expirySeconds, .max / 1_000) * 1_000)
    }
}
