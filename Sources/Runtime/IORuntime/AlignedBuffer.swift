import CLinux
import Primitives

/// A zeroed, aligned buffer for direct I/O.
///
/// `@unchecked Sendable`: it has one owner at a time, who passes it to a blocking job and does not
/// touch it until that job has finished.
public final class AlignedBuffer: @unchecked Sendable {
    /// The alignment for direct I/O, a multiple of every device's logical block size.
    public static let alignmentBytes = 4096

    public let bytes: UnsafeMutableRawBufferPointer

    /// Allocates at least `capacityBytes`, rounded up to a multiple of the alignment.
    public init(capacityBytes: Int) {
        invariant(capacityBytes > 0, "a buffer must not be empty")
        let size =
            (capacityBytes + Self.alignmentBytes - 1) / Self.alignmentBytes * Self.alignmentBytes
        guard let base = holdfast_map_memory(size) else {
            brokenInvariant("cannot allocate a buffer of \(size) bytes")
        }
        self.bytes = UnsafeMutableRawBufferPointer(start: base, count: size)
    }

    deinit {
        if let base = self.bytes.baseAddress { holdfast_unmap_memory(base, self.bytes.count) }
    }

    static func check(_ blocks: UnsafeRawBufferPointer, at offset: UInt64) {
        let isAligned =
            UInt(bitPattern: blocks.baseAddress) % UInt(Self.alignmentBytes) == 0
            && blocks.count % Self.alignmentBytes == 0 && offset % UInt64(Self.alignmentBytes) == 0
        invariant(isAligned, "\(blocks.count) bytes at \(offset) must be block-aligned")
    }
}
