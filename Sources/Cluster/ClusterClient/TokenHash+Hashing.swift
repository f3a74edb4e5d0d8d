import Catalog
import Cryptography
import Primitives

extension TokenHash {
    /// Hashes a secret token.
    package init(of secret: String) { self.init(of: Array(secret.utf8)) }

    package init(of bytes: [UInt8]) {
        guard let hash = Self(sha256: SHA256.hash(bytes)) else {
            brokenInvariant("a SHA-256 digest has 32 bytes")
        }
        self = hash
    }
}
