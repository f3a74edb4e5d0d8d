import ClusterClient
import Cryptography
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import Telemetry

/// Verifies the cluster's Ed25519 signed URLs, for buckets and drives alike, and has meta
/// nodes sign them. An edge holds only public keys.
package final class SignedURLAuthenticator: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    private let keys: URLKeyRing
    private let verified = VerifiedURLs()
    private let allowedCount: Counter
    private let refusedCount: Counter
    private let revokedCount: Counter

    package init(environment: any Environment, cluster: ClusterClient, registry: MetricsRegistry) {
        self.environment = environment
        self.cluster = cluster
        self.keys = URLKeyRing(environment: environment, cluster: cluster)
        self.allowedCount = registry.counter(
            "holdfast_signed_urls_allowed_total", help: "Requests allowed by a signed URL.")
        self.refusedCount = registry.counter(
            "holdfast_signed_urls_refused_total",
            help: "Requests refused because their signed URL did not allow them.")
        self.revokedCount = registry.counter(
            "holdfast_signed_urls_refused_revoked_total",
            help: "Requests refused because their signed URL was revoked.")
    }

    /// Returns the query string of a signed URL for each policy, signed with the current key. The
    /// caller must have checked that the requester may do everything that they allow.
    package func sign(_ policies: [SignedURLPolicy], deadline: Instant) async throws -> [String] {
        var queries: [String] = []
        for batch in policies.batches(of: SignURLRequest.maxPolicies) {
            let answer = try await self.cluster.signURLs(batch, deadline: deadline)
            switch answer {
            case .signed(let signed) where signed.count == batch.count: queries += signed
            case .signed: throw Refusal(.internalError, cause: "wrong number of signed URLs")
            case .noKey: throw Refusal(.unavailable, cause: "no URL signing key exists yet")
            case .invalidPolicy:
                throw Refusal(.invalidArgument, "Cannot create a URL with these parameters")
            }
        }
        return queries
    }

    /// Returns the request's signed URL. Throws 403 unless one of the cluster's keys signed it.
    package func authenticURL(_ exchange: APIExchange) async throws -> SignedURL {
        let query = Array(exchange.head.query ?? [])
        let read = try self.countingRefusals { try SignedURL.read(rawQuery: query) }
        guard let signedURL = read else { throw Refusal(.forbidden) }
        let key = try await self.keys.key(signedURL.policy.keyID, deadline: exchange.deadline)
        try self.countingRefusals { try self.verified.verify(signedURL, by: key) }
        return signedURL
    }

    /// Throws 403 unless an authentic URL allows the request's path, method, client and time. The
    /// caller must still check that it isn't revoked.
    ///
    /// - Parameter rawPath: The request's path in the form of `SignedURLPath`, not decoded.
    package func check(
        _ signedURL: SignedURL, allows rawPath: ArraySlice<UInt8>, _ exchange: APIExchange
    ) throws {
        try self.cluster.clock.requireSynchronized()
        let refusal = signedURL.refusal(
            of: exchange, rawPath: rawPath, at: self.environment.wallClock)
        if let refusal { throw self.refused(refusal) }
    }

    /// Returns whether the key that signed a URL still exists.
    package func hasKey(of signedURL: SignedURL, deadline: Instant) async throws -> Bool {
        try await self.keys.key(signedURL.policy.keyID, deadline: deadline) != nil
    }

    /// Replaces stale keys, or throws.
    package func revalidateKeys(deadline: Instant) async throws {
        try await self.keys.revalidate(deadline: deadline)
    }

    /// Counts a request that a signed URL allows.
    package func allowed() { self.allowedCount.add() }

    /// Counts a refused request, and returns its error.
    package func refused(_ refusal: SignedURLRefusal) -> Refusal {
        self.refusedCount.add()
        if refusal == .staleEpoch || refusal == .revoked { self.revokedCount.add() }
        return Refusal(of: refusal)
    }

    /// Runs a check, and passes its `SignedURLRefusal` through `refused`.
    package func countingRefusals<Value>(_ check: () throws -> Value) throws -> Value {
        do { return try check() } catch let error as SignedURLRefusal { throw self.refused(error) }
    }
}

extension SignedURL {
    /// Returns why the policy doesn't allow a request's path, method, client or time, if so.
    package func refusal(
        of exchange: APIExchange, rawPath: ArraySlice<UInt8>, at now: Timestamp
    ) -> SignedURLRefusal? {
        let (method, client) = (exchange.head.method.description, IPAddress(exchange.clientAddress))
        return self.refusal(of: .init(method: method, rawPath: rawPath, client: client, now: now))
    }
}
