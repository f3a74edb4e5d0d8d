import CZlib
import HTTPSyntax

/// The content coding `gzip` (RFC 1952), since browsers know no newer one that all of them have.
package enum Gzip {
    package enum Effort: Sendable {
        /// For what is sent once.
        case little
        /// For what is compressed once and sent often.
        case most
    }

    /// Adds a header and a checksum in the form of gzip to the largest window.
    private static let windowBits: Int32 = 15 + 16
    private static let memoryLevel: Int32 = 9

    /// Nil if the bytes don't get smaller.
    package static func compress(_ bytes: [UInt8], with effort: Effort) -> [UInt8]? {
        var stream = z_stream()
        guard
            deflateInit2_(
                &stream, effort == .most ? Z_BEST_COMPRESSION : Z_BEST_SPEED, Z_DEFLATED,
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

    /// Whether the client names gzip, and doesn't refuse it (RFC 9110 §12.5.3).
    package static func isTaken(by head: RequestHead) -> Bool {
        let codings = head.headers.text("accept-encoding")?.lowercased().split(separator: ",") ?? []
        return codings.contains { coding in
            let words = coding.split(separator: ";").map { $0.filter { $0 != " " } }
            return words.first == "gzip" && !words.dropFirst().contains { $0 == "q=0" }
        }
    }
}
