// Compression wraps zstd (RFC 8878) and gzip (RFC 1952), for stored frames and for HTTP bodies. It
// only computes, so callers decide on which thread it runs.
//
// Start with `Compressibility`, which says what is worth compressing. `Zstd` handles whole frames
// in memory, `StreamCompressor` compresses a body piece by piece, and `StreamDecoder` decodes an
// untrusted stream in bounded memory.

/// A content coding of HTTP (RFC 9110 §8.4.1). The cases are in order of preference.
public enum ContentCoding: String, CaseIterable, Sendable {
    case zstd
    case gzip

    /// The request header that states the size of a compressed body after decoding.
    public static let decodedLengthHeader: StaticString = "x-decoded-content-length"
    /// The maximum size of a compressed request body after decoding. It bounds the work that a
    /// small request can cause.
    public static let maxDecodedBytes: UInt64 = 64 << 20

    /// What is appended to a file's ETag when it is sent in this coding (RFC 9110 §8.8.3).
    public var etagSuffix: String { "-\(self.rawValue)" }
}
