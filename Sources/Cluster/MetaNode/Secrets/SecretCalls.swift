import Catalog
import ClusterClient
import Cryptography
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Wire

/// Why a call that needs a secret is not answered here.
private enum SecretError: Error {
    case state(StoreError)
    case unwrap(UnwrapError)

    /// The node that asked tries another one.
    var refusal: PeerAnswer {
        switch self {
        case .state(let error):
            .refused(
                code: MetaCallRefusal.state, message: "the state cannot be read: \(error)")
        case .unwrap(.keyMissing(let id)):
            .refused(
                code: MetaCallRefusal.masterKeyMissing,
                message: "master key \(id) is not held here")
        case .unwrap(.damaged):
            .refused(code: MetaCallRefusal.state, message: "a stored secret does not open")
        }
    }
}

/// Answers the calls that need the master keys.
struct SecretCalls: Sendable {
    private let meta: MetaNode

    init(_ meta: MetaNode) { self.meta = meta }

    private var secrets: MetaSecrets { self.meta.secrets }
    private var environment: any Environment { self.meta.environment }

    func answer(_ request: PeerRequest) async throws(FormatError) -> PeerAnswer {
        let outcome: Result<any WireMessage, SecretError>
        switch request.kind {
        case MetaCallKind.signingKey:
            outcome = await self.signingKey(try SigningKeyRequest(decoding: request.head))
        case MetaCallKind.sigV2Proof:
            outcome = await self.sigV2Proof(try SigV2ProofRequest(decoding: request.head))
        case MetaCallKind.bucketKey:
            outcome = await self.bucketKey(try BucketKeyRequest(decoding: request.head))
        case MetaCallKind.makeBucketKey:
            outcome = await self.makeBucketKey(try MakeBucketKeyRequest(decoding: request.head))
        case MetaCallKind.makeCredential:
            outcome = await self.makeCredential(try MakeCredentialRequest(decoding: request.head))
        case MetaCallKind.signLink:
            outcome = await self.signLink(try SignLinkRequest(decoding: request.head))
        case MetaCallKind.heldMasterKeys:
            outcome = .success(HeldMasterKeys(ids: self.secrets.masterKeys.ids))
        default:
            return .refused(
                code: MetaCallRefusal.unknownKind,
                message: "a meta node does not answer calls of kind \(request.kind)")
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
            case .answer(.slotNotOwned, _): return SigningKeyAnswer.slotNotOwned
            case .answer(let answer, _):
                guard let key = answer.found(by: AccessKeyQuery.self), key.state == .active else {
                    return SigningKeyAnswer.absent
                }
                return SigningKeyAnswer.found(
                    key.withoutSecret,
                    try self.secrets.signingKey(of: key, scope: request.scope))
            case .refused(let refusal): return SigningKeyAnswer.refused(refusal)
            }
        }
    }

    private func sigV2Proof(
        _ request: SigV2ProofRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(request.group, AccessKeyQuery(request.accessKey)) {
            outcome throws(UnwrapError) in
            switch outcome {
            case .answer(.slotNotOwned, _): return SigV2ProofAnswer.slotNotOwned
            case .answer(let answer, _):
                guard let key = answer.found(by: AccessKeyQuery.self), key.state == .active else {
                    return SigV2ProofAnswer.absent
                }
                return try self.secrets.holds(request.signature, over: request.text, by: key)
                    ? SigV2ProofAnswer.holds(key.withoutSecret) : SigV2ProofAnswer.differs
            case .refused(let refusal): return SigV2ProofAnswer.refused(refusal)
            }
        }
    }

    private func bucketKey(
        _ request: BucketKeyRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(request.group, BucketQuery(request.bucket)) { outcome throws(UnwrapError) in
            switch outcome {
            case .answer(.slotNotOwned, _): return BucketKeyAnswer.slotNotOwned
            case .answer(let answer, _):
                guard let bucket = answer.found(by: BucketQuery.self) else {
                    return BucketKeyAnswer.noSuchBucket
                }
                return BucketKeyAnswer.found(
                    bucket.withoutKey.with(crossOrigin: []), key: try self.secrets.key(of: bucket))
            case .refused(let refusal): return BucketKeyAnswer.refused(refusal)
            }
        }
    }

    /// Wrapped by the key that is in force in group 0 now. The read is linearizable, so a deposed
    /// leader cannot use a former key.
    private func makeBucketKey(
        _ request: MakeBucketKeyRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(.system, MasterKeysQuery()) { outcome throws(UnwrapError) in
            switch outcome {
            case .answer(let answer, _):
                MakeBucketKeyAnswer.made(
                    try self.secrets.makeBucketKey(
                        for: request.bucket, under: answer.wrappingKey,
                        randomness: self.environment.randomBytes))
            case .refused(let refusal): MakeBucketKeyAnswer.refused(refusal)
            }
        }
    }

    private func makeCredential(
        _ request: MakeCredentialRequest
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(.system, MasterKeysQuery()) { outcome throws(UnwrapError) in
            switch outcome {
            case .answer(let answer, _):
                MakeCredentialAnswer.made(
                    try self.secrets.make(
                        request.credential, under: answer.wrappingKey,
                        randomness: self.environment.randomBytes))
            case .refused(let refusal): MakeCredentialAnswer.refused(refusal)
            }
        }
    }

    /// Signs with the newest link key that this replica has, so any meta node can answer.
    private func signLink(
        _ request: SignLinkRequest
    ) async -> Result<any WireMessage, SecretError> {
        let query = QueryRequest(
            group: .system, freshness: .local, query: AnyQuery(LinkKeysQuery()))
        return await self.read(query) { outcome throws(UnwrapError) in
            guard case .answer(let answer, _) = outcome,
                let keys = answer.found(by: LinkKeysQuery.self),
                let newest = keys.filter({ $0.algorithm == .ed25519 })
                    .max(by: { (UInt32($0.id) ?? 0) < (UInt32($1.id) ?? 0) })
            else { return SignLinkAnswer.noKey }
            return try self.secrets.sign(request.policy, with: newest)
        }
    }

    private func read(
        _ group: GroupID, _ query: some Query,
        _ answer: (QueryAnswer) throws(UnwrapError) -> any WireMessage
    ) async -> Result<any WireMessage, SecretError> {
        await self.read(
            QueryRequest(group: group, freshness: .linearizable, query: AnyQuery(query)), answer)
    }

    private func read(
        _ request: QueryRequest,
        _ answer: (QueryAnswer) throws(UnwrapError) -> any WireMessage
    ) async -> Result<any WireMessage, SecretError> {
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
    /// The master key in force. Nil before the first was chosen.
    fileprivate var wrappingKey: MasterKeyID? {
        self.found(by: MasterKeysQuery.self)?.wrapping
    }
}
