import Catalog
import IORuntime
import Primitives
import Signing
import Wire

/// Operations on secrets, which only meta nodes can unwrap. They throw as `query` does.
extension ClusterClient {
    /// Returns an access key without its secret, and its signing key for one day and region.
    /// Returns `nil` if the key is unknown or disabled.
    package func signingKey(
        of accessKey: AccessKeyID, scope: SigV4Scope, deadline: Instant
    ) async throws(ClusterError) -> (AccessKey, SigV4SigningKey)? {
        let answer = try await self.callOwner(of: accessKey.slot, deadline: deadline) { group, _ in
            SigningKeyRequest(group: group, accessKey: accessKey, scope: scope)
        } invalidations: {
            if case .found(let key, _) = $0 { self.invalidations(of: key) } else { nil }
        }
        return if case .found(let found, let key) = answer { (found, key) } else { nil }
    }

    /// Checks whether `signature` is the HMAC-SHA1 of `text` under an access key's secret.
    package func checkSigV2(
        of accessKey: AccessKeyID, over text: [UInt8], signature: [UInt8], deadline: Instant
    ) async throws(ClusterError) -> SigV2CheckResult {
        try await self.callOwner(of: accessKey.slot, deadline: deadline) { group, _ in
            SigV2CheckRequest(group: group, accessKey: accessKey, text: text, signature: signature)
        } invalidations: {
            if case .valid(let key) = $0 { self.invalidations(of: key) } else { nil }
        }
    }

    /// Returns the invalidations that a change of the key causes, or `nil` if it causes none.
    ///
    /// `callOwner` adds them to the request's `Basis`, which decides what ends its lease.
    private func invalidations(of key: AccessKey) -> [Invalidation]? {
        key.invalidationName.map { [.access($0)] }
    }

    /// Returns a bucket and its plaintext key, or `nil` if the bucket does not exist. The caller
    /// must have authorized the request.
    package func bucketWithKey(
        _ name: BucketName, deadline: Instant
    ) async throws(ClusterError) -> (bucket: Bucket, key: [UInt8])? {
        let answer = try await self.callOwner(of: name.slot, deadline: deadline) { group, _ in
            BucketKeyRequest(group: group, bucket: name)
        } invalidations: { _ in
            .settings(of: name)
        }
        return if case .found(let bucket, let key) = answer { (bucket, key) } else { nil }
    }

    /// Generates a bucket key, wrapped by the current master key.
    package func generateBucketKey(
        for bucket: BucketName, deadline: Instant
    ) async throws(ClusterError) -> WrappedKey {
        try await self.callLeader(
            of: .system, GenerateBucketKeyRequest(bucket: bucket), deadline: deadline)
    }

    /// Returns the public keys that verify signed URLs.
    package func urlKeys(deadline: Instant) async throws(ClusterError) -> [URLKey] {
        let answer = try await self.query(
            URLKeysQuery(), in: .system, freshness: .linearizable, deadline: deadline)
        guard let keys = answer.found else {
            throw .malformed("no URL signing keys from group 0")
        }
        return keys
    }

    private static let maxQuickSignatures = 8

    /// Signs up to `SignURLRequest.maxPolicies` signed URLs.
    package func signURLs(
        _ policies: [SignedURLPolicy], deadline: Instant
    ) async throws(ClusterError) -> SignURLResponse {
        try await self.callLeader(
            of: .system, SignURLRequest(policies: policies),
            as: policies.count > Self.maxQuickSignatures ? .bulk : .scans, deadline: deadline)
    }

    /// Returns the cluster's ACME certificate and its key. Only an edge gets an answer.
    package func acmeCertificate(
        deadline: Instant
    ) async throws(ClusterError) -> ACMECertificateAnswer {
        try await self.callLeader(of: .system, ACMECertificateRequest(), deadline: deadline)
    }

    /// Returns the current ACME state, without its keys.
    package func acmeState(deadline: Instant) async throws(ClusterError) -> ACMEState {
        try await self.query(
            ACMEStateQuery(), in: .system, freshness: .linearizable, deadline: deadline
        ).found ?? ACMEState()
    }
}
