import Catalog
import Cryptography
import ObjectAccess

/// A body that computes its SHA-1 as it is read, and verifies it if the client declared one. Sync
/// clients and rclone compare files by this checksum.
package final class SHA1Body: BodySource {
    private let source: any BodySource
    private let expected: [UInt8]?
    private var digest = SHA1Digest()
    private var result: [UInt8]?

    package init(_ source: any BodySource, expected: [UInt8]? = nil) {
        self.source = source
        self.expected = expected
    }

    package var verifiedChecksums: [ObjectChecksum] {
        self.source.verifiedChecksums
            + (self.result.map { [ObjectChecksum(algorithm: .sha1, value: $0)] } ?? [])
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

    private func take(_ bytes: ArraySlice<UInt8>) throws {
        guard bytes.isEmpty else { return self.digest.update(bytes) }
        guard self.result == nil else { return }
        let result = self.digest.finish()
        self.result = result
        if let expected, expected != result { throw ClientChecksums.mismatch }
    }
}
