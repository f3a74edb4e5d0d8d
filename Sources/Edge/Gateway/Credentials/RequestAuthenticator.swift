import Catalog
import ClusterClient
import Cryptography
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Synchronization

/// Looks up access keys for S3 signatures. Secret keys never reach an edge.
///
/// For Signature Version 4, it fetches the signing key for a date and region from a meta node, and
/// caches it for a second. Version 2 signatures are verified by a meta node, and the result is
/// cached for as long.
final class RequestAuthenticator: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    let failures: FailedSignIns
    private let known = TTLCache<KeyName, Result<KnownKey, Denial>>(
        lifetime: RequestAuthenticator.keyLifetime, maxEntries: 10_000, maxNegativeEntries: 1_000,
        maxBytes: 8 << 20,
        sizeBytes: { if case .success(let key) = $0 { key.principal.memoryBytes } else { 0 } },
        owner: { if case .success(let key) = $0 { key.principal.owner.text } else { nil } })
    /// The results of SigV2 checks, including failures.
    private let proofs = TTLCache<ProofName, SigV2Verdict>(
        lifetime: RequestAuthenticator.keyLifetime, maxEntries: 1_000, maxBytes: 1 << 20,
        sizeBytes: { if case .holds(let principal) = $0 { principal.memoryBytes } else { 0 } },
        owner: { if case .holds(let principal) = $0 { principal.owner.text } else { nil } })

    /// Verified signatures, by the checksum of their `repeatedBytes`. They only save parsing: every
    /// request's key, time and signature are still checked.
    private let recent = Mutex([ParsedSigV4?](repeating: nil, count: 256))
    /// A parsed signature keeps its whole request head in memory.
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
        case denied(Denial)
    }

    typealias KnownKey = (principal: Principal, key: SigV4SigningKey)

    init(environment: any Environment, cluster: ClusterClient, failures: FailedSignIns) {
        self.failures = failures
        self.environment = environment
        self.cluster = cluster
    }

    // MARK: Version 4

    func parse(_ request: SignableRequest) throws -> ParsedSigV4? {
        try ParsedSigV4.read(request) { bytes in
            self.recent.withLock { $0[Int(CRC32C.of(bytes)) % $0.count] }
        }
    }

    /// Keeps a verified signature, so that the client's next one needn't be parsed.
    func remember(_ parsed: ParsedSigV4, of head: RequestHead) {
        guard let bytes = parsed.repeatedBytes, head.sizeBytes <= Self.maxRecentHeadBytes else {
            return
        }
        self.recent.withLock { $0[Int(CRC32C.of(bytes)) % $0.count] = parsed }
    }

    /// Returns the last known signing key, if it must now be loaded again.
    ///
    /// It may have been revoked, so it must not authorize anything. It only decides who is charged
    /// for the reload: a request that it verifies doesn't queue with unauthenticated clients.
    func outdatedKey(_ name: String, _ scope: SigV4Scope) -> KnownKey? {
        let name = KeyName(accessKey: name, scope: scope)
        guard self.known.fresh(name, at: self.environment.now) == nil,
            case .success(let last) = self.known.lastValue(name)
        else { return nil }
        return last
    }

    /// Looks up a signing key.
    ///
    /// - Throws: 403 if the access key is unknown, or has ended.
    func key(_ name: String, _ scope: SigV4Scope, deadline: Instant) async throws -> KnownKey {
        guard let id = AccessKeyID(name), scope.region.utf8.count <= Self.regionLimitBytes else {
            throw Self.refusal(of: name)
        }
        let found = try await self.known.value(
            KeyName(accessKey: name, scope: scope), in: self.environment, deadline: deadline
        ) {
            let found = try await self.cluster.signingKey(of: id, scope: scope, deadline: deadline)
            guard let (stored, key) = found else { return nil }
            return try await self.cluster.principal(
                of: stored, in: self.environment, deadline: deadline
            ).map { ($0, key) }
        }
        switch found {
        case .success(let key): return key
        case .failure(let denial): throw Self.refusal(of: name, denial)
        case nil: throw Self.refusal(of: name)
        }
    }

    // MARK: Version 2

    /// Returns the signer of a text, or `nil` if the signature differs.
    ///
    /// - Throws: 403 if the access key is unknown, or has ended.
    func signer(
        _ accessKey: String, of text: String, _ signature: [UInt8], deadline: Instant
    ) async throws -> Principal? {
        guard let id = AccessKeyID(accessKey) else { throw Self.refusal(of: accessKey) }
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
                switch try await self.cluster.principal(
                    of: key, in: self.environment, deadline: deadline)
                {
                case .success(let principal): return .holds(principal)
                case .failure(let denial): return .denied(denial)
                }
            case .invalid: return .differs
            case .unknownKey: return .denied(.unknown(.accessKey(accessKey)))
            }
        }
        switch verdict {
        case .holds(let principal): return principal
        case .differs: return nil
        case .denied(let denial): throw Self.refusal(of: accessKey, denial)
        case nil: throw Self.refusal(of: accessKey)
        }
    }

    // MARK: Keys

    /// Anybody can name a key, so every one that doesn't work is called unknown.
    static func refusal(of key: String, _ denial: Denial? = nil) -> Refusal {
        Refusal(of: SigV4Refusal.unknownAccessKey(key)).because(denial ?? .unknown(.accessKey(key)))
    }
}

extension ClusterClient {
    /// Returns who a key acts as, or why it no longer works.
    func principal(of key: AccessKey, in environment: any Environment, deadline: Instant)
        async throws -> Result<Principal, Denial>
    {
        let user = try await self.user(key.owner, deadline: deadline)
        var end = user?.inactivity
        if key.isRevoked(by: user) { end = end ?? .passwordChanged }
        if key.scope?.hasExpired(at: environment.wallClock) == true { end = end ?? .expired }
        if let end { return .failure(.ended(.accessKey(key.id.text), of: key.owner.text, end)) }
        return .success(Principal(key, teams: user?.teams ?? []))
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
