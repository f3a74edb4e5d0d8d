import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// What decides whether links into a bucket are still valid.
package final class LinkScope: Sendable {
    package let bucket: Bucket
    /// As of the time of the list, which may be later than that of the bucket.
    package let links: BucketLinks
    /// The numbers of the links that were revoked one by one.
    package let revoked: Set<UInt64>
    /// The epochs that valid links into the bucket have.
    package let epochs: LinkEpochs
    /// Whether no link works, because the owner is disabled or the bucket is a drive.
    package let isSuspended: Bool

    /// - Parameter user: The bucket's owner, or `nil` if the owner is no user.
    init(_ bucket: Bucket, user: User?, links: BucketLinks, revoked: Set<UInt64>) {
        self.bucket = bucket
        self.links = links
        self.revoked = revoked
        self.epochs = SignedURLAPI.epochs(of: links, keyEpoch: user?.keyEpoch ?? 0)
        self.isSuspended = user?.isDisabled == true || bucket.isDrive
    }
}

/// Returns what scopes are made of.
package protocol LinkScopeSource: Sendable {
    /// The bucket as it is now.
    func currentBucket(_ name: BucketName, deadline: Instant) async throws(AccessError) -> Bucket
    /// The current list; nil if there is no such bucket.
    func revokedLinks(
        of bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> RevokedLinks?
    /// The user who is this owner, or `nil` if the owner is no user.
    func user(_ owner: OwnerID, deadline: Instant) async throws(AccessError) -> User?
}

extension Buckets: LinkScopeSource {}

/// The scopes of links, at most a second old. If metadata does not answer, its last answer is used
/// for up to 5 s; then no link works, since it may have been revoked.
///
/// The bucket's row has the revision of its list of revoked links, so the list is fetched only when
/// it has changed.
package final class LinkScopes: Sendable {
    package static let lastAnswerLifetime: Duration = .seconds(5)
    /// How long a revoked link may still work.
    private static let lifetime: Duration = .seconds(1)
    /// Buckets remembered together; beyond this number, all are forgotten.
    private static let maxBuckets = 10_000
    /// Lists remembered together, 64 KiB each at most.
    private static let maxLists = 256
    /// How long a list may take up memory. It never changes under its revision.
    private static let listLifetime: Duration = .seconds(600)

    private struct ListName: Hashable {
        let bucket: BucketName
        let revision: VersionID
    }

    private struct List {
        let links: BucketLinks
        let revoked: Set<UInt64>
    }

    private let environment: any Environment
    private let source: any LinkScopeSource
    private let lists = TTLCache<ListName, List, AccessError>(
        lifetime: LinkScopes.listLifetime, maxFacts: LinkScopes.maxLists, maxAbsences: 0)
    private let scopes = TTLCache<BucketName, LinkScope, AccessError>(
        lifetime: LinkScopes.lifetime, lastAnswerLifetime: LinkScopes.lastAnswerLifetime,
        maxFacts: LinkScopes.maxBuckets, maxAbsences: 0)

    package init(environment: any Environment, source: any LinkScopeSource) {
        self.environment = environment
        self.source = source
    }

    package func scope(
        of name: BucketName, deadline: Instant
    ) async throws(AccessError) -> LinkScope {
        let timeout = min(deadline, self.environment.now + MetadataSilence.timeout)
        let scope = try await self.scopes.factOrLast(
            name, in: self.environment, deadline: timeout, isSilence: Self.isSilence
        ) { (deadline) async throws(AccessError) -> LinkScope? in
            try await self.fetch(name, deadline: deadline)
        }
        guard let scope else { throw .noSuchBucket(name) }
        return scope
    }

    private static func isSilence(_ error: AccessError) -> Bool {
        if case .unavailable = error { true } else { false }
    }

    /// Drops the last answer after a change that this edge made.
    func forget(_ name: BucketName) { self.scopes.forget(name) }

    /// Nil if the bucket went while its list was fetched.
    private func fetch(
        _ name: BucketName, deadline: Instant
    ) async throws(AccessError) -> LinkScope? {
        let bucket = try await self.source.currentBucket(name, deadline: deadline)
        let user = try await self.source.user(bucket.owner, deadline: deadline)
        guard bucket.links.revokedCount > 0 else {
            return LinkScope(bucket, user: user, links: bucket.links, revoked: [])
        }
        let key = ListName(bucket: name, revision: bucket.links.revision)
        let list = try await self.lists.fact(key, in: self.environment, deadline: deadline) {
            () async throws(AccessError) -> List? in
            let found = try await self.source.revokedLinks(of: name, deadline: deadline)
            return found.map { List(links: $0.links, revoked: Set($0.revoked.map(\.number))) }
        }
        return list.map { LinkScope(bucket, user: user, links: $0.links, revoked: $0.revoked) }
    }
}
