import Cryptography
import Delta
import Primitives
import Testing

/// The search for a remote file's pieces in a local file.
@Suite struct SearchTests {
    private static let pieceBytes = 64

    private static func index(_ remote: [UInt8]) -> PieceIndex {
        let pieces = stride(from: 0, to: remote.count, by: Self.pieceBytes).map { start in
            let piece = Array(remote[start...].prefix(Self.pieceBytes))
            let sum = PieceSum(crc32c: CRC32C.of(piece), sha256: SHA256.hash(piece))
            return PieceIndex.Piece(offset: UInt64(start), sum: sum)
        }
        return PieceIndex(pieces, pieceBytes: Self.pieceBytes)
    }

    /// Checks that every copy is right, and returns the number of bytes in the gaps.
    private static func gapBytes(_ copies: CopyList, to target: [UInt8], from source: [UInt8])
        -> Int
    {
        let segments = copies.segments(of: 0..<UInt64(target.count))
        let built = segments.flatMap { segment in
            let from = segment.source.map { source[Int($0)...] }
            return (from ?? target[Int(segment.target.lowerBound)...]).prefix(segment.target.count)
        }
        #expect(built == target)
        return segments.filter { $0.source == nil }.reduce(0) { $0 + $1.target.count }
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `an edit costs its own bytes and at most two pieces, in both directions`(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        func below(_ limit: Int) -> Int { Int.random(in: 0..<limit, using: &random) }
        func bytes(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8(below(256)) } }
        let old = bytes(4_000 + below(100))
        var new = old
        let (editCount, maxEditBytes) = (below(4), 50)
        for _ in 0..<editCount {
            let start = below(new.count - maxEditBytes)
            new.replaceSubrange(
                start..<start + below(maxEditBytes),
                with: bytes(below(maxEditBytes)))
        }
        // The last piece is short, and is never found.
        let limit = editCount * (maxEditBytes + 2 * Self.pieceBytes) + Self.pieceBytes
        let (ofOld, ofNew) = (Self.index(old), Self.index(new))
        let up = ofOld.copiesFromRemote(ofOld.search(new, at: 0, sha256: SHA256.hash))
        let down = ofNew.copiesFromLocal(ofNew.search(old, at: 0, sha256: SHA256.hash))
        #expect(Self.gapBytes(up, to: new, from: old) < limit)
        #expect(Self.gapBytes(down, to: new, from: old) < limit)
    }

    @Test func `a run of equal pieces becomes one copy`() {
        let zeros = [UInt8](repeating: 0, count: 10 * Self.pieceBytes)
        let index = Self.index(zeros)
        let copies = index.copiesFromRemote(index.search([1] + zeros, at: 0, sha256: SHA256.hash))
        #expect(
            copies.segments(of: 0..<641) == [
                .init(target: 0..<1, source: nil), .init(target: 1..<641, source: 0),
            ])
    }

    @Test func `weak checksums that match at every offset don't cost a hash at every offset`() {
        let zeros = [UInt8](repeating: 0, count: 100 * Self.pieceBytes)
        let weak = CRC32C.of(Array(zeros.prefix(Self.pieceBytes)))
        let piece = PieceIndex.Piece(offset: 0, sum: PieceSum(crc32c: weak, sha256: [1]))
        var hashCount = 0
        let matches = PieceIndex([piece], pieceBytes: Self.pieceBytes).search(zeros, at: 0) {
            hashCount += 1
            return SHA256.hash($0)
        }
        #expect(matches.isEmpty && hashCount == 800)
    }

    @Test(
        arguments: [
            // searched MiB, edits, piece KiB
            (1, 1, 4), (4, 1, 8), (2_048, 1, 128), (2_048, 100, 16), (1 << 20, 1 << 17, 4_096),
        ] as [(UInt64, Int, Int)])
    func `pieces grow with the search and shrink with the edits`(
        mebibytes: UInt64, edits: Int, kibibytes: Int
    ) {
        let size = PieceSum.pieceBytes(searchedBytes: mebibytes << 20, editCount: edits)
        #expect(size == kibibytes << 10)
    }
}
