import Primitives

/// Quick tests for whether content is worth compressing: by size, by type and by sample.
public enum Compressibility {
    /// Smaller bodies fit into one packet anyway.
    public static let minBodyBytes = 1024
    /// The size of the sample, which is taken in pieces from across the bytes.
    private static let sampleBytes = 1024
    private static let pieces = 8

    /// How the media types of compressed formats begin. Office documents are zip archives.
    private static let compressedTypes = [
        "audio/", "video/", "font/woff", "image/avif", "image/gif", "image/hei", "image/jp",
        "image/png", "image/webp", "application/gzip", "application/pdf", "application/zip",
        "application/zstd", "application/x-7z", "application/x-xz",
        "application/vnd.oasis.opendocument.", "application/vnd.openxmlformats-",
    ]

    /// Returns whether a `Content-Type` names a format that is compressed already.
    public static func isCompressed(type: String) -> Bool {
        Self.compressedTypes.contains { type.hasBytePrefix($0) }
    }

    /// Returns whether the bytes look random, as compressed and encrypted ones do. Trying zstd on
    /// 64 KiB would take forty times as long.
    ///
    /// Counts the pairs of equal bytes in a sample. Random data has n(n-1)/256 ordered pairs,
    /// within about 2% at this sample size. With up to 1/8 more, a per-byte entropy code would save
    /// less than 2.5%. Clearly fewer pairs mean that the bytes are too uniform to be random, like
    /// those of a counter. Random bytes that repeat also count as random.
    public static func looksRandom(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count >= Self.sampleBytes else { return false }
        let pairs = withUnsafeTemporaryAllocation(of: UInt16.self, capacity: 256) { counts in
            counts.initialize(repeating: 0)
            let pieceBytes = Self.sampleBytes / Self.pieces
            let stride = (bytes.count - pieceBytes) / (Self.pieces - 1)
            for piece in 0..<Self.pieces {
                let start = piece * stride
                for offset in start..<start + pieceBytes { counts[Int(bytes[offset])] += 1 }
            }
            return counts.reduce(0) { $0 + Int($1) * (Int($1) - 1) }
        }
        let expected = Self.sampleBytes * (Self.sampleBytes - 1) / 256
        return (expected - expected / 16..<expected + expected / 8).contains(pairs)
    }
}
