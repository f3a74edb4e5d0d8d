import Catalog
import ClusterClient
import Cryptography
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Who signed a request, and what its signature says of the body.
package struct Requester: Sendable {
    package let principal: Principal
    package let payload: SigV4Payload
    /// Checks the chunks of a signed `aws-chunked` body; nil if the request's signature allows
    /// none.
    package let chain: SigV4ChunkChain?
    /// Whether the URL has a signature of version 4, which covers the URL's parameters.
    package let isPresigned: Bool
}

/// Finds out who signed a request. For Signature Version 4 it fetches the key of a day and a region
/// from metadata and uses it for a second. A signature of version 2 is checked by a meta node,
/// whose verdict is used for as long. The secrets themselves never reach an edge.
package final class RequestAuthenticator: Sendable {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let rules = SigV4Rules()
    private let known = TTLCache<KeyName, KnownKey, ClusterError>(
        lifetime: RequestAuthenticator.keyLifetime, maxFacts: RequestAuthenticator.maxKeys,
        maxAbsences: RequestAuthenticator.maxAbsences)

    private let proofs = TTLCache<ProofName, SigV2Verdict, ClusterError>(
        lifetime: RequestAuthenticator.keyLifetime, maxFacts: RequestAuthenticator.maxProofs,
        maxAbsences: 0)

    /// How long a disabled key may still work, and a new key may be refused if a client tried it
    /// before it was made.
    private static let keyLifetime: Duration = .seconds(1)
    /// Keys remembered together.
    private static let maxKeys = 10_000
    /// Unknown keys remembered together, so that metadata is not asked for each repetition.
    private static let maxAbsences = 1_000
    /// Verdicts on signatures of version 2 remembered together, refusals among them.
    private static let maxProofs = 1_000
    /// The longest name of a region that meta nodes accept.
    private static let regionLimitBytes = 64

    private struct KeyName: Hashable {
        let accessKey: String
        let scope: SigV4Scope
    }

    private struct ProofName: Hashable {
        let accessKey: String
        /// Of the text, which may be long, followed by the signature.
        let sha256: [UInt8]
    }

    private enum SigV2Verdict {
        case holds(Principal)
        case differs
        case unknownKey
    }

    private struct KnownKey {
        let principal: Principal
        let key: SigV4SigningKey
    }

    package init(environment: any Environment, cluster: ClusterClient) {
        self.environment = environment
        self.cluster = cluster
    }

    private var clock: ClockView { self.cluster.clock }

    /// The time by which signatures and policies are checked.
    package var wallClock: Timestamp { self.environment.wallClock }

    /// Throws if the request has no signature, or an invalid one.
    package func authenticate(_ exchange: APIExchange) async throws(Refusal) -> Requester {
        var request = SignableRequest(exchange.head)
        request.bucketPrefix = Array(exchange.bucketPrefix)
        let old: SigV2Claim?
        let new: SigV4Claim?
        do throws(SigV4Refusal) {
            old = try SigV2Claim.read(request)
            new = old == nil ? try SigV4Claim.read(request, rules: self.rules) : nil
        } catch { throw Refusal(of: error) }
        if let old { return try await self.authenticate(old, exchange) }
        guard let claim = new else { throw Refusal(.forbidden) }
        try self.clock.mustBeFitForEdges()
        let (principal, key) = try await self.key(of: claim.accessKey, claim.scope, for: exchange)
        let verdict = claim.verdict(
            on: request, key: key, now: self.environment.wallClock, rules: self.rules,
            using: OpenSSLPrimitives())
        switch verdict {
        case .accepted(let acceptance):
            if acceptance.isPresigned { try exchange.addSignedParameters() }
            return Requester(
                principal: principal, payload: acceptance.payload,
                chain: SigV4ChunkChain(acceptance, key: key), isPresigned: acceptance.isPresigned)
        case .refused(let refusal): throw Refusal(of: refusal)
        }
    }

    private func authenticate(
        _ claim: SigV2Claim, _ exchange: APIExchange
    ) async throws(Refusal) -> Requester {
        try self.clock.mustBeFitForEdges()
        if let refusal = claim.refusalOfTime(now: self.environment.wallClock) {
            throw Refusal(of: refusal)
        }
        let signer = try await self.signer(
            of: claim.accessKey, proving: claim.stringToSign, claim.signature, for: exchange)
        guard let signer else {
            var refusal = Refusal(.wrongSignature)
            refusal.details = [.init("StringToSign", claim.stringToSign)]
            throw refusal
        }
        return Requester(principal: signer, payload: .unsigned, chain: nil, isPresigned: false)
    }

    // MARK: Forms

    /// Who signed the policy of a browser's form. This does not check whether the policy allows the
    /// form.
    ///
    /// - Parameters:
    ///   - policy: in Base64, as it was sent.
    ///   - field: the value of a form's field, by its name in lower case.
    package func signer(
        ofPolicy policy: String, _ field: (String) -> String?, for exchange: APIExchange
    ) async throws(Refusal) -> Principal {
        try self.clock.mustBeFitForEdges()
        if let accessKey = field("awsaccesskeyid") {
            guard let signature = field("signature").flatMap({ Base64.decode($0) }),
                signature.count == SigV2Claim.signatureBytes
            else { throw Refusal(.wrongSignature) }
            let signer = try await self.signer(
                of: accessKey, proving: policy, signature, for: exchange)
            guard let signer else { throw Refusal(.wrongSignature) }
            return signer
        }
        let claim: SigV4FormClaim
        do throws(SigV4Refusal) { claim = try SigV4FormClaim.read(field) } catch {
            throw Refusal(of: error)
        }
        let (principal, key) = try await self.key(of: claim.accessKey, claim.scope, for: exchange)
        guard claim.holds(for: policy, key: key, using: OpenSSLPrimitives()) else {
            throw Refusal(.wrongSignature)
        }
        return principal
    }

    /// Nil if the key did not make the signature. The request stops if the key is revoked later.
    private func signer(
        of accessKey: String, proving text: String, _ signature: [UInt8], for exchange: APIExchange
    ) async throws(Refusal) -> Principal? {
        exchange.requireCredential {
            try await self.signer(of: accessKey, proving: text, signature, deadline: $0) != nil
        }
        return try await self.signer(
            of: accessKey, proving: text, signature, deadline: exchange.deadline)
    }

    private func signer(
        of accessKey: String, proving text: String, _ signature: [UInt8], deadline: Instant
    ) async throws(Refusal) -> Principal? {
        let unknown = SigV4Refusal.unknownAccessKey(accessKey)
        guard let id = AccessKeyID(accessKey) else { throw Refusal(of: unknown) }
        let text = Array(text.utf8)
        guard text.count <= SigV2ProofRequest.textLimitBytes else {
            throw Refusal(.invalidArgument, "What was signed is too long")
        }
        let name = ProofName(accessKey: accessKey, sha256: SHA256.hash(text + signature))
        let verdict: SigV2Verdict?
        do throws(ClusterError) {
            verdict = try await self.proofs.fact(name, in: self.environment, deadline: deadline) {
                () async throws(ClusterError) -> SigV2Verdict? in
                let proof = try await self.cluster.sigV2Proof(
                    of: id, over: text, signature: signature, deadline: deadline)
                switch proof {
                case .holds(let key):
                    let principal = try await self.principal(of: key, deadline: deadline)
                    return principal.map { .holds($0) } ?? .unknownKey
                case .differs: return .differs
                case .unknownKey: return .unknownKey
                }
            }
        } catch { throw Refusal(of: error) }
        switch verdict {
        case .holds(let principal): return principal
        case .differs: return nil
        case .unknownKey, nil: throw Refusal(of: unknown)
        }
    }

    // MARK: Keys

    /// Who acts with a key; `nil` if its owner is disabled or has got a new password since.
    private func principal(
        of key: AccessKey, deadline: Instant
    ) async throws(ClusterError) -> Principal? {
        let user = try await self.cluster.user(key.owner, deadline: deadline)
        // Backups include the files of disabled users.
        guard user?.isDisabled != true || key.id.isForBackup, !key.isRevoked(by: user) else {
            return nil
        }
        return Principal(key, teams: user?.teams ?? [])
    }

    /// Looks up a key for a request, which stops if the key is revoked later.
    private func key(
        of name: String, _ scope: SigV4Scope, for exchange: APIExchange
    ) async throws(Refusal) -> (Principal, SigV4SigningKey) {
        exchange.requireCredential { deadline in
            _ = try await self.key(of: name, scope, deadline: deadline)
            return true
        }
        return try await self.key(of: name, scope, deadline: exchange.deadline)
    }

    private func key(
        of name: String, _ scope: SigV4Scope, deadline: Instant
    ) async throws(Refusal) -> (Principal, SigV4SigningKey) {
        let unknown = SigV4Refusal.unknownAccessKey(name)
        guard let accessKey = AccessKeyID(name),
            scope.region.utf8.count <= Self.regionLimitBytes
        else { throw Refusal(of: unknown) }
        let found: KnownKey?
        do throws(ClusterError) {
            found = try await self.known.fact(
                KeyName(accessKey: name, scope: scope), in: self.environment, deadline: deadline
            ) { () async throws(ClusterError) -> KnownKey? in
                guard
                    let (stored, key) = try await self.cluster.signingKey(
                        of: accessKey, scope: scope, deadline: deadline),
                    let principal = try await self.principal(of: stored, deadline: deadline)
                else { return nil }
                return KnownKey(principal: principal, key: key)
            }
        } catch { throw Refusal(of: error) }
        guard let found else { throw Refusal(of: unknown) }
        return (found.principal, found.key)
    }
}

extension ClockView {
    /// Throws unless this edge's clock is known to be right. It checks the times of signatures and
    /// links, and the client can use another edge.
    package func mustBeFitForEdges() throws(Refusal) {
        guard !self.isFitForEdges else { return }
        let offset = self.verdict.offset
        throw Refusal(
            .unavailable,
            cause: offset.map { "the clock is off by \($0)" } ?? "the time is not known yet")
    }
}

extension SignableRequest {
    /// The request as it was sent.
    package init(_ head: RequestHead) {
        let headers = (0..<head.headers.count).map { index in
            Header(
                String(decoding: head.headers.name(at: index), as: UTF8.self),
                Array(head.headers.value(at: index)))
        }
        self.init(
            method: head.method.description, rawPath: Array(head.path),
            rawQuery: Array(head.query ?? []), headers: headers)
    }
}
