import Cryptography
import Formats
import ObjectAccess

/// Turns terms into the tokens of one drive, so that its filters reveal no word without its key.
struct WordKey: Sendable {
    private let key: SymmetricKey

    init(_ bucket: OpenBucket) { self.key = bucket.key(for: Array("holdfast search words".utf8)) }

    /// Returns the first 8 bytes of each term's HMAC. Stored filters depend on the result.
    func tokens(of terms: TermList) -> [UInt64] {
        HMACSHA256.truncatedCodes(of: terms.bytes, endingAt: terms.ends, key: self.key.bytes)
    }
}
