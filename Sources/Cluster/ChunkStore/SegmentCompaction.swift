import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives

/// Reads the live records and tombstones of a sparse segment in batches, concurrently with the
/// writer. Blocking; the value is passed to the pool and back.
struct SegmentCompaction: Sendable {
    /// The size at which a batch ends. It bounds the delay of a put that shares the commit.
    static let batchBytes = 1 << 20
    /// The maximum number of records that one batch examines.
    static let batchRecords = 1024

    /// The records that one commit rewrites.
    struct Batch: Sendable {
        let segment: UInt64
        /// The live records and their current positions.
        var pieces: [(piece: SegmentWriter.NewRecord, position: ChunkIndex.Position)] = []
        var tombstones: [SegmentFormat.Tombstones] = []
        var sizeBytes = 0
        var isLast = false
    }

    let segment: UInt64
    private let index: ChunkIndex
    private var iterator: SegmentIterator
    /// Every chunk record so far. They all disappear with the segment.
    private(set) var seen: [ChunkIndex.DeadRecord] = []

    init(_ segment: UInt64, files: SegmentFiles, index: ChunkIndex) throws(FileError) {
        self.segment = segment
        self.index = index
        self.iterator = try SegmentIterator(segment, in: files)
    }

    mutating func next() throws -> Batch {
        var batch = Batch(segment: self.segment)
        var records = 0
        while batch.sizeBytes < Self.batchBytes, records < Self.batchRecords {
            guard let (offset, header) = try self.iterator.next() else {
                batch.isLast = true
                return batch
            }
            records += 1
            switch header {
            case .tombstones(let tombstones):
                batch.tombstones.append(tombstones)
                batch.sizeBytes += SegmentFormat.alignment
            case .chunk(let record):
                try self.take(record, at: offset, into: &batch)
            }
        }
        return batch
    }

    private mutating func take(
        _ record: SegmentFormat.Record, at offset: UInt64, into batch: inout Batch
    ) throws {
        let position = ChunkIndex.Position(segment: self.segment, offset: offset)
        let location = try self.index.location(of: record.name)
        self.seen.append(
            ChunkIndex.DeadRecord(
                name: record.name, position: position, recordBytes: UInt32(record.recordBytes)))
        guard location?.position == position else { return }
        let sealed = try self.sealed(record, at: offset)
        self.iterator.pass(.chunk(record), at: offset)
        let piece = SegmentWriter.NewRecord(record: record, body: .pieces([sealed]))
        batch.pieces.append((piece, position))
        batch.sizeBytes += record.recordBytes
    }

    /// Reads a record's frames. If one is corrupt, retries without the page cache. A frame that is
    /// still corrupt is copied with its original checksum, so that it stays detectable.
    private func sealed(
        _ record: SegmentFormat.Record, at offset: UInt64
    ) throws(FileError) -> [UInt8] {
        let start = offset + UInt64(record.headerBytes)
        let first = try self.iterator.file.read(record.sealedBytes, at: start)
        if FrameChecksums.firstMismatch(in: [first], record.frames) == nil { return first }
        var again = try self.iterator.file.readDirectly(record.sealedBytes, at: start)
        again += [UInt8](repeating: 0, count: record.sealedBytes - again.count)
        return again
    }
}
