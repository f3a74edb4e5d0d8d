import Catalog
import Cryptography
import ObjectAccess

/// Computes the content hash of a body while it is read: the SHA-256 of the SHA-256s of each 4 MiB
/// (Dropbox, "Content hash").
final class HashedBody: BodySource {
    private static let blockBytes = 4 << 20

    private let source: any BodySource
    private var block = SHA256Digest()
    private var blockBytes = 0
    private var hashes: [UInt8] = []

    init(_ source: any BodySource) { self.source = source }

    /// The content hash of such a body follows from its SHA-256, which every write computes.
    static func isOneBlock(_ stated: StatedBody) -> Bool {
        stated.sizeBytes.map { (1...UInt64(Self.blockBytes)).contains($0) } ?? false
    }

    /// Of the whole body, once it was read to its end.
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
