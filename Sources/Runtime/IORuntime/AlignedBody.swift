import Primitives
import Synchronization

/// Memory for a body that will be written with direct I/O, between a header and padding.
///
/// `@unchecked Sendable`: its creator fills and shortens `bytes` before sharing it, and then only
/// the first `write` changes anything, namely the header.
public final class AlignedBody: @unchecked Sendable, Equatable {
    /// From this size on, a body gets huge pages, which reach a disk in far fewer requests.
    private static let hugePageBytes = 2 << 20

    private enum Memory {
        case heap(UnsafeMutableRawPointer)
        case mapped(AlignedBuffer)
    }

    /// The body. It holds the bytes of earlier requests until its creator has filled all of it.
    public private(set) var bytes: UnsafeMutableRawBufferPointer
    private let headroomBytes: Int
    /// The header, the body and the padding.
    private var blocks: UnsafeMutableRawBufferPointer
    private let memory: Memory
    private let hasHeader = Atomic(false)

    /// - Parameter headroomBytes: The exact size of the header.
    public init(headroomBytes: Int, sizeBytes: Int) {
        let (block, end) = (AlignedBuffer.alignmentBytes, headroomBytes + sizeBytes)
        let count = (end + block - 1) / block * block
        let blocks: UnsafeMutableRawBufferPointer
        if count >= Self.hugePageBytes {
            let buffer = AlignedBufferPool.shared.take(capacityBytes: count)
            blocks = UnsafeMutableRawBufferPointer(rebasing: buffer.bytes[..<count])
            self.memory = .mapped(buffer)
        } else {
            // Before glibc 2.38, an aligned allocation can't reuse a freed one of the same size.
            let base = UnsafeMutableRawPointer.allocate(byteCount: count + block, alignment: 16)
            let skipped = block - Int(bitPattern: base) % block
            blocks = UnsafeMutableRawBufferPointer(start: base + skipped, count: count)
            self.memory = .heap(base)
        }
        self.bytes = UnsafeMutableRawBufferPointer(rebasing: blocks[headroomBytes..<end])
        self.headroomBytes = headroomBytes
        self.blocks = blocks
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

    deinit {
        switch self.memory {
        case .heap(let base): base.deallocate()
        case .mapped(let buffer): AlignedBufferPool.shared.recycle(buffer)
        }
    }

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
