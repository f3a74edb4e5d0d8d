import Catalog
import Cryptography
import ObjectAccess

/// Computes a body's content hash while it is read: the SHA-256 of the concatenated SHA-256s of its
/// 4 MiB blocks (Dropbox, "Content hash").
final class HashedBody: BodySource {
    private static let blockBytes = 4 << 20

    private let source: any BodySource
    private var block = SHA256Digest()
    private var blockBytes = 0
    private var hashes: [UInt8] = []

    init(_ source: any BodySource) { self.source = source }

    /// Returns whether the body is a single block. Its content hash then follows from the SHA-256
    /// that every write computes.
    static func isOneBlock(_ stated: DeclaredBody) -> Bool {
        stated.sizeBytes.map { (1...UInt64(Self.blockBytes)).contains($0) } ?? false
    }

    /// The content hash. It is valid once the body has been read to its end.
    var contentHash: [UInt8] {
        SHA256.hash(self.hashes + (self.blockBytes > 0 ? self.block.finish() : []))
    }

    var verifiedChecksums: [ObjectChecksum] { self.source.verifiedChecksums }

    func next(upTo limit: Int) async throws(BodyError) -> [UInt8] {
        let bytes = try await self.source.next(upTo: limit)
        self.update(bytes[...])
        return bytes
    }

    func read(into bytes: inout [UInt8], at part: Range<Int>) async throws(BodyError) -> Int {
        let count = try await self.source.read(into: &bytes, at: part)
        self.update(bytes[part.lowerBound..<(part.lowerBound + count)])
        return count
    }

    private func update(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes
        while !rest.isEmpty {
            let part = rest.prefix(Self.blockBytes - self.blockBytes)
            self.block.update(part)
            self.blockBytes += part.count
            rest = rest.dropFirst(part.count)
            guard self.blockBytes == Self.blockBytes else { continue }
            self.hashes += self.block.finish()
            self.block = SHA256Digest()
            self.blockBytes = 0
        }
    }
}
