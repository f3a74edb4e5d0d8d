/// Why a compressed stream can't be decoded.
public struct CompressionError: Error, Equatable, Sendable, CustomStringConvertible {
    public let description: String
}

/// Decodes an untrusted stream of frames, which gzip calls members. It holds at most one window,
/// and decodes only as much as the caller asks for. It must be used by a single task.
public protocol StreamDecoder: AnyObject {
    /// Whether every frame that has begun is completely decoded. A stream may end only then.
    var isBetweenFrames: Bool { get }

    /// Supplies more input, after `read` has returned nothing.
    func supply(_ bytes: [UInt8])

    /// Decodes up to `limit` bytes, which must be positive. The result is empty if more input is
    /// needed. A frame's checksum comes last, so its bytes are returned before they are verified.
    ///
    /// - Throws: `CompressionError` if the input is malformed or needs too large a window.
    func read(upTo limit: Int) throws(CompressionError) -> [UInt8]
}

extension ContentCoding {
    /// The size of the largest window that a decoder holds.
    public var maxWindowBytes: UInt64 {
        switch self {
        case .zstd: 1 << ZstdDecoder.maxWindowLog
        case .gzip: 1 << GzipDecoder.maxWindowLog
        }
    }

    /// Returns a decoder for one stream in this coding.
    public func makeDecoder() -> any StreamDecoder {
        switch self {
        case .zstd: return ZstdDecoder()
        case .gzip: return GzipDecoder()
        }
    }
}
