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
        /// The session that the URL is bound to, if any.
        var signedIn: SessionUser?
        /// See `DriveURLs.publicMaxAge`.
        package var publicMaxAge: Int64?
    }

    private static let linkURLSeconds: Int64 = 3_600
    /// A link's visitors get the same URL for this long, so that they share its lease.
    private static let linkWindowSeconds: Int64 = 300

    /// The longest time for which a share link may allow public caching.
    package let maxPublicCacheSeconds: Int64
    let urls: SignedURLAuthenticator
    let users: UserAuthenticator
    let drives: DriveAccess

    init(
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
        _ targets: [Target], _ options: Options, for signedIn: SessionUser, deadline: Instant
    ) async throws -> [String] {
        guard options.isBoundToSession || signedIn.session.mayManageAccount else {
            throw Refusal(
                .outsideScope, "An app password or scoped session can't create URLs that outlive it"
            )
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

    /// Returns whether the `LinkRules` apply to a URL. One for a part reveals nothing, and stores
    /// nothing until its user completes the upload.
    func isLink(_ methods: SignedURLMethods, until end: Timestamp, isBound: Bool) -> Bool {
        methods != .write && (!isBound || end - self.drives.clusterTime > LinkRules.maxTransferTime)
    }

    static func epochs(of user: User) -> URLEpochs {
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
}
