import Catalog
import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Serves the calls that need the master keys.
struct SecretCalls: Sendable {
    private let meta: MetaNode
    /// When to give up one of this node's own calls. Another node's is ended by its connection.
    private let deadline: Instant?

    init(_ meta: MetaNode, by deadline: Instant? = nil) {
        (self.meta, self.deadline) = (meta, deadline)
    }

    private var secrets: MetaSecrets { self.meta.secrets }
    private var environment: any Environment { self.meta.environment }

    func answer(_ request: PeerRequest, from caller: Caller) async throws -> PeerReply {
        switch request.kind {
        case MetaCallKind.signingKey: return try await request.serve(self.signingKey)
        case MetaCallKind.checkSigV2: return try await request.serve(self.checkSigV2)
        case MetaCallKind.bucketKey: return try await request.serve(self.bucketKey)
        case MetaCallKind.generateBucketKey: return try await request.serve(self.generateBucketKey)
        case MetaCallKind.generateCredential:
            return try await request.serve(self.generateCredential)
        case MetaCallKind.signURL: return try await request.serve(self.signURL)
        case MetaCallKind.configSecrets:
            return try await request.serve { (call: ConfigSecretsRequest) in
                try await self.meta.read(ConfigQuery(), of: call.group) ?? ClusterConfig()
            }
        case MetaCallKind.heldMasterKeys:
            let held = HeldMasterKeys(ids: self.secrets.masterKeys.ids)
            return .response(PeerResponse(head: held.encoded))
        default:
            return .refused(
                code: MetaCallRefusal.unknownKind,
                message: "a meta node does not support call \(request.kind)")
        }
    }

    func signingKey(_ request: SigningKeyRequest) async throws -> SigningKeyResponse {
        let key = try await self.meta.read(
            AccessKeyQuery(request.accessKey), of: request.group, by: self.deadline)
        guard let key, key.state == .active else { return .absent }
        return .found(key.withoutSecret, try self.secrets.signingKey(of: key, scope: request.scope))
    }

    func checkSigV2(_ request: SigV2CheckRequest) async throws -> SigV2CheckResult {
        let key = try await self.meta.read(
            AccessKeyQuery(request.accessKey), of: request.group, by: self.deadline)
        guard let key, key.state == .active else { return .unknownKey }
        return try self.secrets.verify(request.signature, over: request.text, by: key)
            ? .valid(key.withoutSecret) : .invalid
    }

    func bucketKey(_ request: BucketKeyRequest) async throws -> BucketKeyResponse {
        let bucket = try await self.meta.read(
            BucketQuery(request.bucket), of: request.group, by: self.deadline)
        guard let bucket else { return .noSuchBucket }
        return .found(
            bucket.withoutKey.withoutCrossOrigin, key: try self.secrets.key(of: bucket))
    }

    private func generateBucketKey(_ request: GenerateBucketKeyRequest) async throws -> WrappedKey {
        try await self.secrets.generateBucketKey(
            for: request.bucket, under: self.wrappingKey(), randomness: self.environment.randomBytes
        )
    }

    private func generateCredential(
        _ request: GenerateCredentialRequest
    ) async throws -> GeneratedCredential {
        try await self.secrets.generate(
            request.credential, under: self.wrappingKey(), randomness: self.environment.randomBytes)
    }

    /// Returns the current master key, or `nil` before one is chosen. It is read linearizably, so
    /// that a deposed leader cannot use a former one.
    private func wrappingKey() async throws -> MasterKeyID? {
        try await self.meta.read(MasterKeysQuery(), of: .system)?.wrapping
    }

    /// Signs with the local replica's newest URL signing key, so that any meta node can answer.
    private func signURL(_ request: SignURLRequest) async throws -> SignURLResponse {
        let keys: [URLKey]
        do {
            keys = try await self.meta.read(URLKeysQuery(), of: .system, .local) ?? []
        } catch is GroupRefusal { return .noKey }
        let newest = keys.filter { $0.algorithm == .ed25519 }
            .max { (UInt32($0.id) ?? 0) < (UInt32($1.id) ?? 0) }
        guard let newest else { return .noKey }
        // A batch would stall the Raft groups on this loop.
        return try await self.environment.blocking(.compute) {
            try self.secrets.sign(request.policies, with: newest)
        }
    }
}
