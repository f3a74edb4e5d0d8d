import Catalog
import ClusterClient
import Cryptography
import Gateway
import IORuntime
import ObjectAccess
import Primitives
import Signing
import Synchronization

/// Returns the public halves of link keys.
package protocol LinkKeySource: Sendable {
    func linkKeys(deadline: Instant) async throws(ClusterError) -> [LinkKey]
}

extension ClusterClient: LinkKeySource {}

/// The public keys by which an edge verifies links. If metadata does not answer, a removed key
/// works for 5 s; then no link does.
final class LinkKeyRing: Sendable {
    typealias Keys = [LinkKeyID: Ed25519PublicKey]

    private static let renewalAge: Duration = .seconds(1)
    private static let lifetime: Duration = .seconds(5)

    private enum Name { case all }

    private let environment: any Environment
    private let source: any LinkKeySource
    private let facts = TTLCache<Name, Keys, ClusterError>(
        lifetime: LinkKeyRing.lifetime, renewalAge: LinkKeyRing.renewalAge, maxFacts: 1,
        maxAbsences: 0)

    init(environment: any Environment, source: any LinkKeySource) {
        self.environment = environment
        self.source = source
    }

    func keys(deadline: Instant) async throws(Refusal) -> Keys {
        do throws(ClusterError) {
            let keys = try await self.facts.factOrLast(
                .all, in: self.environment, deadline: deadline
            ) {
                (deadline) async throws(ClusterError) -> Keys? in
                Self.usable(try await self.source.linkKeys(deadline: deadline))
            }
            return keys ?? [:]
        } catch { throw Refusal(of: error) }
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

/// Links whose signatures are valid, which never changes. Expiry and everything else are checked
/// for each request.
final class ProvenLinks: Sendable {
    /// Remembered together; when there are more, all are forgotten. About 1 KB each.
    private static let most = 8_192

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
            if names.count >= Self.most { names.removeAll() }
            names.insert(name)
        }
    }
}
