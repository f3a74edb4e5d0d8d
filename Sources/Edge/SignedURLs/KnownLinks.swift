import CachePolicy
import Cryptography
import ObjectAccess
import Signing
import Synchronization

/// A link with a valid signature, and the object that it opens.
final class KnownLink: Sendable {
    let link: Link
    let object: HashedObject

    init(link: Link, object: HashedObject) {
        self.link = link
        self.object = object
    }
}

/// Links that were used before, by the target of their request.
///
/// The signature, the terms and the object of a target never change, so an edge reads and verifies
/// a busy link once. Its key, expiry, method, the client's network and revocation are checked for
/// each request.
final class KnownLinks: Sendable {
    private static let capacityBytes = 16 << 20
    /// The size of an entry besides its target, which it also has in decoded form.
    private static let overheadBytes = 768

    /// Hashed as a whole; an array is hashed byte by byte.
    private struct Target: Hashable {
        let bytes: ArraySlice<UInt8>

        func hash(into hasher: inout Hasher) {
            self.bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
        }
    }

    private struct Proven {
        let known: KnownLink
        let publicKey: [UInt8]
    }

    private let links = Mutex(SieveCache<Target, Proven>(capacityBytes: KnownLinks.capacityBytes))

    /// The link of a request's target, if `keys` still has the key that verified it.
    func find(_ target: ArraySlice<UInt8>, in keys: LinkKeyRing.Keys) -> KnownLink? {
        guard let found = self.links.withLock({ $0.value(for: Target(bytes: target)) }),
            keys[found.known.link.policy.keyID]?.bytes == found.publicKey
        else { return nil }
        return found.known
    }

    func insert(
        _ known: KnownLink, provenBy key: Ed25519PublicKey, for target: ArraySlice<UInt8>
    ) {
        // A copy, because a slice would keep the whole head of the request.
        let target = Target(bytes: Array(target)[...])
        let proven = Proven(known: known, publicKey: key.bytes)
        self.links.withLock {
            $0.insert(proven, for: target, sizeBytes: 2 * target.bytes.count + Self.overheadBytes)
        }
    }
}
