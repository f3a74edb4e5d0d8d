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
    private let recentKeys: RecentURLKeys
    private let verified = VerifiedURLs()
    private let metrics: SignedURLMetrics

    package init(environment: any Environment, cluster: ClusterClient, registry: MetricsRegistry) {
        self.environment = environment
        self.cluster = cluster
        self.keys = URLKeyRing(environment: environment, source: cluster)
        self.recentKeys = RecentURLKeys(environment: environment, source: cluster)
        self.metrics = SignedURLMetrics(registry)
    }

    /// Returns the query string of a signed URL for each policy, signed with the current key. The
    /// caller must have checked that the requester may do everything that they allow.
    package func sign(_ policies: [SignedURLPolicy], deadline: Instant) async throws -> [String] {
        var queries: [String] = []
        for start in stride(from: 0, to: policies.count, by: SignURLRequest.maxPolicies) {
            let batch = Array(policies[start...].prefix(SignURLRequest.maxPolicies))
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
        let read: SignedURL?
        do throws(SignedURLRefusal) {
            read = try SignedURL.read(rawQuery: Array(exchange.head.query ?? []))
        } catch { throw self.refused(error) }
        guard let signedURL = read else { throw Refusal(.forbidden) }
        guard let key = try await self.key(signedURL.policy.keyID, deadline: exchange.deadline)
        else {
            throw self.refused(.unknownKey(signedURL.policy.keyID))
        }
        if self.verified.contains(signedURL, by: key) { return signedURL }
        guard signedURL.isAuthentic({ key.isValid(signature: $0, of: $1) }) else {
            throw self.refused(.badSignature)
        }
        self.verified.insert(signedURL, by: key)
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
        let request = SignedURLRequest(
            method: exchange.head.method.description, rawPath: rawPath,
            client: IPAddress(exchange.clientAddress), now: self.environment.wallClock)
        if let refusal = signedURL.refusal(of: request) { throw self.refused(refusal) }
    }

    /// Returns whether the key that signed a URL still exists.
    package func hasKey(of signedURL: SignedURL, deadline: Instant) async throws -> Bool {
        try await self.key(signedURL.policy.keyID, deadline: deadline) != nil
    }

    /// Replaces stale keys, or throws.
    package func revalidateKeys(deadline: Instant) async throws {
        try await self.keys.revalidate(deadline: deadline)
    }

    /// Counts a request that a signed URL allows.
    package func allowed() { self.metrics.allowed() }

    /// Counts a refused request, and returns its error.
    package func refused(_ refusal: SignedURLRefusal) -> Refusal {
        self.metrics.refused(refusal)
        return Refusal(of: refusal)
    }

    private func key(_ id: URLKeyID, deadline: Instant) async throws -> Ed25519PublicKey? {
        if let key = try await self.keys.keys(deadline: deadline)[id] { return key }
        return await self.recentKeys.key(id, deadline: deadline)
    }
}
