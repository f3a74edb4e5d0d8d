import Catalog
import Cryptography
import ObjectAccess

/// Computes the SHA-1 of a body while it is read, which sync clients and rclone compare. Compares it, too, if the client
/// has said it before.
final class DigestedBody: BodySource {
    private let source: any BodySource
    private let expected: [UInt8]?
    private var digest = SHA1Digest()
    private var result: [UInt8]?
    private let checkAtEnd: () async throws(DAVProblem) -> Void
    /// Why the body was refused after its last byte.
    private(set) var problem: DAVProblem?

    /// - Parameter checkAtEnd: runs after the last byte. If it throws, the bytes are not stored.
    init(
        _ source: any BodySource, expected: [UInt8]? = nil,
        checkAtEnd: @escaping () async throws(DAVProblem) -> Void = {}
    ) {
        self.source = source
        self.expected = expected
        self.checkAtEnd = checkAtEnd
    }

    var verifiedChecksums: [ObjectChecksum] {
        self.source.verifiedChecksums
            + (self.result.map { [ObjectChecksum(algorithm: .sha1, value: $0)] } ?? [])
    }

    func next(upTo limit: Int) async throws(BodyError) -> [UInt8] {
        let bytes = try await self.source.next(upTo: limit)
        try await self.take(bytes[...])
        return bytes
    }

    func read(into bytes: inout [UInt8], at part: Range<Int>) async throws(BodyError) -> Int {
        let count = try await self.source.read(into: &bytes, at: part)
        try await self.take(bytes[part.lowerBound..<(part.lowerBound + count)])
        return count
    }

    private func take(_ bytes: ArraySlice<UInt8>) async throws(BodyError) {
        guard bytes.isEmpty else { return self.digest.update(bytes) }
        guard self.result == nil else { return }
        let result = self.digest.finish()
        self.result = result
        do throws(DAVProblem) {
            if let expected, expected != result { throw StatedSums.mismatch }
            try await self.checkAtEnd()
        } catch {
            self.problem = error
            throw .malformed(error.message)
        }
    }
}
