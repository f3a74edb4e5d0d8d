import Compression
import Cryptography
import Primitives

/// Compresses and encrypts frames, and reverses that. Used for chunks and inline objects.
///
/// The size of a sealed frame tells whether it is compressed. If it equals the plaintext size plus
/// a tag, the plaintext was encrypted as is. If it is smaller, it encrypts a zstd frame (RFC 8878)
/// that declares its content size, and the plaintext size is authenticated. The reader knows every
/// frame's plaintext size, and gets exactly that many bytes or none.
package struct FrameCodec: Sendable {
    /// The maximum plaintext size of a frame.
    package static let frameBytes = FrameSealing.frameSizeBytes
    /// The size of the authentication tag that sealing adds.
    package static let tagBytes = FrameSealing.overheadBytes

    private let sealing: FrameSealing

    package init(chunk: ChunkName, bucketKey: SymmetricKey) {
        self.sealing = FrameSealing(bucketKey: bucketKey, chunk: chunk)
    }

    init(chunkKey: SymmetricKey) { self.sealing = FrameSealing(chunkKey: chunkKey) }

    /// Seals a frame into the start of `output` and returns the sealed size.
    ///
    /// - Parameters:
    ///   - scratch: A buffer as long as `plain` that overlaps neither `plain` nor `output`.
    ///   - output: A buffer that fits `plain` and a tag, and doesn't overlap `plain`.
    package func seal(
        _ plain: UnsafeRawBufferPointer, number: Int, isLast: Bool,
        _ compressor: inout FrameCompressor, scratch: UnsafeMutableRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) -> Int {
        let number = UInt64(number)
        switch compressor.compress(plain, into: scratch) {
        case .compressed(let size):
            return self.sealing.seal(
                UnsafeRawBufferPointer(rebasing: scratch[..<size]), number: number, isLast: isLast,
                plainBytes: plain.count, into: output)
        case .stored:
            return self.sealing.seal(plain, number: number, isLast: isLast, into: output)
        }
    }

    /// Decrypts a frame into `plain`, which may start at the same address.
    ///
    /// - Returns: `false` if authentication fails or the plaintext has another size than `plain`.
    ///   The contents of `plain` are then undefined.
    package func open(
        _ sealed: UnsafeRawBufferPointer, number: Int, isLast: Bool,
        into plain: UnsafeMutableRawBufferPointer
    ) -> Bool {
        let number = UInt64(number)
        let contentBytes = sealed.count - Self.tagBytes
        guard plain.count <= Self.frameBytes, contentBytes <= plain.count else { return false }
        if contentBytes == plain.count {
            return self.sealing.open(sealed, number: number, isLast: isLast, into: plain)
                == plain.count
        }
        guard contentBytes > 0 else { return false }
        return withUnsafeTemporaryAllocation(byteCount: contentBytes, alignment: 16) { compressed in
            self.sealing.open(
                sealed, number: number, isLast: isLast, plainBytes: plain.count, into: compressed)
                == contentBytes
                && Zstd.decompress(UnsafeRawBufferPointer(compressed), into: plain)
        }
    }
}

/// Inline objects are sealed as a single frame, under a chunk name of their own.
extension FrameCodec {
    package func sealWhole(_ plain: [UInt8], isCompressing: Bool) -> [UInt8] {
        var compressor = FrameCompressor(isEnabled: isCompressing)
        let capacity = plain.count + Self.tagBytes
        return [UInt8](unsafeUninitializedCapacity: capacity) { output, count in
            count = plain.withUnsafeBytes { plain in
                withUnsafeTemporaryAllocation(byteCount: plain.count, alignment: 16) { scratch in
                    self.seal(
                        plain, number: 0, isLast: true, &compressor, scratch: scratch,
                        into: UnsafeMutableRawBufferPointer(output))
                }
            }
        }
    }

    /// Returns `nil` if authentication fails or the plaintext size is not `plainBytes`.
    package func openWhole(_ sealed: [UInt8], plainBytes: Int) -> [UInt8]? {
        guard (0...Self.frameBytes).contains(plainBytes) else { return nil }
        var isOpen = false
        let plain = [UInt8](unsafeUninitializedCapacity: plainBytes) { output, count in
            isOpen = sealed.withUnsafeBytes {
                self.open(
                    $0, number: 0, isLast: true,
                    into: UnsafeMutableRawBufferPointer(output))
            }
            count = isOpen ? plainBytes : 0
        }
        return isOpen ? plain : nil
    }
}
