import CachePolicy
import Cryptography
import ObjectAccess
import Signing
import Synchronization

/// A link with a valid signature, and the object that it opens.
final class CachedLink: Sendable {
    let link: Link
    let object: HashedObject

    init(link: Link, object: HashedObject) {
        self.link = link
        self.object = object
    }
}

/// Verified links, keyed by request target.
///
/// A target's signature, policy and object never change, so an edge parses and verifies a hot link
/// once. The key, expiry, method, client network and revocation are still checked for each request.
final class LinkCache: Sendable {
    private static let capacityBytes = 16 << 20
    /// The size of an entry without its target, which is stored both encoded and decoded.
    private static let overheadBytes = 768

    /// Hashes all bytes in one call, whereas an array hashes them one by one.
    private struct Target: Hashable {
        let bytes: ArraySlice<UInt8>

        func hash(into hasher: inout Hasher) {
            self.bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
        }
    }

    private struct Verified {
        let known: CachedLink
        let publicKey: [UInt8]
    }

    private let links = Mutex(SieveCache<Target, Verified>(capacityBytes: LinkCache.capacityBytes))

    /// Returns the link for a request target, if `keys` still has the key that verified it.
    func find(_ target: ArraySlice<UInt8>, in keys: LinkKeyRing.Keys) -> CachedLink? {
        guard let found = self.links.withLock({ $0.value(for: Target(bytes: target)) }),
            keys[found.known.link.policy.keyID]?.bytes == found.publicKey
        else { return nil }
        return found.known
    }

    func insert(
        _ known: CachedLink, verifiedBy key: Ed25519PublicKey, for target: ArraySlice<UInt8>
    ) {
        // Copy the target, because a slice would retain the whole request head.
        let target = Target(bytes: Array(target)[...])
        let verified = Verified(known: known, publicKey: key.bytes)
        self.links.withLock {
            $0.insert(verified, for: target, sizeBytes: 2 * target.bytes.count + Self.overheadBytes)
        }
    }
}
