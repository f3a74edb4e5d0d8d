import Catalog
import Cryptography

/// Verifies the checksums that a client declares in headers such as `OC-Checksum`, and computes the
/// SHA-1 that is stored for the clients that compare it.
package struct ChecksumVerifier: Sendable {
    package enum Algorithm: String, CaseIterable, Sendable {
        case md5, sha1, sha256, adler32
    }

    private let expected: [Algorithm: [UInt8]]
    private var md5: MD5Digest?
    private var sha1: SHA1Digest?
    private var sha256: SHA256Digest?
    private var adler32: Adler32?

    /// Returns `nil` if there is nothing to compute.
    ///
    /// - Parameter wantsSHA1: Whether to compute the SHA-1 even if none is expected.
    package init?(expecting expected: [Algorithm: [UInt8]], wantsSHA1: Bool) {
        guard wantsSHA1 || !expected.isEmpty else { return nil }
        self.expected = expected
        self.md5 = expected[.md5] == nil ? nil : MD5Digest()
        self.sha1 = expected[.sha1] == nil && !wantsSHA1 ? nil : SHA1Digest()
        self.sha256 = expected[.sha256] == nil ? nil : SHA256Digest()
        self.adler32 = expected[.adler32] == nil ? nil : Adler32()
    }

    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        self.md5?.update(bytes)
        self.sha1?.update(bytes)
        self.sha256?.update(bytes)
        self.adler32?.update(bytes)
    }

    /// Returns the checksums to store with the content.
    ///
    /// - Throws: `AccessError.bodyMismatch` if the content lacks an expected checksum.
    package func finish() throws -> [ObjectChecksum] {
        var computed: [Algorithm: [UInt8]] = [:]
        computed[.md5] = self.md5?.finish()
        computed[.sha1] = self.sha1?.finish()
        computed[.sha256] = self.sha256?.finish()
        computed[.adler32] = self.adler32?.bigEndian
        guard self.expected.allSatisfy({ computed[$0.key] == $0.value }) else {
            throw AccessError.bodyMismatch(.checksum)
        }
        return computed[.sha1].map { [ObjectChecksum(algorithm: .sha1, value: $0)] } ?? []
    }
}

/// The Adler-32 checksum (RFC 1950 §8.2).
package struct Adler32: Sendable {
    private var low: UInt32 = 1
    private var high: UInt32 = 0

    package init() {}

    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        for byte in bytes {
            self.low = (self.low + UInt32(byte)) % 65_521
            self.high = (self.high + self.low) % 65_521
        }
    }

    package var bigEndian: [UInt8] {
        [self.high >> 8, self.high, self.low >> 8, self.low].map { UInt8(truncatingIfNeeded: $0) }
    }
}
