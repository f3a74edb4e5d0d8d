import Catalog
import IORuntime
import PeerTransport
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
        try await self.callOwner(of: accessKey.slot, MetaCallKind.signingKey, deadline: deadline) {
            SigningKeyRequest(group: $0, accessKey: accessKey, scope: scope)
        } _: { (answer: SigningKeyResponse) -> OwnerReply<(AccessKey, SigV4SigningKey)?> in
            switch answer {
            case .found(let found, let key): .leader(.answer((found, key)))
            case .absent: .leader(.answer(nil))
            case .slotNotOwned: .slotNotOwned
            case .refused(let refusal): .leader(.refused(refusal))
            }
        }
    }

    /// Checks whether `signature` is the HMAC-SHA1 of `text` under an access key's secret.
    package func checkSigV2(
        of accessKey: AccessKeyID, over text: [UInt8], signature: [UInt8], deadline: Instant
    ) async throws(ClusterError) -> SigV2CheckResult {
        try await self.callOwner(of: accessKey.slot, MetaCallKind.checkSigV2, deadline: deadline) {
            SigV2CheckRequest(group: $0, accessKey: accessKey, text: text, signature: signature)
        } _: { (answer: SigV2CheckResponse) -> OwnerReply<SigV2CheckResult> in
            switch answer {
            case .valid(let key): .leader(.answer(.valid(key)))
            case .invalid: .leader(.answer(.invalid))
            case .absent: .leader(.answer(.unknownKey))
            case .slotNotOwned: .slotNotOwned
            case .refused(let refusal): .leader(.refused(refusal))
            }
        }
    }

    /// Returns a bucket and its plaintext key, or `nil` if the bucket does not exist. The caller
    /// must have authorized the request.
    package func bucketWithKey(
        _ name: BucketName, deadline: Instant
    ) async throws(ClusterError) -> (bucket: Bucket, key: [UInt8])? {
        try await self.callOwner(of: name.slot, MetaCallKind.bucketKey, deadline: deadline) {
            BucketKeyRequest(group: $0, bucket: name)
        } _: { (answer: BucketKeyResponse) -> OwnerReply<(bucket: Bucket, key: [UInt8])?> in
            switch answer {
            case .found(let bucket, let key): .leader(.answer((bucket, key)))
            case .noSuchBucket: .leader(.answer(nil))
            case .slotNotOwned: .slotNotOwned
            case .refused(let refusal): .leader(.refused(refusal))
            }
        }
    }

    /// Generates a bucket key, wrapped by the current master key.
    package func generateBucketKey(
        for bucket: BucketName, deadline: Instant
    ) async throws(ClusterError) -> WrappedKey {
        let head = GenerateBucketKeyRequest(bucket: bucket).encoded
        return try await self.callLeader(
            of: .system, PeerRequest(kind: MetaCallKind.generateBucketKey, head: head),
            deadline: deadline
        ) { (answer: GenerateBucketKeyResponse) in
            switch answer {
            case .generated(let key): .answer(key)
            case .refused(let refusal): .refused(refusal)
            }
        }
    }

    /// Returns the public keys that verify links.
    package func linkKeys(deadline: Instant) async throws(ClusterError) -> [LinkKey] {
        let answer = try await self.query(
            LinkKeysQuery(), in: .system, freshness: .linearizable, deadline: deadline)
        guard let keys = answer.found else {
            throw .malformed("no link keys from group 0")
        }
        return keys
    }

    /// Signs up to `SignLinkRequest.maxPolicies` links.
    package func signLinks(
        _ policies: [LinkPolicy], deadline: Instant
    ) async throws(ClusterError) -> SignLinkResponse {
        let head = SignLinkRequest(policies: policies).encoded
        return try await self.callLeader(
            of: .system, PeerRequest(kind: MetaCallKind.signLink, head: head), deadline: deadline
        ) { (answer: SignLinkResponse) in .answer(answer) }
    }

    enum OwnerReply<Value> {
        case leader(LeaderReply<Value>)
        /// The local group table is outdated.
        case slotNotOwned
    }

    /// Calls the leader of the group that owns a slot, following slot moves.
    func callOwner<Answer: WireMessage, Value>(
        of slot: Slot, _ kind: UInt16, deadline: Instant,
        _ request: (GroupID) -> any WireMessage, _ read: (Answer) -> OwnerReply<Value>
    ) async throws(ClusterError) -> Value {
        try await self.callOwner(
            of: slot, kind, deadline: deadline, each: { group, _ in request(group) }, read)
    }

    /// Like `callOwner(of:_:deadline:_:_:)`, with a new request for each attempt. See `callLeader`.
    func callOwner<Answer: WireMessage, Value>(
        of slot: Slot, _ kind: UInt16, deadline: Instant,
        each makeRequest: (GroupID, Int) async throws(ClusterError) -> any WireMessage,
        _ read: (Answer) -> OwnerReply<Value>
    ) async throws(ClusterError) -> Value {
        while true {
            let group = try await self.owner(of: slot, deadline: deadline)
            func request(timeouts: Int) async throws(ClusterError) -> PeerRequest {
                PeerRequest(kind: kind, head: try await makeRequest(group, timeouts).encoded)
            }
            let answer = try await self.callLeader(of: group, each: request, deadline: deadline) {
                (answer: Answer) -> LeaderReply<Value?> in
                switch read(answer) {
                case .leader(.answer(let value)): .answer(value)
                case .leader(.refused(let refusal)): .refused(refusal)
                case .leader(.malformed(let reason)): .malformed(reason)
                case .slotNotOwned: .answer(nil)
                }
            }
            if let answer { return answer }
            try await self.slotMoved(deadline: deadline)
        }
    }
}
