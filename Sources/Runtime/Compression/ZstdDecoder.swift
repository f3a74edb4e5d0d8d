import CZstd
import Primitives

/// Decodes a series of zstd frames (RFC 8878 §3).
public final class ZstdDecoder: StreamDecoder {
    /// Windows have at most 8 MiB, which is the limit for HTTP (RFC 9659).
    static let maxWindowLog: Int32 = 23

    private let context: OpaquePointer
    private var input: ArraySlice<UInt8> = []
    public private(set) var isBetweenFrames = true

    public init() {
        guard let context = ZSTD_createDCtx() else { brokenInvariant("zstd is out of memory") }
        ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, Self.maxWindowLog)
        self.context = context
    }

    deinit { ZSTD_freeDCtx(self.context) }

    public func supply(_ bytes: [UInt8]) {
        invariant(self.input.isEmpty, "the previous input was consumed")
        self.input = bytes[...]
    }

    public func read(upTo limit: Int) throws(CompressionError) -> [UInt8] {
        var failure: CompressionError?
        let bytes = [UInt8](unsafeUninitializedCapacity: limit) { buffer, count in
            var output = ZSTD_outBuffer(dst: buffer.baseAddress, size: limit, pos: 0)
            repeat {
                failure = self.decode(into: &output)
            } while failure == nil && output.pos < limit && !self.input.isEmpty
            count = output.pos
        }
        if let failure { throw failure }
        return bytes
    }

    /// Decodes until the input is consumed, the output is full, or a frame ends.
    private func decode(into output: inout ZSTD_outBuffer) -> CompressionError? {
        if self.isBetweenFrames {
            guard let first = self.input.first else { return nil }
            // The library also decodes its legacy formats, and doesn't limit their windows. Their
            // magic numbers begin differently from those of standard and skippable frames.
            guard first == 0x28 || first & 0xf0 == 0x50 else {
                return CompressionError(description: "Unknown frame descriptor")
            }
        }
        var consumedBytes = 0
        let result = self.input.withUnsafeBytes { bytes in
            var input = ZSTD_inBuffer(src: bytes.baseAddress, size: bytes.count, pos: 0)
            defer { consumedBytes = input.pos }
            return ZSTD_decompressStream(self.context, &output, &input)
        }
        guard ZSTD_isError(result) == 0 else {
            return CompressionError(description: String(cString: ZSTD_getErrorName(result)))
        }
        self.input.removeFirst(consumedBytes)
        self.isBetweenFrames = result == 0
        return nil
    }
}
