import Catalog
import ClusterClient
import Gateway
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// The state of a bucket that determines whether its URLs are still valid.
package final class SignedURLScope: Sendable {
    package let bucket: Bucket
    let permissions: BucketPermissions
    /// The bucket's owner, with whose rights its URLs act.
    let owner: Principal
    /// The IDs of individually revoked URLs.
    package let revoked: Set<UInt64>
    /// The epochs that a valid signed URL must have.
    package let epochs: URLEpochs
    private let inactivity: CredentialEnd?

    /// - Parameters:
    ///   - user: The bucket's owner, or `nil` if the owner isn't a user.
    ///   - revocations: The state as of the revocation list, which may be newer than `bucket`.
    init(
        _ bucket: Bucket, user: User?, revocations: URLRevocationState, revoked: Set<UInt64>,
        after earlier: SignedURLScope?
    ) {
        self.bucket = bucket
        self.owner = Principal(bucket.owner, teams: user?.teams ?? [])
        self.permissions = BucketPermissions(bucket, after: earlier?.permissions)
        self.revoked = revoked
        self.epochs = SignedURLAPI.epochs(of: revocations, keyEpoch: user?.keyEpoch ?? 0)
        self.inactivity = user?.inactivity
    }

    /// Throws a `Denial` if no signed URL works, because the owner isn't active or the bucket is a
    /// drive.
    package func checkOwner() throws {
        if let inactivity { throw Denial.ended(.signedURL, of: self.bucket.owner.text, inactivity) }
        if self.bucket.isDrive { throw Denial.unsupported }
    }
}

/// A source of the metadata in a `SignedURLScope`.
///
/// Methods throw the same errors as those of `Buckets`.
package protocol SignedURLScopeSource: Sendable {
    /// Returns the bucket, bypassing caches.
    func currentBucket(_ name: BucketName, deadline: Instant) async throws -> Bucket
    /// Returns the current revocation list, or `nil` if the bucket doesn't exist.
    func revokedURLs(of bucket: BucketName, deadline: Instant) async throws -> RevokedURLs?
    /// Returns the user with this owner ID, or `nil` if the owner isn't a user.
    func user(_ owner: OwnerID, deadline: Instant) async throws -> User?
}

extension Buckets: SignedURLScopeSource {}

/// Caches signed URL scopes for one second. If metadata is unavailable, a stale scope is used for
/// up to 5 s; then all signed URLs fail, since they may have been revoked.
///
/// A bucket's row has the revision of its revocation list, so the list is fetched only when it
/// changes.
package final class SignedURLScopes: Sendable {
    package static let maxStaleAge: Duration = .seconds(5)
    /// The maximum time for which a revoked URL keeps working while metadata is available.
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
        let owner: OwnerID
        let revocations: URLRevocationState
        let revoked: Set<UInt64>
    }

    private let environment: any Environment
    private let source: any SignedURLScopeSource
    private let lists = TTLCache<ListName, List>(
        lifetime: SignedURLScopes.listLifetime, maxEntries: SignedURLScopes.maxLists,
        maxBytes: 8 << 20, sizeBytes: { 16 * $0.revoked.count }, owner: { $0.owner.text })
    private let scopes = TTLCache<BucketName, SignedURLScope>(
        lifetime: SignedURLScopes.lifetime, maxStaleAge: SignedURLScopes.maxStaleAge,
        maxEntries: SignedURLScopes.maxBuckets,
        sizeBytes: { $0.bucket.memoryBytes + 16 * $0.revoked.count },
        owner: { $0.bucket.owner.text })

    package init(environment: any Environment, source: any SignedURLScopeSource) {
        self.environment = environment
        self.source = source
    }

    /// Returns a bucket's scope, which may be stale while metadata is unavailable.
    ///
    /// - Throws: `AccessError.noSuchBucket`, or the lookup's error if no cached scope can be used.
    package func scope(of name: BucketName, deadline: Instant) async throws -> SignedURLScope {
        let scope = try await self.scopes.valueOrStale(
            name, in: self.environment, deadline: deadline, isUnavailable: Self.isUnavailable
        ) { deadline in
            try await self.fetch(name, deadline: deadline)
        }
        guard let scope else { throw AccessError.noSuchBucket(name) }
        return scope
    }

    func scope(of name: BucketName, _ lookups: Lookups) async throws -> SignedURLScope {
        let deadline = lookups.deadline
        if lookups.freshness != .cached {
            try await self.scopes.revalidate(name, in: self.environment, deadline: deadline) {
                try await self.fetch(name, deadline: deadline)
            }
        }
        return try await self.scope(of: name, deadline: deadline)
    }

    private static func isUnavailable(_ error: any Error) -> Bool {
        if case ClusterError.unavailable = error { true } else { false }
    }

    /// Invalidates a scope after this edge has changed it.
    func forget(_ name: BucketName) { self.scopes.forget(name) }

    /// Fetches a scope. Returns `nil` if the bucket was deleted in the meantime.
    private func fetch(_ name: BucketName, deadline: Instant) async throws -> SignedURLScope? {
        let bucket = try await self.source.currentBucket(name, deadline: deadline)
        let user = try await self.source.user(bucket.owner, deadline: deadline)
        guard bucket.revocations.revokedCount > 0 else {
            return SignedURLScope(
                bucket, user: user, revocations: bucket.revocations, revoked: [],
                after: self.scopes.lastValue(name))
        }
        let key = ListName(bucket: name, revision: bucket.revocations.revision)
        let list = try await self.lists.value(key, in: self.environment, deadline: deadline) {
            // A change to the list changes its revision, in the bucket's row. The request has
            // already read that row, so this lookup adds nothing to its basis.
            let found = try await Basis.using(only: [], from: nil) {
                try await self.source.revokedURLs(of: name, deadline: deadline)
            }
            return found.map {
                List(
                    owner: bucket.owner, revocations: $0.revocations,
                    revoked: Set($0.revoked.map(\.number)))
            }
        }
        return list.map {
            SignedURLScope(
                bucket, user: user, revocations: $0.revocations, revoked: $0.revoked,
                after: self.scopes.lastValue(name))
        }
    }
}
