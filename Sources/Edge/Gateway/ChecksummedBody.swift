import Catalog
import IORuntime
import ObjectAccess

/// A body whose declared checksums are verified when its end is read.
///
/// It is for bytes that aren't stored as they are, such as a patch. For the others, use
/// `DeclaredBody.checksums`, which are verified in the pass that encrypts them.
package final class ChecksummedBody: BodySource {
    private let source: any BodySource
    private let environment: any Environment
    private let hasExpectations: Bool
    /// `nil` once the body is verified, or if there is nothing to compute.
    private var verifier: ChecksumVerifier?
    private var computed: [ObjectChecksum] = []

    /// - Parameter recordsSHA1: Whether to compute the SHA-1 even if none is declared.
    package init(
        _ source: any BodySource, expected: DeclaredChecksums, recordsSHA1: Bool = false,
        in environment: any Environment
    ) {
        self.source = source
        self.environment = environment
        self.hasExpectations = !expected.values.isEmpty
        self.verifier = ChecksumVerifier(expecting: expected.values, wantsSHA1: recordsSHA1)
    }

    package var verifiedChecksums: [ObjectChecksum] {
        self.source.verifiedChecksums + self.computed
    }

    package func next(upTo limit: Int) async throws -> [UInt8] {
        let bytes = try await self.source.next(upTo: limit)
        try await self.take(bytes[...])
        return bytes
    }

    package func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        let count = try await self.source.read(into: &bytes, at: part)
        try await self.take(bytes[part.prefix(count)])
        return count
    }

    /// Reads the body only to verify it, if anything is declared.
    package func verify() async throws {
        while self.hasExpectations, try await !self.next(upTo: 8 << 20).isEmpty {}
    }

    /// Hashes the next bytes, off the event loop if they are more than a frame.
    private func take(_ bytes: ArraySlice<UInt8>) async throws {
        guard let before = self.verifier else { return }
        guard !bytes.isEmpty else {
            (self.computed, self.verifier) = (try before.finish(), nil)
            return
        }
        let hash: @Sendable () -> ChecksumVerifier = {
            var verifier = before
            bytes.withUnsafeBytes { verifier.update($0) }
            return verifier
        }
        let isShort = bytes.count <= FrameCodec.frameBytes
        self.verifier = isShort ? hash() : await self.environment.blocking(.compute, hash)
    }
}
