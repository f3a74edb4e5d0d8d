import ClusterClient
import Cryptography
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import Telemetry

/// Verifies the cluster's Ed25519 signed URLs (links), for buckets and drives alike, and has meta
/// nodes sign them. An edge holds only public keys.
package final class LinkAuthenticator: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    private let keys: LinkKeyRing
    private let recentKeys: RecentLinkKeys
    private let verified = VerifiedLinks()
    private let metrics: LinkMetrics

    package init(environment: any Environment, cluster: ClusterClient, registry: MetricsRegistry) {
        self.environment = environment
        self.cluster = cluster
        self.keys = LinkKeyRing(environment: environment, source: cluster)
        self.recentKeys = RecentLinkKeys(environment: environment, source: cluster)
        self.metrics = LinkMetrics(registry)
    }

    /// Returns the query string of a link for each policy, signed with the current key. The caller
    /// must have checked that the requester may do everything that they allow.
    package func sign(_ policies: [LinkPolicy], deadline: Instant) async throws -> [String] {
        var queries: [String] = []
        for start in stride(from: 0, to: policies.count, by: SignLinkRequest.maxPolicies) {
            let batch = Array(policies[start...].prefix(SignLinkRequest.maxPolicies))
            let answer = try await self.cluster.signLinks(batch, deadline: deadline)
            switch answer {
            case .signed(let signed) where signed.count == batch.count: queries += signed
            case .signed: throw Refusal(.internalError, cause: "wrong number of signed links")
            case .noKey: throw Refusal(.unavailable, cause: "no link signing key exists yet")
            case .invalidPolicy:
                throw Refusal(.invalidArgument, "Cannot create a link with these parameters")
            }
        }
        return queries
    }

    /// Returns the link in the query. Throws 403 unless one of the cluster's keys signed it.
    package func authenticLink(_ exchange: APIExchange) async throws -> Link {
        let read: Link?
        do throws(LinkRefusal) {
            read = try Link.read(rawQuery: Array(exchange.head.query ?? []))
        } catch { throw self.refused(error) }
        guard let link = read else { throw Refusal(.forbidden) }
        guard let key = try await self.key(link.policy.keyID, deadline: exchange.deadline) else {
            throw self.refused(.unknownKey(link.policy.keyID))
        }
        if self.verified.contains(link, by: key) { return link }
        guard link.isAuthentic({ key.isValid(signature: $0, of: $1) }) else {
            throw self.refused(.badSignature)
        }
        self.verified.insert(link, by: key)
        return link
    }

    /// Throws 403 unless an authentic link allows the request's path, method, client and time. The
    /// caller must still check that it isn't revoked.
    ///
    /// - Parameter rawPath: The request's path in the form of `LinkPath`, not decoded.
    package func check(
        _ link: Link, allows rawPath: ArraySlice<UInt8>, _ exchange: APIExchange
    ) throws {
        try self.cluster.clock.requireSynchronized()
        let request = LinkRequest(
            method: exchange.head.method.description, rawPath: rawPath,
            client: IPAddress(exchange.clientAddress), now: self.environment.wallClock)
        if let refusal = link.refusal(of: request) { throw self.refused(refusal) }
    }

    /// Returns whether the key that signed a link still exists.
    package func hasKey(of link: Link, deadline: Instant) async throws -> Bool {
        try await self.key(link.policy.keyID, deadline: deadline) != nil
    }

    /// Replaces stale keys, or throws.
    package func revalidateKeys(deadline: Instant) async throws {
        try await self.keys.revalidate(deadline: deadline)
    }

    /// Counts a request that a link allows.
    package func allowed() { self.metrics.allowed() }

    /// Counts a refused request, and returns its error.
    package func refused(_ refusal: LinkRefusal) -> Refusal {
        self.metrics.refused(refusal)
        return Refusal(of: refusal)
    }

    private func key(_ id: LinkKeyID, deadline: Instant) async throws -> Ed25519PublicKey? {
        if let key = try await self.keys.keys(deadline: deadline)[id] { return key }
        return await self.recentKeys.key(id, deadline: deadline)
    }
}
