import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Keys that may be newer than the edge's key ring. A client may use a link right after it was
/// made, even the first link of a new key.
final class YoungLinkKeys: Sendable {
    /// Bounds the questions to metadata that clients with invented key numbers can cause.
    private static let lifetime: Duration = .milliseconds(100)

    private enum Name: Hashable { case all }

    private let environment: any Environment
    private let source: any LinkKeySource
    private let facts = TTLCache<Name, [LinkKey], ClusterError>(
        lifetime: YoungLinkKeys.lifetime, maxFacts: 1, maxAbsences: 0)

    init(environment: any Environment, source: any LinkKeySource) {
        self.environment = environment
        self.source = source
    }

    /// Nil if there is no such key, or if metadata does not answer.
    func key(_ id: LinkKeyID, deadline: Instant) async -> Ed25519PublicKey? {
        do throws(ClusterError) {
            let keys = try await self.facts.fact(.all, in: self.environment, deadline: deadline) {
                () async throws(ClusterError) -> [LinkKey]? in
                try await self.source.linkKeys(deadline: deadline)
            }
            let key = keys?.first { $0.id == id.description && $0.algorithm == .ed25519 }
            return key.flatMap { Ed25519PublicKey(bytes: $0.publicKey) }
        } catch { return nil }
    }
}
