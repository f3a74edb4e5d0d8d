import Cryptography
import ObjectAccess

/// Turns terms into the tokens of one drive, so that its filters reveal no word without its key.
struct WordKey: Sendable {
    private let key: SymmetricKey

    init(_ bucket: OpenBucket) { self.key = bucket.key(for: Array("holdfast search words".utf8)) }

    /// Returns the first 8 bytes of each term's HMAC. Stored filters depend on the result.
    func tokens(of terms: [[UInt8]]) -> [UInt64] {
        terms.map { term in
            HMACSHA256.authenticate(term, key: self.key.bytes)
                .withUnsafeBytes { UInt64(littleEndian: $0.loadUnaligned(as: UInt64.self)) }
        }
    }
}
