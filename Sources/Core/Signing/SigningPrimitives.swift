/// The cryptographic functions that signing needs, injected so that this module needs no library.
public protocol SigningPrimitives: Sendable {
    /// Returns the 32-byte SHA-256 digest.
    func sha256(_ bytes: [UInt8]) -> [UInt8]
    /// Returns the 32-byte HMAC-SHA256.
    func hmacSHA256(_ bytes: [UInt8], key: [UInt8]) -> [UInt8]
}

/// Compares in a time that depends only on the lengths, to prevent timing attacks on signatures.
func equalInConstantTime(_ a: [UInt8], _ b: [UInt8]) -> Bool {
    guard a.count == b.count else { return false }
    var difference: UInt8 = 0
    for position in a.indices { difference |= a[position] ^ b[position] }
    return difference == 0
}
