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

/// Returns the keys that check one day's signatures.
package protocol SigningKeySource: Sendable {
    /// Nil if there is no such access key, or if it is disabled.
    func signingKey(
        of accessKey: AccessKeyID, scope: SigV4Scope, deadline: Instant
    ) async throws(ClusterFault) -> (owner: OwnerID, key: SigV4SigningKey)?

    /// Whether the key made a signature of version 2 over `text`.
    func sigV2Proof(
        of accessKey: AccessKeyID, over text: [UInt8], signature: [UInt8], deadline: Instant
    ) async throws(ClusterFault) -> SigV2Proof

    /// The owner, if that is a person.
    func person(_ owner: OwnerID, deadline: Instant) async throws(ClusterFault) -> Person?
}

extension ClusterClient: SigningKeySource {
    package func person(
        _ owner: OwnerID, deadline: Instant
    ) async throws(ClusterFault) -> Person? {
        // Nobody can be called by a reserved name, such as that of the first key's owner.
        guard !PersonName.reserved.contains(owner.text), let person = PersonName(owner.text) else {
            return nil
        }
        return try await self.query(PersonQuery(person), deadline: deadline).found
    }
}

/// Finds out who signed a request. For Signature Version 4 it fetches the key of a day and a region
/// from metadata and uses it for a second. A signature of version 2 is checked by a meta node,
/// whose verdict is used for as long. The secrets themselves never reach an edge.
package final class RequestAuthenticator: Sendable {
    private let environment: any Environment
    private let source: any SigningKeySource
    private let clock: ClockView
    private let rules = SigV4Rules()
    private let known = FactCache<KeyName, KnownKey, ClusterFault>(
        lifetime: RequestAuthenticator.keyLifetime, mostFacts: RequestAuthenticator.mostKeys,
        mostAbsences: RequestAuthenticator.mostAbsences)

    private let proofs = FactCache<ProofName, SigV2Verdict, ClusterFault>(
        lifetime: RequestAuthenticator.keyLifetime, mostFacts: RequestAuthenticator.mostProofs,
        mostAbsences: 0)

    /// How long a disabled key may still work, and a new key may be refused if a client tried it
    /// before it was made.
    private static let keyLifetime: Duration = .seconds(1)
    /// Keys remembered together.
    private static let mostKeys = 10_000
    /// Unknown keys remembered together, so that metadata is not asked for each repetition.
    private static let mostAbsences = 1_000
    /// Verdicts on signatures of version 2 remembered together, refusals among them.
    private static let mostProofs = 1_000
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

    package init(
        environment: any Environment, source: any SigningKeySource, clock: ClockView
    ) {
        self.environment = environment
        self.source = source
        self.clock = clock
    }

    /// The time by which signatures and policies are checked.
    package var wallClock: Timestamp { self.environment.wallClock }

    /// Throws if the request has no signature, or an invalid one.
    package func authenticate(_ exchange: DoorExchange) async throws(Refusal) -> Requester {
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
        let (principal, key) = try await self.key(
            of: claim.accessKey, claim.scope, deadline: exchange.deadline)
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
        _ claim: SigV2Claim, _ exchange: DoorExchange
    ) async throws(Refusal) -> Requester {
        try self.clock.mustBeFitForEdges()
        if let refusal = claim.refusalOfTime(now: self.environment.wallClock) {
            throw Refusal(of: refusal)
        }
        let signer = try await self.signer(
            of: claim.accessKey, proving: claim.stringToSign, claim.signature,
            deadline: exchange.deadline)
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
        ofPolicy policy: String, _ field: (String) -> String?, deadline: Instant
    ) async throws(Refusal) -> Principal {
        try self.clock.mustBeFitForEdges()
        if let accessKey = field("awsaccesskeyid") {
            guard let signature = field("signature").flatMap({ Base64.decode($0) }),
                signature.count == SigV2Claim.signatureBytes
            else { throw Refusal(.wrongSignature) }
            let signer = try await self.signer(
                of: accessKey, proving: policy, signature, deadline: deadline)
            guard let signer else { throw Refusal(.wrongSignature) }
            return signer
        }
        let claim: SigV4FormClaim
        do throws(SigV4Refusal) { claim = try SigV4FormClaim.read(field) } catch {
            throw Refusal(of: error)
        }
        let (principal, key) = try await self.key(
            of: claim.accessKey, claim.scope, deadline: deadline)
        guard claim.holds(for: policy, key: key, using: OpenSSLPrimitives()) else {
            throw Refusal(.wrongSignature)
        }
        return principal
    }

    /// Nil if the key did not make the signature.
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
        do throws(ClusterFault) {
            verdict = try await self.proofs.fact(name, in: self.environment, deadline: deadline) {
                () async throws(ClusterFault) -> SigV2Verdict? in
                let proof = try await self.source.sigV2Proof(
                    of: id, over: text, signature: signature, deadline: deadline)
                switch proof {
                case .holds(let owner):
                    let person = try await self.source.person(owner, deadline: deadline)
                    guard person?.isDisabled != true else { return .unknownKey }
                    return .holds(
                        Principal(owner, teams: person?.teams ?? [], accessKey: id))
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

    private func key(
        of name: String, _ scope: SigV4Scope, deadline: Instant
    ) async throws(Refusal) -> (Principal, SigV4SigningKey) {
        let unknown = SigV4Refusal.unknownAccessKey(name)
        guard let accessKey = AccessKeyID(name),
            scope.region.utf8.count <= Self.regionLimitBytes
        else { throw Refusal(of: unknown) }
        let found: KnownKey?
        do throws(ClusterFault) {
            found = try await self.known.fact(
                KeyName(accessKey: name, scope: scope), in: self.environment, deadline: deadline
            ) { () async throws(ClusterFault) -> KnownKey? in
                guard
                    let found = try await self.source.signingKey(
                        of: accessKey, scope: scope, deadline: deadline)
                else { return nil }
                let person = try await self.source.person(found.owner, deadline: deadline)
                // The files of people who are disabled are saved as well.
                guard person?.isDisabled != true || accessKey.isForBackup else { return nil }
                let principal = Principal(
                    found.owner, teams: person?.teams ?? [], accessKey: accessKey)
                return KnownKey(principal: principal, key: found.key)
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
        let headers = (0..<head.fields.count).map { index in
            Header(
                String(decoding: head.fields.name(at: index), as: UTF8.self),
                Array(head.fields.value(at: index)))
        }
        self.init(
            method: head.method.description, rawPath: Array(head.path),
            rawQuery: Array(head.query ?? []), headers: headers)
    }
}
