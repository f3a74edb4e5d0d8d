import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives

/// A bucket with its key. An edge keeps the key in memory only.
package final class OpenBucket: Sendable {
    package let bucket: Bucket
    let key: SymmetricKey

    init(bucket: Bucket, key: SymmetricKey) {
        self.bucket = bucket
        self.key = key
    }

    /// A proof that somebody who may have the bucket's key has seen this text.
    ///
    /// - Parameter purpose: a proof for one purpose proves nothing for another.
    package func proof(of text: [UInt8], for purpose: String) -> [UInt8] {
        HMACSHA256.authenticate(text, key: self.key.derived(for: Array(purpose.utf8)).bytes)
    }
}

/// All buckets of the cluster, and what this edge remembers of them.
package final class Buckets: Sendable {
    let environment: any Environment
    let metadata: Metadata
    /// Recently used buckets. Their keys are only for requests that a door has authorised.
    let known: TTLCache<BucketName, OpenBucket, AccessError>
    /// CORS rules grant no access, so old ones do no harm. Without them every response would wait
    /// for metadata. So the last answer is used without a limit.
    let crossOrigin = TTLCache<BucketName, [CrossOriginRule], AccessError>(
        lifetime: .seconds(1), lastAnswerLifetime: .seconds(Int64.max),
        // Each has `CatalogLimits.crossOriginBytes` at most.
        maxFacts: 512,
        // Names that no bucket has; any client may ask for them.
        maxAbsences: 10_000)

    init(_ settings: ObjectAccessSettings, environment: any Environment, metadata: Metadata) {
        self.environment = environment
        self.metadata = metadata
        // Without absences: every edge must see a new bucket at once.
        self.known = TTLCache(
            lifetime: settings.bucketLifetime, maxFacts: settings.maxBuckets, maxAbsences: 0)
    }

    // MARK: Known buckets

    /// The bucket with its key, as it was known at most `bucketLifetime` ago.
    package func open(
        _ name: BucketName, deadline: Instant, isFreshOnly: Bool = false
    ) async throws(AccessError) -> OpenBucket {
        let open = try await self.known.fact(
            name, in: self.environment, deadline: deadline, isFreshOnly: isFreshOnly
        ) { () async throws(AccessError) -> OpenBucket? in
            let found = try await self.metadata.asking { () throws(ClusterError) in
                try await self.metadata.cluster.bucketWithKey(name, deadline: deadline)
            }
            guard let found else { return nil }
            guard let key = SymmetricKey(bytes: found.key) else {
                throw .broken("the key of bucket \(name) has \(found.key.count) bytes")
            }
            return OpenBucket(bucket: found.bucket, key: key)
        }
        guard let open else { throw .noSuchBucket(name) }
        return open
    }

    /// The bucket whose key sealed a version. The known bucket may be an earlier one of the same
    /// name, and with its key every good copy of a chunk would look damaged.
    func open(
        _ name: BucketName, deadline: Instant, sealing version: VersionID
    ) async throws(AccessError) -> OpenBucket {
        let known = try await self.open(name, deadline: deadline)
        if known.bucket.version == version { return known }
        let fresh = try await self.open(name, deadline: deadline, isFreshOnly: true)
        guard fresh.bucket.version == version else {
            throw .unavailable("the bucket was deleted and made again meanwhile")
        }
        return fresh
    }

    /// The fault of a command that found another bucket of the same name. The key that sealed the
    /// bytes was deleted with the earlier bucket. Forgets that one, unless a later one is known.
    package func bucketReplaced(_ open: OpenBucket) -> AccessError {
        self.known.forget(open.bucket.name) { $0.bucket.version == open.bucket.version }
        return .unavailable("the bucket was deleted and made again meanwhile")
    }

    /// The user who is this owner, or `nil` if the owner is no user. The answer is not cached.
    package func user(_ owner: OwnerID, deadline: Instant) async throws(AccessError) -> User? {
        try await self.metadata.asking { () throws(ClusterError) in
            try await self.metadata.cluster.user(owner, deadline: deadline)
        }
    }

    /// The bucket's owner, as known at most `bucketLifetime` ago. Doors authorise requests by it.
    package func owner(
        of name: BucketName, deadline: Instant
    ) async throws(AccessError) -> OwnerID {
        try await self.knownBucket(name, deadline: deadline).owner
    }

    /// The bucket, as it was known at most `bucketLifetime` ago.
    package func knownBucket(
        _ name: BucketName, deadline: Instant
    ) async throws(AccessError) -> Bucket {
        try await self.open(name, deadline: deadline).bucket
    }

    // MARK: Current buckets

    /// The bucket as it is now. The answer is known to later callers of `knownBucket`, too.
    package func currentBucket(
        _ name: BucketName, deadline: Instant
    ) async throws(AccessError) -> Bucket {
        try await self.open(name, deadline: deadline, isFreshOnly: true).bucket
    }

    package enum BucketCreation: Equatable, Sendable {
        case created
        /// The same owner has it already.
        case alreadyOwned
    }

    /// What the owner's quota leaves for a bucket. See `BucketUsage.limitBytes`.
    package func limitBytes(
        for name: BucketName, ownedBy owner: OwnerID, deadline: Instant
    ) async throws(AccessError) -> UInt64? {
        guard let user = UserName(owner.text) else { return nil }
        return try await self.metadata.asking { () throws(ClusterError) in
            try await self.metadata.cluster.ownDrive(of: user, deadline: deadline)
        }?.limitBytes(for: name)
    }

    package func createBucket(
        _ name: BucketName, owner: OwnerID, limitBytes: UInt64? = nil, deadline: Instant
    ) async throws(AccessError) -> BucketCreation {
        for _ in 0..<Self.bucketKeyAttempts {
            let wrapped = try await self.metadata.asking { () throws(ClusterError) in
                try await self.metadata.cluster.makeBucketKey(for: name, deadline: deadline)
            }
            let create = CreateBucket(
                name: name, owner: owner, wrappedKey: wrapped.bytes, limitBytes: limitBytes)
            switch try await self.metadata.submit(create, deadline: deadline) {
            case .bucketCreated: return .created
            case .bucketAlreadyOwned: return .alreadyOwned
            case .bucketTaken: throw .bucketTaken
            case .limitReached: throw .unavailable("the group holds as many buckets as it may")
            // The master key was replaced in between.
            case .wrongMasterKey: continue
            }
        }
        throw .unavailable("the master key was replaced again and again")
    }

    /// How many keys are made for a new bucket, if the master key is replaced each time.
    private static let bucketKeyAttempts = 3

    package func deleteBucket(
        _ name: BucketName, deadline: Instant
    ) async throws(AccessError) {
        switch try await self.metadata.submit(DeleteBucket(name), deadline: deadline) {
        case .bucketDeleted: self.known.forget(name)
        case .bucketNotEmpty: throw .bucketNotEmpty
        case .noSuchBucket: throw .noSuchBucket(name)
        }
    }

    /// The bucket as it is now.
    package func bucket(
        _ name: BucketName, deadline: Instant
    ) async throws(AccessError) -> Bucket {
        switch try await self.metadata.query(BucketQuery(name), deadline: deadline) {
        case .found(let bucket): return bucket
        case .noSuchBucket, .absent: throw .noSuchBucket(name)
        }
    }

    /// Every bucket of an owner, in the order of their names.
    package func listBuckets(
        of owner: OwnerID, deadline: Instant
    ) async throws(AccessError) -> [Bucket] {
        try await self.metadata.asking { () throws(ClusterError) in
            try await self.metadata.cluster.buckets(of: owner, deadline: deadline)
        }
    }
}
