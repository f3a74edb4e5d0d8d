import Cryptography
import Primitives
import SimulatedRuntime

/// Content, as the numbers of its pieces in a `PieceAlphabet`.
typealias Pieces = [Int]

/// The few pieces of equal size from which `HashWorkload` builds all its files. With so few, the
/// same chunks and blocks recur at other positions, and a file of 12 MiB is a short list.
final class PieceAlphabet {
    static let pieceCount = 8

    let pieceBytes: Int
    private let pieces: [[UInt8]]
    private var hashes: [Pieces: [UInt8]] = [:]

    /// - Parameter pieceBytes: A divisor of the block size.
    init(pieceBytes: Int, _ random: inout SeededGenerator) {
        self.pieceBytes = pieceBytes
        self.pieces = (0..<Self.pieceCount).map { _ in
            // A prime period, so that a misplaced frame or chunk differs.
            var bytes = random.bytes(1021)
            while bytes.count < pieceBytes { bytes += bytes }
            return Array(bytes[..<pieceBytes])
        }
    }

    var piecesPerBlock: Int { HashedContent.blockBytes / self.pieceBytes }

    func size(of content: Pieces) -> Int { content.count * self.pieceBytes }

    func bytes(of content: Pieces) -> [UInt8] {
        content.reduce(into: []) { $0 += self.pieces[$1] }
    }

    func blocks(of content: Pieces) -> [Pieces] { content.batches(of: self.piecesPerBlock) }

    func sha256(of content: Pieces) -> [UInt8] {
        let hash = self.hashes[content] ?? SHA256.hash(self.bytes(of: content))
        self.hashes[content] = hash
        return hash
    }

    func contentHash(of content: Pieces) -> [UInt8] {
        SHA256.hash(self.blocks(of: content).flatMap(self.sha256))
    }
}
