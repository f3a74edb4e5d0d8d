import Catalog
import ClusterClient
import Cryptography
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Wire

/// An error from serving a call that needs a secret.
private enum SecretError: Error {
    case state(StoreError)
    case unwrap(UnwrapError)

    /// The refusal, after which the caller tries another node.
    var refusal: PeerReply {
        switch self {
        case .state(let error):
            .refused(
                code: MetaCallRefusal.state, message: "cannot read the group's state: \(error)")
        case .unwrap(.keyMissing(let id)):
            .refused(
                code: MetaCallRefusal.masterKeyMissing,
                message: "this node does not have master key \(id)")
        case .unwrap(.damaged):
            .refused(code: MetaCallRefusal.state, message: "cannot unwrap a stored secret")
        }
    }
}

/// Serves the calls that need the master keys.
struct SecretCalls: Sendable {
    private let meta: MetaNode

    init(_ meta: MetaNode) { self.meta = meta }

    private var secrets: MetaSecrets { self.meta.secrets }
    private var environment: any Environment { self.meta.environment }

    func answer(_ request: PeerRequest) async throws(FormatError) -> PeerReply {
        let outcome: Result<any WireMessage, SecretError>
        switch request.kind {
        case MetaCallKind.signingKey:
            outcome = await self.signingKey(try SigningKeyRequest(decoding: request.head))
        case MetaCallKind.checkSigV2:
            outcome = await self.checkSigV2(try SigV2CheckRequest(decoding: request.head))
        case MetaCallKind.bucketKey:
            outcome = await self.bucketKey(try BucketKeyRequest(decoding: request.head))
        case MetaCallKind.generateBucketKey:
            outcome = await self.generateBucketKey(
                try GenerateBucketKeyRequest(decoding: request.head))
        case MetaCallKind.generateCredential:
            outcome = await self.generateCredential(
                try GenerateCredentialRequest(decoding: request.head))
        case MetaCallKind.signLink:
            outcome = await self.signLink(try SignLinkRequest(decoding: request.head))
        case MetaCallKind.heldMasterKeys:
            outcome = .success(HeldMasterKeys(ids: self.secrets.masterKeys.ids))
        default:
            return .refused(
                code: MetaCallRefusal.unknownKind,
                message: "a meta node does not support call \(request.kind)")
        }
        switch outcome {
        case .success(let message): return .response(PeerResponse(head: message.encoded))
        case .failure(let error): return error.refusal
        }
    }

    private func signingKey(
        _ request: SigningKeyRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(request.group, AccessKeyQuery(request.accessKey)) {
            outcome throws(UnwrapError) in
            switch outcome {
            case .answer(.slotNotOwned, _): return SigningKeyResponse.slotNotOwned
            case .answer(let answer, _):
                guard let key = answer.found(by: AccessKeyQuery.self), key.state == .active else {
                    return SigningKeyResponse.absent
                }
                return SigningKeyResponse.found(
                    key.withoutSecret,
                    try self.secrets.signingKey(of: key, scope: request.scope))
            case .refused(let refusal): return SigningKeyResponse.refused(refusal)
            }
        }
    }

    private func checkSigV2(
        _ request: SigV2CheckRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(request.group, AccessKeyQuery(request.accessKey)) {
            outcome throws(UnwrapError) in
            switch outcome {
            case .answer(.slotNotOwned, _): return SigV2CheckResponse.slotNotOwned
            case .answer(let answer, _):
                guard let key = answer.found(by: AccessKeyQuery.self), key.state == .active else {
                    return SigV2CheckResponse.absent
                }
                return try self.secrets.verify(request.signature, over: request.text, by: key)
                    ? SigV2CheckResponse.valid(key.withoutSecret) : SigV2CheckResponse.invalid
            case .refused(let refusal): return SigV2CheckResponse.refused(refusal)
            }
        }
    }

    private func bucketKey(
        _ request: BucketKeyRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(request.group, BucketQuery(request.bucket)) { outcome throws(UnwrapError) in
            switch outcome {
            case .answer(.slotNotOwned, _): return BucketKeyResponse.slotNotOwned
            case .answer(let answer, _):
                guard let bucket = answer.found(by: BucketQuery.self) else {
                    return BucketKeyResponse.noSuchBucket
                }
                return BucketKeyResponse.found(
                    bucket.withoutKey.with(crossOrigin: []), key: try self.secrets.key(of: bucket))
            case .refused(let refusal): return BucketKeyResponse.refused(refusal)
            }
        }
    }

    /// Reads the current master key linearizably, so that a deposed leader cannot use a former one.
    private func generateBucketKey(
        _ request: GenerateBucketKeyRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(.system, MasterKeysQuery()) { outcome throws(UnwrapError) in
            switch outcome {
            case .answer(let answer, _):
                GenerateBucketKeyResponse.generated(
                    try self.secrets.generateBucketKey(
                        for: request.bucket, under: answer.wrappingKey,
                        randomness: self.environment.randomBytes))
            case .refused(let refusal): GenerateBucketKeyResponse.refused(refusal)
            }
        }
    }

    private func generateCredential(
        _ request: GenerateCredentialRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(.system, MasterKeysQuery()) { outcome throws(UnwrapError) in
            switch outcome {
            case .answer(let answer, _):
                GenerateCredentialResponse.generated(
                    try self.secrets.generate(
                        request.credential, under: answer.wrappingKey,
                        randomness: self.environment.randomBytes))
            case .refused(let refusal): GenerateCredentialResponse.refused(refusal)
            }
        }
    }

    /// Signs with the local replica's newest link key, so that any meta node can answer.
    private func signLink(
        _ request: SignLinkRequest
    ) async -> Result<any WireMessage, SecretError> {
        let query = QueryRequest(
            group: .system, freshness: .local, query: AnyQuery(LinkKeysQuery()))
        let keys: [LinkKey]
        switch await self.meta.query(query) {
        case .success(.answer(let answer, _)): keys = answer.found(by: LinkKeysQuery.self) ?? []
        case .success(.refused): keys = []
        case .failure(let failure): return .failure(.state(failure))
        }
        let newest = keys.filter { $0.algorithm == .ed25519 }
            .max { (UInt32($0.id) ?? 0) < (UInt32($1.id) ?? 0) }
        guard let newest else { return .success(SignLinkResponse.noKey) }
        // A batch would stall the Raft groups on this loop.
        return await self.environment.blocking(.compute) {
            do throws(UnwrapError) {
                return .success(try self.secrets.sign(request.policies, with: newest))
            } catch { return .failure(.unwrap(error)) }
        }
    }

    private func read(
        _ group: GroupID, _ query: some Query,
        _ answer: (QueryResponse) throws(UnwrapError) -> any WireMessage
    ) async -> Result<any WireMessage, SecretError> {
        let request = QueryRequest(group: group, freshness: .linearizable, query: AnyQuery(query))
        switch await self.meta.query(request) {
        case .success(let outcome):
            do throws(UnwrapError) { return .success(try answer(outcome)) } catch {
                return .failure(.unwrap(error))
            }
        case .failure(let failure): return .failure(.state(failure))
        }
    }
}

extension CatalogAnswer {
    /// The current master key, or `nil` before one is chosen.
    fileprivate var wrappingKey: MasterKeyID? {
        self.found(by: MasterKeysQuery.self)?.wrapping
    }
}
