import Primitives
import Synchronization

/// Memory for a body that will be written with direct I/O, between a header and padding.
///
/// `@unchecked Sendable`: its creator fills and shortens `bytes` before sharing it, and then only
/// the first `write` changes anything, namely the header.
public final class AlignedBody: @unchecked Sendable, Equatable {
    /// The body. It holds the bytes of earlier requests until its creator has filled all of it.
    public private(set) var bytes: UnsafeMutableRawBufferPointer
    private let headroomBytes: Int
    /// The header, the body and the padding.
    private var blocks: UnsafeMutableRawBufferPointer
    private let buffer: AlignedBufferPool.Buffer
    private let hasHeader = Atomic(false)

    /// - Parameter headroomBytes: The exact size of the header.
    public init(headroomBytes: Int, sizeBytes: Int) {
        let end = headroomBytes + sizeBytes
        self.buffer = AlignedBufferPool.shared.take(capacityBytes: end)
        self.blocks = self.buffer.bytes
        self.bytes = UnsafeMutableRawBufferPointer(rebasing: self.blocks[headroomBytes..<end])
        self.headroomBytes = headroomBytes
        self.shorten(to: sizeBytes)
    }

    /// Ends the body after so many bytes, and zeroes the padding behind them.
    public func shorten(to sizeBytes: Int) {
        invariant(sizeBytes <= self.bytes.count, "a body doesn't grow")
        let (block, end) = (AlignedBuffer.alignmentBytes, self.headroomBytes + sizeBytes)
        let count = (end + block - 1) / block * block
        self.bytes = UnsafeMutableRawBufferPointer(rebasing: self.bytes[..<sizeBytes])
        self.blocks = UnsafeMutableRawBufferPointer(rebasing: self.blocks[..<count])
        UnsafeMutableRawBufferPointer(rebasing: self.blocks[end...])
            .initializeMemory(as: UInt8.self, repeating: 0)
    }

    deinit { AlignedBufferPool.shared.recycle(self.buffer) }

    /// Writes the header, the body and zeros up to the next block, in one direct write. Blocking.
    public func write(
        after header: [UInt8], to file: any File, at offset: UInt64
    ) throws(FileError) {
        invariant(header.count == self.headroomBytes, "the header fills the space before the body")
        defer { withExtendedLifetime(self) {} }
        guard !self.hasHeader.exchange(true, ordering: .relaxed) else {
            // The first write may still be waiting for a hung disk, and must keep its own header.
            let copy = AlignedBody(headroomBytes: header.count, sizeBytes: self.bytes.count)
            copy.bytes.copyMemory(from: UnsafeRawBufferPointer(self.bytes))
            return try copy.write(after: header, to: file, at: offset)
        }
        self.blocks.copyBytes(from: header)
        try file.writeBlocks(UnsafeRawBufferPointer(self.blocks), at: offset)
    }

    public static func == (a: AlignedBody, b: AlignedBody) -> Bool { a === b }
}
