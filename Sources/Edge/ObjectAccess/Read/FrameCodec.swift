import Cryptography
import Primitives

/// Makes sealed frames of plain bytes and back: compresses if that saves enough, then encrypts.
/// Used for chunks, and for objects whose bytes are in their manifest.
///
/// The size of a sealed frame says whether it is compressed. If it is the plain size and a tag, the
/// plain bytes are encrypted as they are. If it is less, a zstd frame (RFC 8878) that states the
/// size of its content is encrypted, and the plain size is authenticated. The reader knows the
/// plain size of every frame, and gets exactly as many bytes or none.
package struct FrameCodec: Sendable {
    /// The largest plain size of a frame.
    package static let frameBytes = FrameSealing.frameSizeBytes
    /// The bytes that sealing adds.
    package static let tagBytes = FrameSealing.overheadBytes

    private let sealing: FrameSealing

    package init(chunk: ChunkName, bucketKey: SymmetricKey) {
        self.sealing = FrameSealing(bucketKey: bucketKey, chunk: chunk)
    }

    /// Seals a frame into the front of `output` and returns the sealed size. `output` has room for
    /// the plain bytes and a tag, and may begin at the plain bytes or before them.
    ///
    /// - Parameter scratch: as long as the plain bytes; overlaps neither them nor `output`.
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
            if Self.overlap(plain, output) {
                // The cipher works in place or on separate memory. It does not allow other
                // overlaps.
                scratch.copyMemory(from: plain)
                return self.sealing.seal(
                    UnsafeRawBufferPointer(rebasing: scratch[..<plain.count]), number: number,
                    isLast: isLast, into: output)
            }
            return self.sealing.seal(plain, number: number, isLast: isLast, into: output)
        }
    }

    /// Whether the two overlap with different beginnings.
    private static func overlap(
        _ plain: UnsafeRawBufferPointer, _ output: UnsafeMutableRawBufferPointer
    ) -> Bool {
        guard let from = plain.baseAddress, let to = output.baseAddress else { return false }
        let sealed = UnsafeRawPointer(to)
        return sealed != from && sealed < from + plain.count
            && from < sealed + plain.count + Self.tagBytes
    }

    /// Decrypts a frame into `plain`. Returns false if the bytes were not sealed as this frame, or
    /// if their plain size is not that of `plain`. Then the content of `plain` is undefined.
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
                && FrameCompressor.decompress(UnsafeRawBufferPointer(compressed), into: plain)
        }
    }
}

/// Seals the bytes of small objects for their manifest: one frame, with a chunk name of its own.
extension FrameCodec {
    package func sealWhole(_ plain: [UInt8], isCompressing: Bool) -> [UInt8] {
        var compressor = FrameCompressor(isOn: isCompressing)
        let room = plain.count + Self.tagBytes
        return [UInt8](unsafeUninitializedCapacity: room) { output, count in
            count = plain.withUnsafeBytes { plain in
                withUnsafeTemporaryAllocation(byteCount: plain.count, alignment: 16) { scratch in
                    self.seal(
                        plain, number: 0, isLast: true, &compressor, scratch: scratch,
                        into: UnsafeMutableRawBufferPointer(output))
                }
            }
        }
    }

    /// Returns nil if the bytes are not authentic, or their plain size is not `plainBytes`.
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
