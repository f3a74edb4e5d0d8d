import Catalog
import IORuntime
import Primitives

extension Buckets {
    // MARK: Generic settings

    /// Returns the encoded value of a setting, or `nil` if it isn't set. The API that offers the
    /// setting defines its encoding.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func setting(
        _ setting: BucketSetting, of bucket: BucketName, deadline: Instant
    ) async throws -> [UInt8]? {
        guard try await self.metadata.hasReached(setting.since, deadline: deadline) else {
            return nil
        }
        let query = BucketSettingQuery(setting, of: bucket)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(let value): return value
        case .absent: return nil
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    /// Sets or removes a setting.
    ///
    /// - Parameter value: At most `CatalogLimits.bucketSettingBytes`, or `nil` to remove the
    ///   setting.
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist, or `.upgradeRequired`.
    package func setSetting(
        _ setting: BucketSetting, of bucket: BucketName, to value: [UInt8]?, deadline: Instant
    ) async throws {
        if value == nil, try await !self.metadata.hasReached(setting.since, deadline: deadline) {
            return
        }
        try await self.metadata.require(setting.since, deadline: deadline)
        let set = SetBucketSetting(bucket: bucket, setting: setting, value: value)
        switch try await self.metadata.submit(set, deadline: deadline) {
        case .bucketSettingSet: return
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    // MARK: Versions

    /// Enables or suspends versioning for future overwrites and deletes.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func setVersioning(
        _ versioning: Versioning, of name: BucketName, deadline: Instant
    ) async throws {
        let set = SetVersioning(bucket: name, versioning: versioning)
        switch try await self.metadata.submit(set, deadline: deadline) {
        case .versioningSet: self.known.forget(name)
        case .noSuchBucket: throw AccessError.noSuchBucket(name)
        case .malformed: throw AccessError.broken("versioning can be suspended, but not disabled")
        }
    }

    /// Sets how long noncurrent versions are retained, or removes the limit if `lifetime` is `nil`.
    package func setVersionLifetime(
        _ lifetime: Duration?, of name: BucketName, deadline: Instant
    ) async throws {
        let set = SetVersionExpiry(bucket: name, lifetime: lifetime)
        switch try await self.metadata.submit(set, deadline: deadline) {
        case .versioningSet: self.known.forget(name)
        case .noSuchBucket: throw AccessError.noSuchBucket(name)
        }
    }

    // MARK: CORS rules

    /// Replaces a bucket's CORS rules. They take effect immediately on this edge, and within a
    /// second on all others.
    package func setCrossOrigin(
        _ rules: [CrossOriginRule], of bucket: BucketName, deadline: Instant
    ) async throws {
        let set = SetCrossOrigin(bucket: bucket, rules: rules)
        let result = try await self.metadata.submit(set, deadline: deadline)
        self.crossOrigin.forget(bucket)
        switch result {
        case .crossOriginSet: return
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    /// Returns a bucket's CORS rules, which are at most a second old unless metadata is
    /// unavailable. A missing bucket has no rules and causes no error, because preflight requests
    /// are unauthenticated.
    package func crossOriginRules(of bucket: BucketName) async -> [CrossOriginRule] {
        do {
            let rules = try await self.crossOrigin.valueOrStale(
                bucket, in: self.environment,
                deadline: self.environment.now + MetadataOutage.timeout
            ) { deadline in
                do {
                    return try await self.bucket(bucket, deadline: deadline).crossOrigin
                } catch AccessError.noSuchBucket { return nil }
            }
            return rules ?? []
        } catch { return [] }
    }

    // MARK: Signed links

    /// The result of revoking a link.
    package enum LinkRevocation: Equatable, Sendable {
        case revoked
        /// The bucket's revocation list is full. The owner can still revoke all links at once.
        case listFull
    }

    /// Revokes one link. This takes effect immediately on this edge, and within `bucketLifetime` on
    /// every edge that can reach metadata.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func revoke(
        _ link: RevokedLink, in bucket: BucketName, deadline: Instant
    ) async throws -> LinkRevocation {
        let revoke = RevokeLink(bucket: bucket, link: link)
        let result = try await self.metadata.submit(revoke, deadline: deadline)
        self.known.forget(bucket)
        switch result {
        case .linkRevoked: return .revoked
        case .limitReached: return .listFull
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    /// Revokes all existing links into a bucket. This takes effect as quickly as `revoke`.
    package func revokeAllLinks(into bucket: BucketName, deadline: Instant) async throws {
        let raise = RaiseLinkEpoch(of: bucket)
        let result = try await self.metadata.submit(raise, deadline: deadline)
        self.known.forget(bucket)
        switch result {
        case .linkEpochRaised: return
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    /// Returns the individually revoked links, or `nil` if the bucket doesn't exist.
    package func revokedLinks(
        of bucket: BucketName, deadline: Instant
    ) async throws -> RevokedLinks? {
        switch try await self.metadata.query(RevokedLinksQuery(of: bucket), deadline: deadline) {
        case .found(let revoked): return revoked
        case .noSuchBucket, .absent: return nil
        }
    }
}
