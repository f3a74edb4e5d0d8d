import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives

/// Reads the live records and tombstones of a sparse segment in batches, so that the store's writer
/// can append them to the current segment.
///
/// **The problem.** Segments are append-only. Deleting a chunk appends a *tombstone*, and leaves
/// the chunk's record behind, *dead*. To remove a segment that is mostly dead, the store must first
/// copy out what still matters. That includes tombstones: the index can be rebuilt from the
/// segments, and a dead record without its tombstone would come back to life. Meanwhile puts and
/// deletes go on, so this type only reads, and the writer makes the final decisions. It blocks; the
/// value is passed to the thread pool and back.
///
/// **Invariants.**
///
/// - A record is *live* only if the index points to exactly its position. The name isn't enough,
///   because a chunk can be stored again, for example to replace a corrupt copy.
/// - The writer checks each position again, and skips a chunk that was deleted or rewritten after
///   it was read here.
/// - Every tombstone is passed on. The writer drops those that no longer hide a record.
/// - Checksums are copied, never recomputed, so compaction can't make corrupt data look intact.
/// - The caller removes the segment only after the last batch is committed, and only if the index
///   counts no live bytes in it. So a record that a corrupt header hides isn't lost silently.
///
/// **Example.** Segment 12 has records of the chunks A, B and C, and a tombstone for D. A was
/// deleted, and B was stored again in segment 15. D's dead record is still in segment 9. The batch
/// has C and the tombstone, and `seen` has A, B and C. The writer appends C and the tombstone to
/// segment 20, and segment 12 is removed. Without the tombstone, a rebuilt index would find D in
/// segment 9. With the old B, the corrupt copy could replace the good one.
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
        /// The bytes to write, at most. The caller doesn't submit a batch in which this is 0.
        var sizeBytes = 0
        var isLast = false
    }

    let segment: UInt64
    private let index: ChunkIndex
    private var iterator: SegmentIterator
    /// Every chunk record so far, live or dead. They all disappear with the segment, and the index
    /// then forgets them as dead records.
    private(set) var seen: [ChunkIndex.DeadRecord] = []

    init(_ segment: UInt64, files: SegmentFiles, index: ChunkIndex) throws(FileError) {
        self.segment = segment
        self.index = index
        self.iterator = try SegmentIterator(segment, in: files)
    }

    /// Reads the next batch. It may be empty without being the last, if its records were all dead.
    mutating func next() throws -> Batch {
        var batch = Batch(segment: self.segment)
        var records = 0
        // Dead records add no bytes, so only the second limit ends a long run of them.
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

    /// Notes a chunk's record in `seen`, and adds it to the batch if it is live.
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
        // The iterator looks for a header at every aligned offset. Skipping the frames saves
        // reading them again, and keeps a file's content from posing as a header.
        self.iterator.pass(.chunk(record), at: offset)
        let piece = SegmentWriter.NewRecord(record: record, body: .pieces([sealed]))
        batch.pieces.append((piece, position))
        batch.sizeBytes += record.recordBytes
    }

    /// Reads a record's frames as they are stored, still encrypted.
    ///
    /// If one is corrupt, it retries without the page cache: the damage may be only in memory, and
    /// the copy is about to replace the original. A frame that is still corrupt is copied with its
    /// original checksum, so that it stays detectable and the other frames stay readable.
    private func sealed(
        _ record: SegmentFormat.Record, at offset: UInt64
    ) throws(FileError) -> [UInt8] {
        let start = offset + UInt64(record.headerBytes)
        let first = try self.iterator.file.read(record.sealedBytes, at: start)
        if FrameChecksums.firstMismatch(in: [first], record.frames) == nil { return first }
        var again = try self.iterator.file.readDirectly(record.sealedBytes, at: start)
        // If the file was cut short, the copy must still have the length that its header declares.
        again += [UInt8](repeating: 0, count: record.sealedBytes - again.count)
        return again
    }
}
