import CachePolicy
import ChunkProtocol
import Primitives
import Synchronization

/// The locations and headers of recently read records, so that a chunk's slices share one lookup.
///
/// An entry is only a hint. If its record has moved, a read fails verification, and the index
/// decides. The lock is never held during I/O.
final class OpenRecords: Sendable {
    struct Record: Sendable {
        let location: ChunkIndex.Location
        let frames: [SealedFrame]

        init(_ frames: [SealedFrame], at location: ChunkIndex.Location) {
            self.location = location
            self.frames = frames
        }

        /// Returns the byte range of some frames in the segment.
        func range(of run: Range<Int>) -> Range<UInt64> {
            let headerBytes = SegmentFormat.headerBytes(frameCount: self.frames.count)
            let start = self.location.offset + UInt64(headerBytes)
            let range = self.frames.sealedRange(ofFrames: run)
            return start + UInt64(range.lowerBound)..<start + UInt64(range.upperBound)
        }

        /// Describes some frames to a reader.
        ///
        /// - Parameter read: Fills a buffer from an offset in the segment, or returns `false`.
        func offer(
            _ run: Range<Int>, read: @escaping (UnsafeMutableRawBufferPointer, UInt64) -> Bool
        ) -> StoredFrames {
            let offset = self.range(of: run).lowerBound
            return StoredFrames(
                chunkSealedBytes: self.location.sealedBytes, frames: Array(self.frames[run]),
                read: { read($0, offset) ? UnsafeRawBufferPointer($0) : nil })
        }
    }

    /// Enough for 5 GiB of large chunks.
    private static let capacityBytes = 1 << 20
    private static let bytesPerRecord = 320
    private static let bytesPerFrame = MemoryLayout<SealedFrame>.stride

    private let records = Mutex(
        SieveCache<ChunkName, Record>(capacityBytes: OpenRecords.capacityBytes))

    subscript(name: ChunkName) -> Record? { self.records.withLock { $0.value(for: name) } }

    /// Returns the record at a location, and reads its header unless it is open. Blocking.
    func open(
        _ name: ChunkName, at location: ChunkIndex.Location, with reader: SegmentReader
    ) throws(SegmentReader.Failure) -> Record {
        if let known = self[name], known.location == location { return known }
        let record = Record(try reader.record(of: name, at: location).frames, at: location)
        let size = Self.bytesPerRecord + Self.bytesPerFrame * record.frames.count
        self.records.withLock { records -> Void in
            records.insert(record, for: name, sizeBytes: size)
        }
        return record
    }

    func forget(_ name: ChunkName) { self.records.withLock { $0.remove(name) } }
}
