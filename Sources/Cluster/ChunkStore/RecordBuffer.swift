import ChunkProtocol
import IORuntime
import Primitives
import Synchronization

/// An aligned buffer in which one record is assembled for a single direct write. Frames are copied
/// once and checksummed along the way.
///
/// Only the store's single writer uses it, so the lock is never contended.
final class RecordBuffer: Sendable {
    /// Smaller records go through the page cache, which coalesces them until the sync.
    static let minRecordBytes = 128 << 10

    private struct Layout {
        /// Grows to the largest record so far.
        var blocks: BlockBuffer?
        var record: SegmentFormat.Record?
    }

    private let layout = Mutex(Layout())

    /// Copies a record's frames and padding into the buffer.
    ///
    /// - Returns: The index of the first frame with a wrong checksum, the frame count if the body
    ///   has extra bytes, or `nil` on success.
    func stage(_ record: SegmentFormat.Record, _ body: [[UInt8]]) -> Int? {
        self.layout.withLock { layout in
            layout.record = nil
            let space = Self.space(&layout, of: record)
            let sealed = UnsafeMutableRawBufferPointer(
                rebasing: space[record.headerBytes...].prefix(record.sealedBytes))
            if let bad = Self.firstMismatch(gathering: body, into: sealed, record.frames) {
                return bad
            }
            let padding = space[(record.headerBytes + record.sealedBytes)..<record.recordBytes]
            UnsafeMutableRawBufferPointer(rebasing: padding)
                .initializeMemory(as: UInt8.self, repeating: 0)
            layout.record = record
            return nil
        }
    }

    private static func space(
        _ layout: inout Layout, of record: SegmentFormat.Record
    ) -> UnsafeMutableRawBufferPointer {
        if let blocks = layout.blocks, blocks.bytes.count >= record.recordBytes {
            return blocks.bytes
        }
        let blocks = BlockBuffer(capacityBytes: record.recordBytes)
        layout.blocks = blocks
        return blocks.bytes
    }

    /// Copies frame by frame, so that each is checksummed while it is in the CPU cache.
    private static func firstMismatch(
        gathering body: [[UInt8]], into sealed: UnsafeMutableRawBufferPointer,
        _ frames: [SealedFrame]
    ) -> Int? {
        var source = GatheredBytes(body)
        var start = 0
        for (number, frame) in frames.enumerated() {
            let target = UnsafeMutableRawBufferPointer(
                rebasing: sealed[start..<start + Int(frame.sealedBytes)])
            guard source.copyNext(into: target),
                CRC32C.of(UnsafeRawBufferPointer(target)) == frame.checksum
            else {
                return number
            }
            start += target.count
        }
        return source.remainingBytes == 0 ? nil : frames.count
    }

    /// Writes the staged record with its header. Returns `false` if `record` is not the staged one.
    func write(
        _ record: SegmentFormat.Record, _ header: [UInt8], to file: any File, at offset: UInt64
    ) throws(FileError) -> Bool {
        let result = self.layout.withLock { layout -> Result<Bool, FileError> in
            guard layout.record == record, let blocks = layout.blocks else {
                return .success(false)
            }
            invariant(header.count == record.headerBytes, "the header fits in front of the body")
            blocks.bytes.copyBytes(from: header)
            let whole = UnsafeRawBufferPointer(rebasing: blocks.bytes[..<record.recordBytes])
            do throws(FileError) {
                try file.writeBlocks(whole, at: offset)
                return .success(true)
            } catch { return .failure(error) }
        }
        return try result.get()
    }
}

/// Reads a list of buffers as one byte stream.
private struct GatheredBytes {
    private let pieces: [[UInt8]]
    private var piece = 0
    private var offset = 0
    private(set) var remainingBytes: Int

    init(_ pieces: [[UInt8]]) {
        self.pieces = pieces
        self.remainingBytes = pieces.reduce(0) { $0 + $1.count }
    }

    /// Fills `target` with the next bytes. Returns `false` if too few remain.
    mutating func copyNext(into target: UnsafeMutableRawBufferPointer) -> Bool {
        guard self.remainingBytes >= target.count else { return false }
        self.remainingBytes -= target.count
        var filled = 0
        while filled < target.count {
            let count = min(self.pieces[self.piece].count - self.offset, target.count - filled)
            self.pieces[self.piece].withUnsafeBytes { bytes in
                UnsafeMutableRawBufferPointer(rebasing: target[filled..<filled + count])
                    .copyMemory(
                        from: UnsafeRawBufferPointer(
                            rebasing: bytes[self.offset..<self.offset + count]))
            }
            filled += count
            self.offset += count
            if self.offset == self.pieces[self.piece].count {
                self.piece += 1
                self.offset = 0
            }
        }
        return true
    }
}
