import Cryptography
import Primitives

/// The content of a file, identified by the files API's `content_hash`.
struct HashedContent: Hashable, CustomStringConvertible {
    static let blockBytes = 4 << 20
    static let empty = HashedContent([])

    /// The beginning of the hash, and the size in bytes.
    let description: String
    let sizeBytes: Int

    init(hash: String, sizeBytes: Int) {
        self.description = "\(hash.prefix(12))+\(sizeBytes)"
        self.sizeBytes = sizeBytes
    }

    init(_ bytes: [UInt8]) {
        self.init(hash: Hex.encode(Self.hash(of: bytes)), sizeBytes: bytes.count)
    }

    static func hash(of bytes: [UInt8]) -> [UInt8] {
        let blocks = bytes.batches(of: Self.blockBytes).flatMap { SHA256.hash($0) }
        return SHA256.hash(blocks)
    }
}
