import Catalog
import ClusterClient
import Gateway
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// The state of a bucket that determines whether its links are still valid.
package final class LinkScope: Sendable {
    package let bucket: Bucket
    /// The link state as of the revocation list, which may be newer than `bucket`.
    package let links: BucketLinks
    /// The IDs of individually revoked links.
    package let revoked: Set<UInt64>
    /// The epochs that a valid link must have.
    package let epochs: LinkEpochs
    /// Whether all links are refused, because the owner is disabled or the bucket is a drive.
    package let isSuspended: Bool

    /// Creates a scope.
    ///
    /// - Parameter user: The bucket's owner, or `nil` if the owner isn't a user.
    init(_ bucket: Bucket, user: User?, links: BucketLinks, revoked: Set<UInt64>) {
        self.bucket = bucket
        self.links = links
        self.revoked = revoked
        self.epochs = SignedURLAPI.epochs(of: links, keyEpoch: user?.keyEpoch ?? 0)
        self.isSuspended = user?.isDisabled == true || bucket.isDrive
    }

    /// Returns all that a link to one of the bucket's objects depends on.
    func tags(of key: ObjectKey) -> [LeaseTag] {
        let owner = self.bucket.owner.text
        let user = UserName.reserved.contains(owner) ? nil : UserName(owner)
        return [.signingKeys, .object(self.bucket.name, key)] + (user.map { [.user($0)] } ?? [])
    }
}

/// A source of the metadata in a `LinkScope`.
package protocol LinkScopeSource: Sendable {
    /// Returns the bucket, bypassing caches.
    func currentBucket(_ name: BucketName, deadline: Instant) async throws -> Bucket
    /// Returns the current revocation list, or `nil` if the bucket doesn't exist.
    func revokedLinks(of bucket: BucketName, deadline: Instant) async throws -> RevokedLinks?
    /// Returns the user with this owner ID, or `nil` if the owner isn't a user.
    func user(_ owner: OwnerID, deadline: Instant) async throws -> User?
}

extension Buckets: LinkScopeSource {}

/// Caches link scopes for one second. If metadata is unavailable, a stale scope is used for up to 5
/// s; then all links fail, since they may have been revoked.
///
/// A bucket's row has the revision of its revocation list, so the list is fetched only when it
/// changes.
package final class LinkScopes: Sendable {
    package static let maxStaleAge: Duration = .seconds(5)
    /// The maximum time for which a revoked link keeps working while metadata is available.
    private static let lifetime: Duration = .seconds(1)
    /// The maximum number of cached scopes.
    private static let maxBuckets = 10_000
    /// The maximum number of cached revocation lists, of up to 64 KiB each.
    private static let maxLists = 256
    /// Only frees memory, since a list never changes within a revision.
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
    private let lists = TTLCache<ListName, List>(
        lifetime: LinkScopes.listLifetime, maxEntries: LinkScopes.maxLists, maxNegativeEntries: 0)
    private let scopes = TTLCache<BucketName, LinkScope>(
        lifetime: LinkScopes.lifetime, maxStaleAge: LinkScopes.maxStaleAge,
        maxEntries: LinkScopes.maxBuckets, maxNegativeEntries: 0)

    package init(environment: any Environment, source: any LinkScopeSource) {
        self.environment = environment
        self.source = source
    }

    package func scope(of name: BucketName, deadline: Instant) async throws -> LinkScope {
        let scope = try await self.scopes.valueOrStale(
            name, in: self.environment, deadline: deadline, isUnavailable: Self.isUnavailable
        ) { deadline in
            try await self.fetch(name, deadline: deadline)
        }
        guard let scope else { throw AccessError.noSuchBucket(name) }
        return scope
    }

    /// Replaces a stale scope, or throws.
    func revalidate(_ name: BucketName, deadline: Instant) async throws {
        try await self.scopes.revalidate(name, in: self.environment, deadline: deadline) {
            try await self.fetch(name, deadline: deadline)
        }
    }

    private static func isUnavailable(_ error: any Error) -> Bool {
        if case ClusterError.unavailable = error { true } else { false }
    }

    /// Invalidates a scope after this edge has changed it.
    func forget(_ name: BucketName) { self.scopes.forget(name) }

    /// Fetches a scope. Returns `nil` if the bucket was deleted in the meantime.
    private func fetch(_ name: BucketName, deadline: Instant) async throws -> LinkScope? {
        let bucket = try await self.source.currentBucket(name, deadline: deadline)
        let user = try await self.source.user(bucket.owner, deadline: deadline)
        guard bucket.links.revokedCount > 0 else {
            return LinkScope(bucket, user: user, links: bucket.links, revoked: [])
        }
        let key = ListName(bucket: name, revision: bucket.links.revision)
        let list = try await self.lists.value(key, in: self.environment, deadline: deadline) {
            let found = try await self.source.revokedLinks(of: name, deadline: deadline)
            return found.map { List(links: $0.links, revoked: Set($0.revoked.map(\.number))) }
        }
        return list.map { LinkScope(bucket, user: user, links: $0.links, revoked: $0.revoked) }
    }
}
