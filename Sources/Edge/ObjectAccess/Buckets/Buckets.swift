import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import Wire

extension Bucket {
    /// The approximate memory footprint, including the parsed policy.
    package var memoryBytes: Int {
        4 * self.encoded.count + 16 * (self.settings.policy?.utf8.count ?? 0)
    }
}

/// A bucket and its unwrapped key, which an edge keeps only in memory.
package final class OpenBucket: Sendable {
    package let bucket: Bucket
    package let permissions: BucketPermissions
    let key: SymmetricKey

    init(bucket: Bucket, key: SymmetricKey, after earlier: OpenBucket? = nil) {
        self.bucket = bucket
        self.permissions = BucketPermissions(bucket, after: earlier?.permissions)
        self.key = key
    }

    /// Derives a key from the bucket's key, which stays the same when the master key is rotated.
    package func key(for purpose: [UInt8]) -> SymmetricKey { self.key.derived(for: purpose) }
}

/// Bucket operations, with this edge's cache of buckets and their keys.
package struct Buckets: Sendable {
    let environment: any Environment
    var metadata: Metadata
    /// Recently used buckets. Their keys may be used only for authorized requests. Missing buckets
    /// aren't cached, because every edge must see a new one immediately.
    let known = TTLCache<BucketName, OpenBucket>(
        lifetime: .seconds(1), maxEntries: 10_000, sizeBytes: { $0.bucket.memoryBytes },
        owner: { $0.bucket.owner.text })
    /// CORS rules by bucket. They grant no access, so stale rules are harmless and are served
    /// without a time limit. Otherwise every response would wait for metadata during an outage.
    let crossOrigin = TTLCache<BucketName, (rules: [CrossOriginRule], owner: OwnerID)>(
        lifetime: .seconds(1), maxStaleAge: .seconds(Int64.max),
        maxEntries: 512,
        // Any client can ask for buckets that don't exist.
        maxNegativeEntries: 10_000, maxBytes: 4 << 20,
        sizeBytes: { $0.rules.reduce(0) { $0 + 8 * $1.encoded.count } }, owner: { $0.owner.text })
    private let activeOwners = TTLCache<OwnerID, Bool>(lifetime: .seconds(1), maxEntries: 10_000)

    // MARK: Cached buckets

    /// Returns the bucket and its key, cached for at most a second.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist, or `.unavailable` if metadata doesn't
    ///   respond before the deadline.
    package func open(
        _ name: BucketName, deadline: Instant, bypassCache: Bool = false
    ) async throws -> OpenBucket {
        let open = try await self.known.value(
            name, in: self.environment, deadline: deadline, bypassCache: bypassCache
        ) {
            let found = try await self.metadata.cluster.bucketWithKey(name, deadline: deadline)
            guard let found else { return nil }
            guard let key = SymmetricKey(bytes: found.key) else {
                throw AccessError.broken("the key of bucket \(name) has \(found.key.count) bytes")
            }
            return OpenBucket(bucket: found.bucket, key: key, after: self.known.lastValue(name))
        }
        guard let open else { throw AccessError.noSuchBucket(name) }
        return open
    }

    /// Returns the bucket whose key encrypted a version. The cache may hold an earlier bucket of
    /// the same name, whose key would make every intact copy of a chunk look corrupt.
    ///
    /// A bucket's key never changes, so this accepts an expired entry. Use only its key.
    func open(
        _ name: BucketName, deadline: Instant, sealing version: VersionID
    ) async throws -> OpenBucket {
        if let last = self.known.lastValue(name), last.bucket.version == version { return last }
        let known = try await self.open(name, deadline: deadline)
        if known.bucket.version == version { return known }
        let fresh = try await self.open(name, deadline: deadline, bypassCache: true)
        guard fresh.bucket.version == version else {
            throw AccessError.unavailable("the bucket was deleted and recreated during the request")
        }
        return fresh
    }

    /// Returns the error for a command that found the bucket deleted and recreated, so that the key
    /// that encrypted its data no longer exists. Evicts the old bucket from the cache.
    package func bucketReplaced(_ open: OpenBucket) -> AccessError {
        self.known.forget(open.bucket.name) { $0.bucket.version == open.bucket.version }
        return .unavailable("the bucket was deleted and recreated during the request")
    }

    /// Returns the user with this owner ID, or `nil` if the owner is not a user. Bypasses the
    /// cache.
    ///
    /// - Throws: `ClusterError` if metadata is unavailable.
    package func user(_ owner: OwnerID, deadline: Instant) async throws -> User? {
        try await self.metadata.cluster.user(owner, deadline: deadline)
    }

    /// Returns whether an owner isn't disabled, suspended or deleted, as of at most a second ago.
    ///
    /// - Throws: `ClusterError` or `.unavailable` if metadata doesn't respond in time.
    package func isActive(_ owner: OwnerID, deadline: Instant) async throws -> Bool {
        try await self.activeOwners.value(owner, in: self.environment, deadline: deadline) {
            try await self.user(owner, deadline: deadline)?.isActive != false
        } == true
    }

    /// Returns the bucket's owner, cached for at most a second. Authorization relies on it.
    ///
    /// - Throws: The errors of `open`.
    package func owner(of name: BucketName, deadline: Instant) async throws -> OwnerID {
        try await self.cachedBucket(name, deadline: deadline).owner
    }

    /// Returns the bucket, cached for at most a second.
    ///
    /// - Throws: The errors of `open`.
    package func cachedBucket(_ name: BucketName, deadline: Instant) async throws -> Bucket {
        try await self.open(name, deadline: deadline).bucket
    }

    // MARK: Current buckets

    /// Reads the bucket from its group and updates the cache.
    ///
    /// - Throws: The errors of `open`.
    package func currentBucket(_ name: BucketName, deadline: Instant) async throws -> Bucket {
        try await self.open(name, deadline: deadline, bypassCache: true).bucket
    }

    /// The result of creating a bucket.
    package enum BucketCreation: Equatable, Sendable {
        case created
        /// The bucket already exists and has the same owner.
        case alreadyOwned
    }

    /// Creates a bucket with a new key.
    ///
    /// - Throws: `.bucketTaken` if another owner has the name, or `.unavailable` if the group has
    ///   reached its bucket limit.
    package func createBucket(
        _ name: BucketName, owner: OwnerID, chargedTo drive: DriveUsage? = nil,
        settings: BucketSettings = BucketSettings(), audit: [AuditEntry] = [], deadline: Instant
    ) async throws -> BucketCreation {
        // Preregister only a free name, or one could pile up entries for all buckets that exist.
        if let bucket = try await self.metadata.query(BucketQuery(name), deadline: deadline).found {
            guard bucket.owner == owner, !bucket.isDrive else { throw AccessError.bucketTaken }
            return .alreadyOwned
        }
        try await self.metadata.cluster.index(deadline: deadline)
            .preregister([GlobalEntry(name, in: .buckets, of: owner)])
        for _ in 0..<Self.bucketKeyAttempts {
            let wrapped = try await self.metadata.cluster.generateBucketKey(
                for: name, deadline: deadline)
            var create = CreateBucket(
                name: name, owner: owner, wrappedKey: wrapped.bytes,
                limitBytes: drive?.limitBytes(for: name),
                maxItems: drive?.maxItems(for: name) ?? .max, settings: settings, audit: audit)
            // Nobody could delete locked versions that exceed the quota, so such a bucket reserves
            // quota before it grows. See `BucketUsage.epoch`.
            create.reservesQuota = settings.objectLock != nil
            switch try await self.metadata.submit(create, deadline: deadline) {
            case .bucketCreated: return .created
            case .bucketAlreadyOwned: return .alreadyOwned
            case .bucketTaken: throw AccessError.bucketTaken
            case .limitReached:
                throw AccessError.unavailable("the group has reached its bucket limit")
            // The master key was rotated after the bucket key was wrapped.
            case .wrongMasterKey: continue
            }
        }
        throw AccessError.unavailable("the master key changed during every attempt")
    }

    /// The maximum number of attempts to create a bucket during master key rotations.
    private static let bucketKeyAttempts = 3

    /// Reads the bucket from its group, without using or updating the cache.
    ///
    /// - Throws: `.noSuchBucket`, or `ClusterError` if metadata is unavailable.
    package func bucket(_ name: BucketName, deadline: Instant) async throws -> Bucket {
        try await self.metadata.query(BucketQuery(name), about: name, deadline: deadline)
    }

    /// Returns all buckets of an owner, sorted by name.
    ///
    /// - Throws: `ClusterError` if metadata is unavailable.
    package func listBuckets(of owner: OwnerID, deadline: Instant) async throws -> [Bucket] {
        try await self.listBuckets(ofAll: [owner], deadline: deadline)
    }

    /// Returns all buckets of several owners, sorted by name.
    ///
    /// - Throws: `ClusterError` if metadata is unavailable.
    package func listBuckets(ofAll owners: [OwnerID], deadline: Instant) async throws -> [Bucket] {
        try await self.metadata.cluster.index(deadline: deadline).buckets(of: owners)
    }

    /// Returns a bucket's CORS rules, which are at most a second old unless metadata is
    /// unavailable. A missing bucket has no rules and causes no error, because preflight requests
    /// are unauthenticated.
    package func crossOriginRules(of bucket: BucketName) async -> [CrossOriginRule] {
        do {
            let cached = try await self.crossOrigin.valueOrStale(
                bucket, in: self.environment,
                deadline: self.environment.now + MetadataOutage.timeout
            ) { deadline in
                try await self.metadata.query(BucketQuery(bucket), deadline: deadline)
                    .found.map { (rules: $0.crossOrigin, owner: $0.owner) }
            }
            return cached?.rules ?? []
        } catch { return [] }
    }

    /// Returns the individually revoked URLs, or `nil` if the bucket doesn't exist.
    ///
    /// - Throws: `ClusterError` if metadata is unavailable.
    package func revokedURLs(
        of bucket: BucketName, deadline: Instant
    ) async throws -> RevokedURLs? {
        try await self.metadata.query(RevokedURLsQuery(of: bucket), deadline: deadline).found
    }
}
