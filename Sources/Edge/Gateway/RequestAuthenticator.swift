import Catalog
import ClusterClient
import Cryptography
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Synchronization

/// The signer of a request, and what the signature says about the body.
package struct Requester: Sendable {
    package let principal: Principal
    package let payload: SigV4Payload
    /// Verifies the chunks of a signed `aws-chunked` body. It is `nil` if the signature doesn't
    /// allow one.
    package let chain: SigV4ChunkChain?
    /// Whether the URL has a SigV4 signature, which covers its query parameters.
    package let isPresigned: Bool
    /// Whether the signature covers only the parameters in `SigV2Claim.signedParameters`.
    package var isSigV2 = false
}

/// Verifies S3 signatures. Secret keys never reach an edge.
///
/// For Signature Version 4, it fetches the signing key for a date and region from a meta node, and
/// caches it for a second. Version 2 signatures are verified by a meta node, and the result is
/// cached for as long.
package final class RequestAuthenticator: Sendable {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let failures: FailedSignIns
    private let known = TTLCache<KeyName, KnownKey>(
        lifetime: RequestAuthenticator.keyLifetime, maxEntries: 10_000, maxNegativeEntries: 1_000,
        maxBytes: 8 << 20, sizeBytes: { $0.principal.memoryBytes },
        owner: { $0.principal.owner.text })
    /// The results of SigV2 checks, including failures.
    private let proofs = TTLCache<ProofName, SigV2Verdict>(
        lifetime: RequestAuthenticator.keyLifetime, maxEntries: 1_000, maxBytes: 1 << 20,
        sizeBytes: { if case .holds(let principal) = $0 { principal.memoryBytes } else { 0 } },
        owner: { if case .holds(let principal) = $0 { principal.owner.text } else { nil } })

    /// Verified claims, by the checksum of their `repeatedBytes`. They only save parsing: every
    /// request's key, time and signature are still checked.
    private let recent = Mutex([SigV4Claim?](repeating: nil, count: 256))
    /// A claim keeps its whole request head in memory.
    private static let maxRecentHeadBytes = 4 << 10

    /// The cache lifetime. A disabled key may work for this long, and so long may a new key be
    /// refused if a client tried it before it existed.
    private static let keyLifetime: Duration = .seconds(1)
    /// The longest region name that meta nodes accept.
    private static let regionLimitBytes = 64

    private struct KeyName: Hashable {
        let accessKey: String
        let scope: SigV4Scope
    }

    private struct ProofName: Hashable {
        let accessKey: String
        /// The hash of the string to sign, which may be long, followed by the signature.
        let sha256: [UInt8]
    }

    private enum SigV2Verdict {
        case holds(Principal)
        case differs
        case unknownKey
    }

    private typealias KnownKey = (principal: Principal, key: SigV4SigningKey)

    package init(environment: any Environment, cluster: ClusterClient, failures: FailedSignIns) {
        self.failures = failures
        self.environment = environment
        self.cluster = cluster
    }

    private var clock: ClockView { self.cluster.clock }

    /// The time against which signatures and policies are checked.
    package var wallClock: Timestamp { self.environment.wallClock }

    /// Verifies a request's signature. The request is stopped if its key is revoked later.
    ///
    /// - Parameter allowingSigV2Header: Only for the S3 API, since Version 2 signs no parameter of
    ///   the others.
    /// - Throws: A 4xx if the signature is missing or invalid, or 503 if the clock or metadata is
    ///   unavailable.
    package func authenticate(
        _ exchange: APIExchange, allowingSigV2Header: Bool = false
    ) async throws -> Requester {
        do {
            let requester = try await self.verify(exchange, allowingSigV2Header)
            Self.identify(requester.principal, exchange)
            await LoopAccount.awaitTurn()
            return requester
        } catch { throw self.noting(Refusal(of: error), exchange) }
    }

    private static func identify(_ signer: Principal, _ exchange: APIExchange) {
        exchange.user = signer.owner.text
        // Presigned URLs and forms are handed to strangers.
        guard !exchange.head.headers.contains("authorization") else { return }
        exchange.identify(visitorOf: signer.owner.text, link: signer.label)
    }

    private func noting(_ refusal: Refusal, _ exchange: APIExchange) -> Refusal {
        // Clients probe for other signature versions and APIs, which must not get them banned.
        guard refusal.signature?.isWrongCredential != false else { return refusal }
        // A cache node could otherwise have any address banned.
        if refusal.kind == .wrongSignature, !exchange.isFromUntrustedNode {
            self.failures.note(.invalidSignature, from: exchange.clientAddress)
        }
        return refusal
    }

    private func verify(
        _ exchange: APIExchange, _ allowingSigV2Header: Bool
    ) async throws -> Requester {
        var request = SignableRequest(exchange.head)
        request.bucketPrefix = Array(exchange.bucketPrefix)
        if let old = try SigV2Claim.read(request, allowingHeader: allowingSigV2Header) {
            return try await self.authenticate(old, exchange)
        }
        let claim = try SigV4Claim.read(request) { bytes in
            self.recent.withLock { $0[Int(CRC32C.of(bytes)) % $0.count] }
        }
        guard let claim else { throw Refusal(.forbidden) }
        try self.clock.requireSynchronized()
        func verdict(_ key: SigV4SigningKey) -> SigV4Verdict {
            claim.verdict(
                on: request, key: key, now: self.environment.wallClock,
                using: OpenSSLPrimitives())
        }
        // The holder of a known key doesn't queue with unauthenticated clients to reload it.
        let name = KeyName(accessKey: claim.accessKey, scope: claim.scope)
        if self.known.fresh(name, at: self.environment.now) == nil,
            let last = self.known.lastValue(name), case .accepted = verdict(last.key)
        {
            Self.identify(last.principal, exchange)
        }
        var (principal, key) = try await self.key(of: claim.accessKey, claim.scope, for: exchange)
        principal.presignedUntil = claim.expiresSeconds.map { claim.time + .seconds($0) }
        switch verdict(key) {
        case .accepted(let acceptance):
            if let bytes = claim.repeatedBytes, exchange.head.sizeBytes <= Self.maxRecentHeadBytes {
                self.recent.withLock { $0[Int(CRC32C.of(bytes)) % $0.count] = claim }
            }
            if acceptance.isPresigned { try exchange.addSignedParameters() }
            return Requester(
                principal: principal, payload: acceptance.payload,
                chain: SigV4ChunkChain(acceptance, key: key), isPresigned: acceptance.isPresigned)
        case .refused(let refusal): throw Refusal(of: refusal)
        }
    }

    private func authenticate(
        _ claim: SigV2Claim, _ exchange: APIExchange
    ) async throws -> Requester {
        try self.clock.requireSynchronized()
        if let refusal = claim.timeRefusal(now: self.environment.wallClock) {
            throw Refusal(of: refusal)
        }
        let signer = try await self.signer(
            of: claim.accessKey, proving: claim.stringsToSign, claim.signature, for: exchange)
        guard var signer else {
            var refusal = Refusal(.wrongSignature)
            refusal.details = [.init("StringToSign", claim.stringToSign)]
            throw refusal
        }
        signer.presignedUntil = claim.isPresigned ? claim.time : nil
        return Requester(
            principal: signer, payload: claim.payload, chain: nil, isPresigned: false, isSigV2: true
        )
    }

    // MARK: Forms

    /// Returns the signer of a POST policy. It doesn't check that the form satisfies the policy.
    ///
    /// - Parameters:
    ///   - policy: The Base64 policy as it was sent.
    ///   - field: Returns the value of a form field by its lowercased name.
    /// - Throws: A 4xx if the signature is invalid, or 503 if the clock or metadata is unavailable.
    package func signer(
        ofPolicy policy: String, _ field: (String) -> String?, for exchange: APIExchange
    ) async throws -> Principal {
        do {
            let signer = try await self.verify(policy: policy, field, for: exchange)
            Self.identify(signer, exchange)
            return signer
        } catch { throw self.noting(Refusal(of: error), exchange) }
    }

    private func verify(
        policy: String, _ field: (String) -> String?, for exchange: APIExchange
    ) async throws -> Principal {
        try self.clock.requireSynchronized()
        if let accessKey = field("awsaccesskeyid") {
            guard let signature = field("signature").flatMap({ Base64.decode($0) }),
                signature.count == SigV2Claim.signatureBytes
            else { throw Refusal(.wrongSignature) }
            let signer = try await self.signer(
                of: accessKey, proving: [policy], signature, for: exchange)
            guard let signer else { throw Refusal(.wrongSignature) }
            return signer
        }
        let claim = try SigV4FormClaim.read(field)
        let (principal, key) = try await self.key(of: claim.accessKey, claim.scope, for: exchange)
        guard claim.isValid(for: policy, key: key, using: OpenSSLPrimitives()) else {
            throw Refusal(.wrongSignature)
        }
        return principal
    }

    /// Returns the signer, or `nil` if the signature matches no text. The request is stopped if
    /// the key is revoked later.
    private func signer(
        of accessKey: String, proving texts: [String], _ signature: [UInt8],
        for exchange: APIExchange
    ) async throws -> Principal? {
        let find: @Sendable (Instant) async throws -> Principal? = { deadline in
            for text in texts {
                let signer = try await self.signer(
                    of: accessKey, proving: text, signature, deadline: deadline)
                if let signer { return signer }
            }
            return nil
        }
        exchange.requireCredential { try await find($0) != nil }
        return try await find(exchange.deadline)
    }

    private func signer(
        of accessKey: String, proving text: String, _ signature: [UInt8], deadline: Instant
    ) async throws -> Principal? {
        let unknown = SigV4Refusal.unknownAccessKey(accessKey)
        guard let id = AccessKeyID(accessKey) else { throw Refusal(of: unknown) }
        let text = Array(text.utf8)
        guard text.count <= SigV2CheckRequest.textLimitBytes else {
            throw Refusal(.invalidArgument, "The string to sign is too long")
        }
        let name = ProofName(accessKey: accessKey, sha256: SHA256.hash(text + signature))
        let verdict = try await self.proofs.value(name, in: self.environment, deadline: deadline) {
            let proof = try await self.cluster.checkSigV2(
                of: id, over: text, signature: signature, deadline: deadline)
            switch proof {
            case .valid(let key):
                let principal = try await self.principal(of: key, deadline: deadline)
                return principal.map { .holds($0) } ?? .unknownKey
            case .invalid: return .differs
            case .unknownKey: return .unknownKey
            }
        }
        switch verdict {
        case .holds(let principal): return principal
        case .differs: return nil
        case .unknownKey, nil: throw Refusal(of: unknown)
        }
    }

    // MARK: Keys

    /// Returns the key's principal, or `nil` if it has expired, or its owner is disabled or has
    /// changed their password since.
    private func principal(of key: AccessKey, deadline: Instant) async throws -> Principal? {
        let user = try await self.cluster.user(key.owner, deadline: deadline)
        guard user?.isActive != false, !key.isRevoked(by: user),
            key.scope?.hasExpired(at: self.wallClock) != true
        else { return nil }
        return Principal(key, teams: user?.teams ?? [])
    }

    /// Looks up a signing key. The request is stopped if the key is revoked later.
    private func key(
        of name: String, _ scope: SigV4Scope, for exchange: APIExchange
    ) async throws -> (Principal, SigV4SigningKey) {
        let (principal, original) = try await self.key(of: name, scope, deadline: exchange.deadline)
        // A new key may take a revoked key's ID, so the secret must still be the same.
        exchange.requireCredential { deadline in
            let (_, current) = try await self.key(of: name, scope, deadline: deadline)
            return current == original
        }
        return (principal, original)
    }

    private func key(
        of name: String, _ scope: SigV4Scope, deadline: Instant
    ) async throws -> (Principal, SigV4SigningKey) {
        let unknown = SigV4Refusal.unknownAccessKey(name)
        guard let accessKey = AccessKeyID(name),
            scope.region.utf8.count <= Self.regionLimitBytes
        else { throw Refusal(of: unknown) }
        let found = try await self.known.value(
            KeyName(accessKey: name, scope: scope), in: self.environment, deadline: deadline
        ) {
            guard
                let (stored, key) = try await self.cluster.signingKey(
                    of: accessKey, scope: scope, deadline: deadline),
                let principal = try await self.principal(of: stored, deadline: deadline)
            else { return nil }
            return (principal, key)
        }
        guard let found else { throw Refusal(of: unknown) }
        return found
    }
}

extension ClockView {
    /// Checks that this edge's clock can be trusted with the expiry of signatures and signed URLs.
    ///
    /// - Throws: 503 if it can't, so that the client tries another edge.
    package func requireSynchronized() throws {
        guard !self.isSynchronized else { return }
        let offset = self.verdict.offset
        throw Refusal(
            .unavailable,
            cause: offset.map { "the clock is off by \($0)" }
                ?? "the clock has not been checked yet")
    }
}

extension SignableRequest {
    /// Creates the signable form of a request as it was sent.
    package init(_ head: RequestHead) {
        let headers = (0..<head.headers.count).map { index in
            Header(
                String(repairing: head.headers.name(at: index)),
                Array(head.headers.value(at: index)))
        }
        self.init(
            method: head.method.description, rawPath: Array(head.path),
            rawQuery: Array(head.query ?? []), headers: headers)
    }
}
