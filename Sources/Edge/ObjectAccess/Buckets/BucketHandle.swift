import Catalog
import IORuntime
import Primitives

/// The settings of one bucket. A value serves one operation, whose calls share its deadline.
package struct BucketHandle {
    private let name: BucketName
    private let buckets: Buckets
    private let deadline: Instant

    package init(_ name: BucketName, of access: ObjectAccess, deadline: Instant) {
        self.name = name
        self.buckets = access.buckets
        self.deadline = deadline
    }

    private var metadata: Metadata { self.buckets.metadata }

    /// Reads the bucket from its group.
    ///
    /// - Throws: `.noSuchBucket`, or `ClusterError` if metadata is unavailable.
    package func read() async throws -> Bucket {
        try await self.buckets.bucket(self.name, deadline: self.deadline)
    }

    /// Deletes the bucket if it is empty.
    ///
    /// - Throws: `.bucketNotEmpty` or `.noSuchBucket`.
    package func delete() async throws {
        switch try await self.metadata.submit(DeleteBucket(self.name), deadline: self.deadline) {
        case .bucketDeleted: self.buckets.known.forget(self.name)
        case .bucketNotEmpty: throw AccessError.bucketNotEmpty
        case .noSuchBucket: throw AccessError.noSuchBucket(self.name)
        }
    }

    // MARK: Tags

    /// Returns the bucket's tags as the S3 API has encoded them, or `nil` if it has none.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func tags() async throws -> [UInt8]? {
        let query = BucketTagsQuery(of: self.name)
        switch try await self.metadata.query(query, deadline: self.deadline) {
        case .found(let value): return value
        case .absent: return nil
        case .noSuchBucket: throw AccessError.noSuchBucket(self.name)
        }
    }

    /// Sets or removes the tags.
    ///
    /// - Parameter value: At most `CatalogLimits.bucketTagsBytes`, or `nil` to remove them.
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func setTags(_ value: [UInt8]?) async throws {
        let set = SetBucketTags(bucket: self.name, value: value)
        switch try await self.metadata.submit(set, deadline: self.deadline) {
        case .bucketTagsSet: return
        case .noSuchBucket: throw AccessError.noSuchBucket(self.name)
        }
    }

    // MARK: Settings in the bucket's row

    /// Changes settings, immediately on this edge, and within a second on all others.
    ///
    /// - Parameters:
    ///   - further: See `ConfigureBucket.furtherChanges`.
    ///   - basis: The settings that the bucket must still have. See `ConfigureBucket.basis`.
    /// - Throws: `BucketRefusal`, or `.noSuchBucket` if `owner` has no such bucket.
    package func configure(
        _ change: ConfigureBucket.Change, then further: [ConfigureBucket.Change] = [],
        ownedBy owner: OwnerID? = nil, basis: BucketSettings? = nil, audit: [AuditEntry] = []
    ) async throws {
        defer {
            self.buckets.known.forget(self.name)
            self.buckets.crossOrigin.forget(self.name)
        }
        var command = ConfigureBucket(
            self.name, change, owner: owner, audit: audit, basis: basis?.digest,
            furtherChanges: further)
        // Nobody could delete locked versions that exceed the quota, so such a bucket reserves
        // quota before it grows. See `BucketUsage.epoch`.
        if case .objectLock = change { command.reservesQuota = true }
        switch try await self.metadata.submit(command, deadline: self.deadline) {
        case .bucketConfigured: return
        case .noSuchBucket: throw AccessError.noSuchBucket(self.name)
        case .bucketRefused(let refusal): throw refusal
        }
    }

    /// Changes the tags, ACL or lock of a version.
    ///
    /// - Throws: `BucketRefusal`, or `.unavailable` if the version has just been replaced.
    package func change(
        _ key: ObjectKey, version: VersionID, _ change: ChangeObject.Change,
        audit: AuditEntry? = nil
    ) async throws {
        let command = ChangeObject(
            bucket: self.name, key: key, version: version, change, audit: audit)
        switch try await self.metadata.submit(command, deadline: self.deadline) {
        case .objectChanged: return
        case .noSuchBucket: throw AccessError.noSuchBucket(self.name)
        case .noSuchKey: throw AccessError.unavailable("the object changed during the request")
        case .quotaExceeded: throw AccessError.quotaExceeded
        case .tooManyFiles: throw AccessError.tooManyFiles
        case .bucketRefused(let refusal): throw refusal
        }
    }

    // MARK: Signed URLs

    /// The result of revoking a signed URL.
    package enum URLRevocation: Equatable, Sendable {
        case revoked
        /// The bucket's revocation list is full. The owner can still revoke all signed URLs at
        /// once.
        case listFull
    }

    /// Revokes one signed URL. This takes effect immediately on this edge, and within
    /// a second on every edge that can reach metadata.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func revoke(_ url: RevokedURL) async throws -> URLRevocation {
        let revoke = RevokeSignedURL(bucket: self.name, url: url)
        let result = try await self.metadata.submit(revoke, deadline: self.deadline)
        self.buckets.known.forget(self.name)
        switch result {
        case .urlRevoked: return .revoked
        case .limitReached: return .listFull
        case .noSuchBucket: throw AccessError.noSuchBucket(self.name)
        }
    }

    /// Revokes all existing signed URLs into a bucket. This takes effect as quickly as `revoke`.
    ///
    /// - Throws: `.noSuchBucket`, or the errors of `Metadata.submit`.
    package func revokeAllURLs() async throws {
        let raise = RaiseURLEpoch(of: self.name)
        let result = try await self.metadata.submit(raise, deadline: self.deadline)
        self.buckets.known.forget(self.name)
        switch result {
        case .urlEpochRaised: return
        case .noSuchBucket: throw AccessError.noSuchBucket(self.name)
        }
    }
}
