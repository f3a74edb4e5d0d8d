import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Looks up keys that are newer than the cached key ring, so that the first signed URL of a new key
/// works immediately.
final class RecentURLKeys: Sendable {
    /// Limits the metadata queries that clients can cause with made-up key IDs.
    private static let lifetime: Duration = .milliseconds(100)

    private enum Name: Hashable { case all }

    private let environment: any Environment
    private let source: any URLKeySource
    private let cache = TTLCache<Name, [URLKey]>(
        lifetime: RecentURLKeys.lifetime, maxEntries: 1, maxNegativeEntries: 0)

    init(environment: any Environment, source: any URLKeySource) {
        self.environment = environment
        self.source = source
    }

    /// Returns the key, or `nil` if it doesn't exist or metadata is unavailable.
    func key(_ id: URLKeyID, deadline: Instant) async -> Ed25519PublicKey? {
        do {
            let keys = try await self.cache.value(.all, in: self.environment, deadline: deadline) {
                try await self.source.urlKeys(deadline: deadline)
            }
            let key = keys?.first { $0.id == id.description && $0.algorithm == .ed25519 }
            return key.flatMap { Ed25519PublicKey(bytes: $0.publicKey) }
        } catch { return nil }
    }
}
