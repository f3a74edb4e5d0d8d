import CZlib
import Primitives

/// Decodes a series of gzip members (RFC 1952 §2.2), and verifies the CRC-32 and size of each.
/// Names, comments and extra fields are skipped without being stored.
final class GzipDecoder: StreamDecoder {
    static let maxWindowLog: Int32 = 15
    /// Added to the window's size, this makes zlib accept only the gzip wrapper.
    private static let gzipOnly: Int32 = 16

    /// zlib keeps the stream's address, so that must not change between the calls.
    private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    private var input: ArraySlice<UInt8> = []
    private(set) var isBetweenFrames = true

    init() {
        self.stream.initialize(to: z_stream())
        let status = inflateInit2_(
            self.stream, Self.maxWindowLog + Self.gzipOnly, zlibVersion(),
            Int32(MemoryLayout<z_stream>.size))
        invariant(status == Z_OK, "zlib fails only if it runs out of memory")
    }

    deinit {
        inflateEnd(self.stream)
        self.stream.deallocate()
    }

    func supply(_ bytes: [UInt8]) {
        invariant(self.input.isEmpty, "the previous input was consumed")
        self.input = bytes[...]
    }

    func read(upTo limit: Int) throws(CompressionError) -> [UInt8] {
        var failure: CompressionError?
        let bytes = [UInt8](unsafeUninitializedCapacity: limit) { buffer, count in
            self.stream.pointee.next_out = buffer.baseAddress
            self.stream.pointee.avail_out = uInt(limit)
            repeat {
                failure = self.decode()
            } while failure == nil && self.stream.pointee.avail_out > 0 && !self.input.isEmpty
            count = limit - Int(self.stream.pointee.avail_out)
        }
        if let failure { throw failure }
        return bytes
    }

    /// Decodes until the input is consumed, the output is full, or a member ends.
    private func decode() -> CompressionError? {
        if self.isBetweenFrames, self.input.isEmpty { return nil }
        let status = self.input.withUnsafeBufferPointer { bytes in
            self.stream.pointee.next_in = UnsafeMutablePointer(mutating: bytes.baseAddress)
            self.stream.pointee.avail_in = uInt(bytes.count)
            return inflate(self.stream, Z_NO_FLUSH)
        }
        // `Z_BUF_ERROR` only means that more input is needed.
        guard status == Z_OK || status == Z_STREAM_END || status == Z_BUF_ERROR else {
            let message = self.stream.pointee.msg.map { String(cString: $0) }
            return CompressionError(description: message ?? "zlib error \(status)")
        }
        self.input = self.input.suffix(Int(self.stream.pointee.avail_in))
        self.isBetweenFrames = status == Z_STREAM_END
        if self.isBetweenFrames { inflateReset(self.stream) }
        return nil
    }
}
