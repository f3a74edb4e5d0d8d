import Catalog
import ClusterClient
import HTTPSyntax
import IORuntime
import Primitives
import Signing

/// Signed URLs into drives, by which a user delegates one download or upload without sharing their
/// session token.
///
/// Such a URL acts as its user, whose permissions are checked when it is used. It is suspended and
/// revoked with its session, or without one, like the user's access keys.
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
    }

    private let urls: SignedURLAuthenticator
    private let users: UserAuthenticator

    package init(urls: SignedURLAuthenticator, users: UserAuthenticator) {
        self.urls = urls
        self.users = users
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
        // The owner of a bucket named `api` can get signed URLs with the paths of the textbook API.
        guard let holder = signedURL.policy.user, let name = UserName(holder.name) else {
            throw self.urls.refused(.wrongPath)
        }
        try self.urls.check(signedURL, allows: exchange.head.path.dropFirst(), exchange)
        let token = holder.session.flatMap { TokenHash(sha256: $0) }
        guard let current = try await self.current(signedURL, name, token, exchange.deadline) else {
            throw self.urls.refused(.revoked)
        }
        exchange.requireCredential { try await self.current(signedURL, name, token, $0) != nil }
        var subject = Subject(name)
        subject.teams = current.user.teams
        subject.origin = RequestOrigin(address: exchange.clientAddress, label: "signed URL")
        var expires = Timestamp(
            milliseconds: min(signedURL.policy.expirySeconds, .max / 1_000) * 1_000)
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
        guard let user, !user.isDisabled, signedURL.policy.epochs == Self.epochs(of: user) else {
            return nil
        }
        return Current(user: user, signedIn: nil)
    }

    private static func epochs(of user: User) -> URLEpochs {
        URLEpochs(bucket: Epoch(0), creator: Epoch(UInt64(user.keyEpoch)))
    }
}
