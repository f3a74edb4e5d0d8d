import Catalog
import ClusterClient
import Cryptography
import Gateway
import IORuntime
import ObjectAccess
import Primitives

/// An owner's CloudFront signing key, and the objects that it may grant access to.
struct Signer: Sendable {
    let publicKey: SignerPublicKey
    let grant: URLKeyGrant

    /// Returns `nil` for the cluster's own keys, and for a key that this release can't use.
    init?(_ key: URLKey) {
        guard let grant = key.grant else { return nil }
        do { self.publicKey = try SignerPublicKey(bytes: key.publicKey) } catch {
            return nil
        }
        self.grant = grant
    }
}

/// Caches the keys that verify CloudFront signatures. A removed key keeps working for about a
/// second, or for up to 5 s if metadata is unavailable.
@Memberwise final class SignerKeys: Sendable {
    typealias Signers = [String: Signer]

    /// The keys are refreshed after half of this time.
    private static let lifetime: Duration = .seconds(1)
    private static let maxStaleAge: Duration = .seconds(5)

    private enum Name { case all }

    private let environment: any Environment
    private let cluster: ClusterView
    private let cache = TTLCache<Name, Signers>(
        lifetime: SignerKeys.lifetime, maxStaleAge: SignerKeys.maxStaleAge,
        maxEntries: 1)

    func signers(_ lookups: Lookups) async throws -> Signers {
        let deadline = lookups.deadline
        if lookups.freshness != .cached {
            try await self.cache.revalidate(.all, in: self.environment, deadline: deadline) {
                try await self.fetch(deadline: deadline)
            }
        }
        let signers = try await self.cache.valueOrStale(
            .all, in: self.environment, deadline: deadline
        ) { deadline in
            try await self.fetch(deadline: deadline)
        }
        return signers ?? [:]
    }

    private func fetch(deadline: Instant) async throws -> Signers {
        Self.usable(try await self.cluster.urlKeys(deadline: deadline))
    }

    static func usable(_ keys: [URLKey]) -> Signers {
        var signers: Signers = [:]
        for key in keys { signers[key.id] = Signer(key) }
        return signers
    }
}
