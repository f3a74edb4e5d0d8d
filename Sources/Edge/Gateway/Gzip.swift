import CZlib
import HTTPSyntax

/// The `gzip` content coding (RFC 1952), the newest one that all browsers support.
package enum Gzip {
    package enum Level: Sendable {
        /// Suits content that is sent once.
        case fastest
        /// Suits content that is compressed once and sent often.
        case best
    }

    /// The largest window (15), plus 16 to select the gzip header and trailer.
    private static let windowBits: Int32 = 15 + 16
    private static let memoryLevel: Int32 = 9

    /// Returns the compressed bytes, or `nil` if compression doesn't make them smaller.
    package static func compress(_ bytes: [UInt8], level: Level) -> [UInt8]? {
        var stream = z_stream()
        guard
            deflateInit2_(
                &stream, level == .best ? Z_BEST_COMPRESSION : Z_BEST_SPEED, Z_DEFLATED,
                self.windowBits, self.memoryLevel,
                Z_DEFAULT_STRATEGY, zlibVersion(), Int32(MemoryLayout<z_stream>.size)) == Z_OK
        else { return nil }
        defer { deflateEnd(&stream) }
        var input = bytes
        let compressed = [UInt8](unsafeUninitializedCapacity: bytes.count) { output, count in
            input.withUnsafeMutableBufferPointer { input in
                stream.next_in = input.baseAddress
                stream.avail_in = UInt32(input.count)
                stream.next_out = output.baseAddress
                stream.avail_out = UInt32(output.count)
                count = deflate(&stream, Z_FINISH) == Z_STREAM_END ? Int(stream.total_out) : 0
            }
        }
        return compressed.isEmpty ? nil : compressed
    }

    /// Returns whether `Accept-Encoding` lists gzip without `q=0` (RFC 9110 §12.5.3).
    package static func isAccepted(by head: RequestHead) -> Bool {
        let codings = head.headers.text("accept-encoding")?.lowercased().split(separator: ",") ?? []
        return codings.contains { coding in
            let words = coding.split(separator: ";").map { $0.filter { $0 != " " } }
            return words.first == "gzip" && !words.dropFirst().contains { $0 == "q=0" }
        }
    }
}
