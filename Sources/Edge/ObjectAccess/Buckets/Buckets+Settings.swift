import Catalog
import IORuntime
import Primitives

extension Buckets {
    // MARK: Settings with a row of their own

    /// Returns nil if the bucket doesn't have the setting. The door that offers a setting reads and
    /// writes its bytes.
    package func setting(
        _ setting: BucketSetting, of bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> [UInt8]? {
        let query = BucketSettingQuery(setting, of: bucket)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(let value): return value
        case .absent: return nil
        case .noSuchBucket: throw .noSuchBucket(bucket)
        }
    }

    /// - Parameter value: at most `CatalogLimits.bucketSettingBytes`; nil removes the setting.
    package func setSetting(
        _ setting: BucketSetting, of bucket: BucketName, to value: [UInt8]?, deadline: Instant
    ) async throws(AccessError) {
        let set = SetBucketSetting(bucket: bucket, setting: setting, value: value)
        switch try await self.metadata.submit(set, deadline: deadline) {
        case .bucketSettingSet: return
        case .noSuchBucket: throw .noSuchBucket(bucket)
        }
    }

    // MARK: Versions

    /// Sets whether the bucket keeps objects that are overwritten or deleted from now on.
    package func setVersioning(
        _ versioning: Versioning, of name: BucketName, deadline: Instant
    ) async throws(AccessError) {
        let set = SetVersioning(bucket: name, versioning: versioning)
        switch try await self.metadata.submit(set, deadline: deadline) {
        case .versioningSet: self.known.forget(name)
        case .noSuchBucket: throw .noSuchBucket(name)
        case .malformed: throw .broken("a bucket can't stop knowing versions")
        }
    }

    /// Sets how long the bucket keeps versions after they were replaced; nil: without a limit.
    package func setVersionLifetime(
        _ lifetime: Duration?, of name: BucketName, deadline: Instant
    ) async throws(AccessError) {
        let set = SetVersionExpiry(bucket: name, lifetime: lifetime)
        switch try await self.metadata.submit(set, deadline: deadline) {
        case .versioningSet: self.known.forget(name)
        case .noSuchBucket: throw .noSuchBucket(name)
        }
    }

    // MARK: CORS rules: which pages of other origins may read the bucket's responses

    /// Replaces a bucket's rules. They apply at this edge at once, and at every other edge within a
    /// second.
    package func setCrossOrigin(
        _ rules: [CrossOriginRule], of bucket: BucketName, deadline: Instant
    ) async throws(AccessError) {
        let set = SetCrossOrigin(bucket: bucket, rules: rules)
        let result = try await self.metadata.submit(set, deadline: deadline)
        self.crossOrigin.forget(bucket)
        switch result {
        case .crossOriginSet: return
        case .noSuchBucket: throw .noSuchBucket(bucket)
        }
    }

    /// The rules, at most a second old, or the last ones that metadata returned. None if there is
    /// no such bucket: browsers ask before anything is signed.
    package func crossOriginRules(of bucket: BucketName) async -> [CrossOriginRule] {
        do throws(AccessError) {
            let rules = try await self.crossOrigin.factOrLast(
                bucket, in: self.environment,
                deadline: self.environment.now + MetadataSilence.timeout
            ) { (deadline) async throws(AccessError) -> [CrossOriginRule]? in
                do throws(AccessError) {
                    return try await self.bucket(bucket, deadline: deadline).crossOrigin
                } catch .noSuchBucket { return nil }
            }
            return rules ?? []
        } catch { return [] }
    }

    // MARK: Links into the bucket

    package enum LinkRevocation: Equatable, Sendable {
        case revoked
        /// The bucket's list is full. The owner can still revoke all of the bucket's links at once.
        case listFull
    }

    /// Revokes one link: here at once, and within `bucketLifetime` at every edge that metadata
    /// answers.
    package func revoke(
        _ link: RevokedLink, in bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> LinkRevocation {
        let revoke = RevokeLink(bucket: bucket, link: link)
        let result = try await self.metadata.submit(revoke, deadline: deadline)
        self.known.forget(bucket)
        switch result {
        case .linkRevoked: return .revoked
        case .limitReached: return .listFull
        case .noSuchBucket: throw .noSuchBucket(bucket)
        }
    }

    /// Revokes every link into a bucket that was made so far, as soon as `revoke` does.
    package func revokeAllLinks(
        into bucket: BucketName, deadline: Instant
    ) async throws(AccessError) {
        let raise = RaiseLinkEpoch(of: bucket)
        let result = try await self.metadata.submit(raise, deadline: deadline)
        self.known.forget(bucket)
        switch result {
        case .linkEpochRaised: return
        case .noSuchBucket: throw .noSuchBucket(bucket)
        }
    }

    /// The links that were revoked one by one; nil if there is no such bucket.
    package func revokedLinks(
        of bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> RevokedLinks? {
        switch try await self.metadata.query(RevokedLinksQuery(of: bucket), deadline: deadline) {
        case .found(let revoked): return revoked
        case .noSuchBucket, .absent: return nil
        }
    }
}
