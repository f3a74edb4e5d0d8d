import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Synchronization

/// A source of the public keys that verify links.
package protocol LinkKeySource: Sendable {
    func linkKeys(deadline: Instant) async throws -> [LinkKey]
}

extension ClusterClient: LinkKeySource {}

/// Caches the public keys that verify links. If metadata is unavailable, the cached keys are used
/// for up to 5 s, and then all links fail.
final class LinkKeyRing: Sendable {
    typealias Keys = [LinkKeyID: Ed25519PublicKey]

    private static let refreshAge: Duration = .seconds(1)
    private static let lifetime: Duration = .seconds(5)

    private enum Name { case all }

    private let environment: any Environment
    private let source: any LinkKeySource
    private let cache = TTLCache<Name, Keys>(
        lifetime: LinkKeyRing.lifetime, refreshAge: LinkKeyRing.refreshAge, maxEntries: 1,
        maxNegativeEntries: 0)

    init(environment: any Environment, source: any LinkKeySource) {
        self.environment = environment
        self.source = source
    }

    func keys(deadline: Instant) async throws -> Keys {
        let keys = try await self.cache.valueOrStale(
            .all, in: self.environment, deadline: deadline
        ) { deadline in
            Self.usable(try await self.source.linkKeys(deadline: deadline))
        }
        return keys ?? [:]
    }

    /// Replaces stale keys, or throws.
    func revalidate(deadline: Instant) async throws {
        try await self.cache.revalidate(.all, in: self.environment, deadline: deadline) {
            Self.usable(try await self.source.linkKeys(deadline: deadline))
        }
    }

    private static func usable(_ all: [LinkKey]) -> Keys {
        var keys: Keys = [:]
        for key in all {
            guard key.algorithm == .ed25519, let id = UInt32(key.id),
                let publicKey = Ed25519PublicKey(bytes: key.publicKey)
            else { continue }
            keys[LinkKeyID(id)] = publicKey
        }
        return keys
    }
}

/// Caches successful signature checks. Expiry and all other conditions are checked for each
/// request.
final class VerifiedLinks: Sendable {
    /// The cache is cleared when it reaches this many entries, of about 1 KB each.
    private static let maxCount = 8_192

    private struct Name: Hashable {
        let policy: LinkPolicy
        let signature: [UInt8]
        let publicKey: [UInt8]
    }

    private let names = Mutex<Set<Name>>([])

    func contains(_ link: Link, by key: Ed25519PublicKey) -> Bool {
        let name = Name(policy: link.policy, signature: link.signature, publicKey: key.bytes)
        return self.names.withLock { $0.contains(name) }
    }

    func insert(_ link: Link, by key: Ed25519PublicKey) {
        let name = Name(policy: link.policy, signature: link.signature, publicKey: key.bytes)
        self.names.withLock { names in
            if names.count >= Self.maxCount { names.removeAll() }
            names.insert(name)
        }
    }
}
