import CZstd
import CZstdShim
import Primitives

/// Compresses and decompresses single zstd frames, which state their content size and have no
/// checksum.
public enum Zstd {
    /// Compresses `bytes` into one frame, which is slightly larger if they are incompressible.
    public static func compress(_ bytes: ArraySlice<UInt8>, level: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: ZSTD_compressBound(bytes.count)) { output, count in
            let output = UnsafeMutableRawBufferPointer(output)
            count = bytes.withUnsafeBytes { Self.compress($0, into: output, level: level) ?? 0 }
            invariant(count > 0, "zstd fails only if it runs out of memory")
        }
    }

    /// Compresses into the start of `output`, which must not overlap `bytes`.
    ///
    /// - Returns: The size of the frame, or `nil` if it doesn't fit.
    public static func compress(
        _ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer, level: Int
    ) -> Int? {
        let size = holdfast_zstd_compress(
            Int32(level), bytes.baseAddress, bytes.count, output.baseAddress, output.count)
        return size > 0 ? size : nil
    }

    /// Decompresses a frame of known size. Never writes past `plain`, and never allocates based on
    /// a size in the compressed data.
    ///
    /// - Returns: Whether the frame fills `plain` exactly. If not, its contents are undefined.
    public static func decompress(
        _ frame: UnsafeRawBufferPointer, into plain: UnsafeMutableRawBufferPointer
    ) -> Bool {
        holdfast_zstd_decompress(frame.baseAddress, frame.count, plain.baseAddress, plain.count)
            == 1
    }
}
