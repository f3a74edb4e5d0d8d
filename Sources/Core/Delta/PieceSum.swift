// Delta finds what two files have in common when they are on different machines, by rsync's
// algorithm (Tridgell and Mackerras, "The rsync algorithm", 1996).
//
// The server cuts its file into pieces and sends a `PieceSum` for each. The client searches its own
// file for these pieces with a `PieceIndex`, in both directions of transfer. It then splits each
// block that must travel into copies and gaps (`CopyList`). An upload sends them as a `Patch`, and
// a download fetches only the gaps.

import Primitives

/// The checksums that identify a piece of a file.
///
/// Two different pieces can have the same sums, so whatever is assembled from pieces must be
/// verified by a full hash.
public struct PieceSum: Hashable, Sendable {
    /// A function that computes SHA-256, which cores can't import.
    public typealias Hash = (UnsafeRawBufferPointer) -> [UInt8]

    /// The size of the encoding: `weak` and `strong`, both big-endian.
    public static let encodedBytes = 12
    /// The piece sizes that an edge offers. Only powers of two are valid, so that no piece spans
    /// two blocks.
    public static let pieceSizes = (4 << 10)...(4 << 20)

    /// The piece's CRC-32C, which can be computed over a rolling window.
    public let weak: UInt32
    /// The first eight bytes of the piece's SHA-256, as a big-endian number.
    public let strong: UInt64

    init(weak: UInt32, strong: UInt64) {
        self.weak = weak
        self.strong = strong
    }

    /// Creates the sums of a piece from its CRC-32C and SHA-256.
    public init(crc32c: UInt32, sha256: [UInt8]) {
        self.init(weak: crc32c, strong: Self.strong(ofDigest: sha256))
    }

    public func encode(into writer: inout ByteWriter) {
        writer.writeBigEndian(self.weak)
        writer.writeBigEndian(self.strong)
    }

    /// Decodes consecutive sums.
    ///
    /// - Throws: `FormatError.truncated` if the last sum is incomplete.
    public static func decode(_ bytes: [UInt8]) throws(FormatError) -> [Self] {
        var reader = ByteReader(bytes)
        var sums: [Self] = []
        sums.reserveCapacity(bytes.count / Self.encodedBytes)
        while reader.remaining > 0 {
            sums.append(Self(weak: try reader.readBigEndian(), strong: try reader.readBigEndian()))
        }
        return sums
    }

    /// Chooses the piece size for a search, which is a power of two in `pieceSizes`.
    ///
    /// Each piece costs its sums, and each edit costs about one piece. The total is smallest at
    /// the square root of `encodedBytes * searchedBytes / editCount`.
    public static func pieceBytes(searchedBytes: UInt64, editCount: Int) -> Int {
        let best = Double(Self.encodedBytes) * Double(searchedBytes) / Double(max(1, editCount))
        var size = Self.pieceSizes.lowerBound
        while size < Self.pieceSizes.upperBound,
            Double(2 * size * size) < best || searchedBytes / UInt64(size) > Self.maxPieces
        {
            size *= 2
        }
        return size
    }

    /// Bounds the memory of a search to some tens of megabytes, for files of up to 1 TiB.
    private static let maxPieces: UInt64 = 1 << 18

    static func strong(of piece: UnsafeRawBufferPointer, sha256: Hash) -> UInt64 {
        Self.strong(ofDigest: sha256(piece))
    }

    private static func strong(ofDigest digest: [UInt8]) -> UInt64 {
        digest.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
