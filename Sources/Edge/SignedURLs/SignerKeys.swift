import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// An owner's own key, and what it may open.
struct Signer: Sendable {
    let publicKey: SignerPublicKey
    let grant: LinkKeyGrant

    /// Nil for the cluster's own keys, and for a key that this release cannot use.
    init?(_ key: LinkKey) {
        guard let grant = key.grant else { return nil }
        do throws(SignerKeyError) {
            self.publicKey = try SignerPublicKey(bytes: key.publicKey)
        } catch {
            return nil
        }
        self.grant = grant
    }
}

/// The keys by which an edge verifies links for CloudFront. A removed key works for a second, or
/// for 5 s if metadata does not answer.
final class SignerKeys: Sendable {
    typealias Signers = [String: Signer]

    /// The keys are renewed from half of it on.
    private static let lifetime: Duration = .seconds(2)
    private static let lastAnswerLifetime: Duration = .seconds(5)

    private enum Name { case all }

    private let environment: any Environment
    private let source: any LinkKeySource
    private let facts = TTLCache<Name, Signers, ClusterError>(
        lifetime: SignerKeys.lifetime, lastAnswerLifetime: SignerKeys.lastAnswerLifetime,
        maxFacts: 1, maxAbsences: 0)

    init(environment: any Environment, source: any LinkKeySource) {
        self.environment = environment
        self.source = source
    }

    func signers(deadline: Instant) async throws(ClusterError) -> Signers {
        let timeout = min(deadline, self.environment.now + MetadataSilence.timeout)
        let signers = try await self.facts.factOrLast(
            .all, in: self.environment, deadline: timeout
        ) {
            (deadline) async throws(ClusterError) -> Signers? in
            var signers: Signers = [:]
            for key in try await self.source.linkKeys(deadline: deadline) {
                signers[key.id] = Signer(key)
            }
            return signers
        }
        return signers ?? [:]
    }
}
