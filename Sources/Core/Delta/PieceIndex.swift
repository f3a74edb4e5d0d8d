internal import CChecksum
import Primitives

/// The pieces of a remote file, indexed for a search at every byte offset of a local file.
///
/// This is rsync's search (Tridgell and Mackerras, 1996). A *piece* is a run of `pieceBytes` bytes.
/// An insertion shifts all later content, so a piece may be at any local offset, and hashing at
/// each would be too slow. A rolling CRC-32C, the *weak* checksum, is tested against `filter` and
/// then `weakSums`. Only a window that passes both is hashed.
public struct PieceIndex: Sendable {
    /// A piece of the remote file.
    @Memberwise public struct Piece: Equatable, Sendable {
        public let offset: UInt64
        public let sum: PieceSum
    }

    /// A place in the local file that has the content of a piece.
    public struct Match: Equatable, Sendable {
        public let localOffset: UInt64
        public let piece: Piece
    }

    /// With this many bits, one offset in 256 passes the filter by chance.
    private static let filterBitsPerPiece = 256
    /// A search gives up once it has hashed its input this many times for weak checksums that
    /// matched by chance. Otherwise a crafted file could cost a hash at every offset.
    private static let maxWastedPasses = 8

    public let pieceBytes: Int
    private let pieces: [Piece]
    /// The position in `pieces` of the first piece with each sum.
    private let positions: [PieceSum: Int]
    private let weakSums: Set<UInt32>
    /// A bit for each value of the weak checksums' low bits. Its size is a power of two.
    private let filter: [UInt64]
    /// What cancels each byte value from the checksum when it leaves the window.
    private let leaving: [UInt32]

    /// - Parameter pieces: In the order of their offsets. A short piece is never found.
    public init(_ pieces: [Piece], pieceBytes: Int) {
        self.pieceBytes = pieceBytes
        self.pieces = pieces
        self.positions = Dictionary(zip(pieces.lazy.map(\.sum), 0...)) { first, _ in first }
        self.weakSums = Set(pieces.lazy.map(\.sum.weak))
        var bitCount = 1 << 16
        while bitCount < min(pieces.count * Self.filterBitsPerPiece, 1 << 26) { bitCount *= 2 }
        var filter = [UInt64](repeating: 0, count: bitCount / 64)
        for piece in pieces {
            let bit = Int(piece.sum.weak) % bitCount
            filter[bit / 64] |= 1 << UInt64(bit % 64)
        }
        self.filter = filter
        // A CRC is affine, so what turns "byte, zeros" into "zeros" works for every window.
        var window = [UInt8](repeating: 0, count: pieceBytes)
        let zeros = CRC32C.of(window)
        self.leaving = (UInt8.min...UInt8.max).map { byte in
            window[0] = byte
            return zeros ^ ~CRC32C.of([0] as [UInt8], after: ~CRC32C.of(window))
        }
    }

    /// Finds pieces in a part of the local file.
    ///
    /// - Parameter offset: The offset of `bytes` in the local file.
    /// - Returns: Matches that don't overlap, in the order of their local offsets.
    public func search(_ bytes: [UInt8], at offset: UInt64, sha256: PieceSum.Hash) -> [Match] {
        bytes.withUnsafeBufferPointer { bytes in
            var matches: [Match] = []
            var (start, next) = (0, 0)
            var wastedBytesLeft = Self.maxWastedPasses * bytes.count
            while let (at, sum) = self.find(in: bytes, from: start, &wastedBytesLeft, sha256),
                let first = self.positions[sum]
            {
                // Among equal pieces, the successor of the last match makes the longest copy.
                let position =
                    next < self.pieces.count && self.pieces[next].sum == sum ? next : first
                matches.append(
                    Match(localOffset: offset + UInt64(at), piece: self.pieces[position]))
                (start, next) = (at + self.pieceBytes, position + 1)
            }
            return matches
        }
    }

    /// Returns the copies that build the local file from the remote one, for an upload.
    public func copiesFromRemote(_ matches: [Match]) -> CopyList {
        var copies = CopyList()
        for match in matches {
            copies.append(from: match.piece.offset, to: match.localOffset, count: self.pieceBytes)
        }
        return copies
    }

    /// Returns the copies that build the remote file from the local one, for a download.
    public func copiesFromLocal(_ matches: [Match]) -> CopyList {
        let offsets = Dictionary(matches.lazy.map { ($0.piece.sum, $0.localOffset) }) { first, _ in
            first
        }
        var copies = CopyList()
        for piece in self.pieces {
            guard let source = offsets[piece.sum] else { continue }
            copies.append(from: source, to: piece.offset, count: self.pieceBytes)
        }
        return copies
    }

    /// Returns the first offset from `start` on at which `bytes` have one of the pieces.
    private func find(
        in bytes: UnsafeBufferPointer<UInt8>, from start: Int, _ wastedBytesLeft: inout Int,
        _ sha256: PieceSum.Hash
    ) -> (offset: Int, sum: PieceSum)? {
        func window(at offset: Int) -> UnsafeRawBufferPointer {
            UnsafeRawBufferPointer(
                rebasing: UnsafeRawBufferPointer(bytes)[offset..<offset + self.pieceBytes])
        }
        let last = bytes.count - self.pieceBytes
        guard start <= last else { return nil }
        var (at, weak) = (start, CRC32C.of(window(at: start)))
        while wastedBytesLeft > 0 {
            at = holdfast_crc32c_roll(
                bytes.baseAddress, at, last, self.pieceBytes, &weak, self.leaving, self.filter,
                UInt32(self.filter.count * 64 - 1))
            guard at <= last else { return nil }
            if self.weakSums.contains(weak) {
                let strong = PieceSum.strong(of: window(at: at), sha256: sha256)
                let sum = PieceSum(weak: weak, strong: strong)
                if self.positions[sum] != nil { return (at, sum) }
                wastedBytesLeft -= self.pieceBytes
            }
            guard at < last else { return nil }
            let entering = UnsafeRawBufferPointer(rebasing: window(at: at + 1).suffix(1))
            weak = ~CRC32C.of(entering, after: ~weak) ^ self.leaving[Int(bytes[at])]
            at += 1
        }
        return nil
    }
}
