import Catalog
import Cryptography
import ObjectAccess

/// A body whose declared checksums are verified when its end is read.
package final class ChecksummedBody: BodySource {
    /// Nextcloud's sync clients retry the upload when they receive exactly this message.
    private static let mismatch = Refusal(
        .wrongDigest, "The computed checksum does not match the one received from the client.")

    private let source: any BodySource
    private let expected: [DeclaredChecksums.Algorithm: [UInt8]]
    private var md5: MD5Digest?
    private var sha1: SHA1Digest?
    private var sha256: SHA256Digest?
    private var adler32: Adler32?
    private var computed: [DeclaredChecksums.Algorithm: [UInt8]]?

    /// - Parameter recordsSHA1: Whether to compute the SHA-1 even if none is declared.
    package init(
        _ source: any BodySource, expected: DeclaredChecksums = DeclaredChecksums(),
        recordsSHA1: Bool = false
    ) {
        let values = expected.values
        self.source = source
        self.expected = values
        self.md5 = values[.md5] == nil ? nil : MD5Digest()
        self.sha1 = values[.sha1] == nil && !recordsSHA1 ? nil : SHA1Digest()
        self.sha256 = values[.sha256] == nil ? nil : SHA256Digest()
        self.adler32 = values[.adler32] == nil ? nil : Adler32()
    }

    package var verifiedChecksums: [ObjectChecksum] {
        self.source.verifiedChecksums
            + (self.computed?[.sha1].map { [ObjectChecksum(algorithm: .sha1, value: $0)] } ?? [])
    }

    package func next(upTo limit: Int) async throws -> [UInt8] {
        let bytes = try await self.source.next(upTo: limit)
        try self.take(bytes[...])
        return bytes
    }

    package func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        let count = try await self.source.read(into: &bytes, at: part)
        try self.take(bytes[part.lowerBound..<(part.lowerBound + count)])
        return count
    }

    /// Reads the body only to verify it, if anything is declared.
    package func verify() async throws {
        while !self.expected.isEmpty, try await !self.next(upTo: 8 << 20).isEmpty {}
    }

    private func take(_ bytes: ArraySlice<UInt8>) throws {
        guard self.computed == nil else { return }
        self.md5?.update(bytes)
        self.sha1?.update(bytes)
        self.sha256?.update(bytes)
        self.adler32?.update(bytes)
        guard bytes.isEmpty else { return }
        var computed: [DeclaredChecksums.Algorithm: [UInt8]] = [:]
        computed[.md5] = self.md5?.finish()
        computed[.sha1] = self.sha1?.finish()
        computed[.sha256] = self.sha256?.finish()
        computed[.adler32] = self.adler32?.bigEndian
        guard self.expected.allSatisfy({ computed[$0.key] == $0.value }) else {
            throw Self.mismatch
        }
        self.computed = computed
    }
}

/// The Adler-32 checksum (RFC 1950 §8.2).
package struct Adler32 {
    private var low: UInt32 = 1
    private var high: UInt32 = 0

    package init() {}

    package mutating func update(_ bytes: ArraySlice<UInt8>) {
        for byte in bytes {
            self.low = (self.low + UInt32(byte)) % 65_521
            self.high = (self.high + self.low) % 65_521
        }
    }

    package var bigEndian: [UInt8] {
        [self.high >> 8, self.high, self.low >> 8, self.low].map { UInt8(truncatingIfNeeded: $0) }
    }
}
