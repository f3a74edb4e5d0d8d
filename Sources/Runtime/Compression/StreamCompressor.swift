import CZlib
import Primitives

/// Compresses a body piece by piece.
///
/// Each piece is compressed on its own: into a zstd frame, or into deflate blocks as pigz does. A
/// stream that waits for a slow reader therefore holds no compressor's memory. With pieces of 1
/// MiB, the output is a few percent larger for it.
public struct StreamCompressor: Sendable {
    /// Deflate, without a name or time, from Unix (RFC 1952 §2.3).
    private static let gzipHeader: [UInt8] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3]
    /// The largest window. The sign selects deflate without a wrapper.
    private static let windowBits: Int32 = -15
    private static let memoryLevel: Int32 = 8
    /// Space for the empty block that ends a piece on a byte boundary.
    private static let flushBytes = 16

    private let coding: ContentCoding
    private let level: Int
    private var isStarted = false
    /// The CRC-32 and the size modulo 2^32 of the input so far, for the gzip trailer.
    private var checksum: uLong = 0
    private var sizeBytes: UInt32 = 0

    /// - Parameter level: 1 to 19 for zstd, and 1 to 9 for gzip.
    public init(_ coding: ContentCoding, level: Int) {
        self.coding = coding
        self.level = level
    }

    /// Compresses a whole body.
    public static func compress(_ bytes: [UInt8], as coding: ContentCoding, level: Int) -> [UInt8] {
        var compressor = Self(coding, level: level)
        return compressor.compress(bytes[...], isLast: true)
    }

    /// Returns the output for the next piece, which must be smaller than 4 GiB.
    public mutating func compress(_ piece: ArraySlice<UInt8>, isLast: Bool) -> [UInt8] {
        defer { self.isStarted = true }
        switch self.coding {
        case .zstd:
            return piece.isEmpty && self.isStarted ? [] : Zstd.compress(piece, level: self.level)
        case .gzip:
            var output = self.isStarted ? [] : Self.gzipHeader
            output += piece.withUnsafeBufferPointer { self.deflated($0, isLast: isLast) }
            guard isLast else { return output }
            for word in [UInt32(truncatingIfNeeded: self.checksum), self.sizeBytes] {
                withUnsafeBytes(of: word.littleEndian) { output += $0 }
            }
            return output
        }
    }

    private mutating func deflated(_ piece: UnsafeBufferPointer<UInt8>, isLast: Bool) -> [UInt8] {
        if !piece.isEmpty {
            self.checksum = crc32(self.checksum, piece.baseAddress, uInt(piece.count))
            self.sizeBytes &+= UInt32(piece.count)
        }
        let level = Int32(self.level)
        var stream = z_stream()
        // zlib keeps the stream's address, so that must not change between the calls.
        return withUnsafeMutablePointer(to: &stream) { stream in
            let status = deflateInit2_(
                stream, level, Z_DEFLATED, Self.windowBits, Self.memoryLevel, Z_DEFAULT_STRATEGY,
                zlibVersion(), Int32(MemoryLayout<z_stream>.size))
            invariant(status == Z_OK, "zlib fails only if it runs out of memory")
            defer { deflateEnd(stream) }
            let capacity = Int(deflateBound(stream, uLong(piece.count))) + Self.flushBytes
            return [UInt8](unsafeUninitializedCapacity: capacity) { output, count in
                stream.pointee.next_in = UnsafeMutablePointer(mutating: piece.baseAddress)
                stream.pointee.avail_in = uInt(piece.count)
                stream.pointee.next_out = output.baseAddress
                stream.pointee.avail_out = uInt(capacity)
                deflate(stream, isLast ? Z_FINISH : Z_SYNC_FLUSH)
                invariant(stream.pointee.avail_out > 0, "the output is within deflate's bound")
                count = Int(stream.pointee.total_out)
            }
        }
    }
}
