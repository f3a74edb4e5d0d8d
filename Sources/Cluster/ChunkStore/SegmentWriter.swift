import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives

/// A store's single writer, which commits a group of jobs with one sync. The value is passed to the
/// blocking pool and back.
///
/// A job is acknowledged only when its records are durable and indexed. `commit` therefore writes
/// all records, syncs the segment, and only then writes the index rows. After a crash between the
/// last two steps, `SegmentScan` indexes the records. In the other order, the index could point to
/// data that never reached the disk.
struct SegmentWriter: Sendable {
    let files: SegmentFiles
    let index: ChunkIndex
    let settings: ChunkStoreSettings
    let counters: ChunkStore.Counters
    var nextSegment: UInt64
    /// The segment being written. Every process starts a new one.
    var current: Current?
    /// The end of the last written record.
    var end: ChunkIndex.Position
    var totals: ChunkIndex.Totals
    /// Index rows of durable records that did not fit on the disk. They are written before any new
    /// job, so that the index never skips a record.
    private(set) var unwritten: (rows: WriteBatch, totals: ChunkIndex.Totals)?

    struct Current: Sendable {
        let number: UInt64
        let file: any File
        /// The offset of the next record.
        var offset: UInt64 = 0
        /// The end of the preallocated space.
        var allocatedBytes: UInt64
    }

    /// A chunk to be written.
    struct NewRecord: Sendable {
        let record: SegmentFormat.Record
        var body: ChunkBody
        /// Whether this process has just computed the checksums from this very memory, so that
        /// verifying them would only repeat that.
        var isSealedHere = false
    }

    enum Job: Sendable {
        case put(NewRecord)
        case delete([ChunkName], at: Timestamp)
        /// Rewrites the live records and needed tombstones of a segment under compaction.
        case move(SegmentCompaction.Batch)
        /// Records that holes were punched over dead records.
        case reclaimed([ChunkIndex.DeadRecord])
        /// Marks a compacted segment for removal. Refused if it still has live records.
        case beginRemoval(UInt64)
        /// Records that a segment's file was removed.
        case finishRemoval(UInt64, [ChunkIndex.DeadRecord])
    }

    enum Answer: Equatable, Sendable {
        case done
        case checksumMismatch(frame: UInt16)
        case full
        case refused
        case device(String)

        init(_ error: FileError) {
            if case .full = error { self = .full } else { self = .device("\(error)") }
        }
    }

    struct Result: Sendable {
        var writer: SegmentWriter
        /// One answer per job, in order.
        var answers: [Answer] = []
        var syncs: UInt64 = 0
        var tombstones: UInt64 = 0
        /// The segments whose usage has changed.
        var usages: [UInt64: SegmentUsage] = [:]
    }

    init(
        files: SegmentFiles, index: ChunkIndex, settings: ChunkStoreSettings,
        findings: SegmentScan.Findings, counters: ChunkStore.Counters
    ) {
        self.counters = counters
        self.files = files
        self.index = index
        self.settings = settings
        self.nextSegment = findings.nextSegment
        self.end = findings.watermark
        self.totals = findings.totals
    }

    static func conflict(_ name: ChunkName) -> String {
        "chunk \(name) already exists with different content"
    }

    /// Writes a group of jobs, syncs once and updates the index. Blocking.
    ///
    /// - Parameter written: All reservations of the group, in order.
    /// - Throws: `FileError` or `StoreError`, after which the disk's contents are uncertain.
    func commit(_ group: [Job], written: [Written]) throws -> Result {
        var result = Result(writer: self)
        guard try result.writer.writeUnwritten() else {
            result.answers = group.map { _ in .full }
            return result
        }
        var edit = IndexEdit(self.index, totals: result.writer.totals)
        var space = FreeSpace(files: self.files, reserveBytes: self.settings.reserveBytes)
        // These come first in the segment, so the other jobs must see them, as recovery will.
        var settled: [Int: Answer] = [:]
        for one in self.files.isReadOnly ? [] : written {
            try result.writer.settle(one, &edit)
            settled[one.reservation.job] = one.answer
        }
        for job in try result.writer.appendSmallPuts(of: group, &edit, &space, &result.syncs) {
            settled[job] = .done
        }
        for (number, job) in group.enumerated() {
            let answer = try settled[number] ?? result.perform(job, &edit, &space)
            result.answers.append(answer)
        }
        guard !edit.isEmpty else { return result }
        // Without a current segment, all writes went to one that is already closed and synced.
        if let current = result.writer.current, result.writer.end != self.end,
            !PlantedBug.unsyncedChunk.isPlanted
        {
            try self.files.sync(current.file)
            result.syncs += 1
        }
        result.usages = edit.usages
        result.writer.unwritten = (edit.finished(result.writer.end), edit.totals)
        if try !result.writer.writeUnwritten(),
            try !result.writer.writeUnwritten(afterReclaiming: edit.newlyDead)
        {
            // The records are durable and will be indexed later, but must not be acknowledged
            // yet.
            result.answers = result.answers.map { $0 == .done ? .full : $0 }
        }
        return result
    }

    /// Writes the pending index rows. Returns `false` if the disk is full.
    private mutating func writeUnwritten() throws -> Bool {
        guard let (rows, totals) = self.unwritten else { return true }
        do { try self.index.store.write(rows, .unlogged) } catch StoreError.full { return false }
        self.totals = totals
        self.unwritten = nil
        return true
    }

    /// Frees space for the index rows of deletes by punching holes over the deleted records. This
    /// is safe because their tombstones are durable. Maintenance syncs the holes later.
    private mutating func writeUnwritten(
        afterReclaiming dead: [ChunkIndex.DeadRecord]
    ) throws -> Bool {
        guard !dead.isEmpty, !self.files.isReadOnly, self.files.hasHoles else { return false }
        for one in dead {
            try self.files.erase(one, in: self.files.file(one.position.segment))
        }
        return try self.writeUnwritten()
    }

    /// Truncates the current segment to its content, syncs it and flushes the index.
    mutating func endSegment() throws {
        if let current = self.current {
            try current.file.trim(to: current.offset)
            try self.files.sync(current.file)
            _ = try self.index.flush()
        }
        self.current = nil
    }

    mutating func close() throws {
        _ = try self.writeUnwritten()
        // Deletes without tombstones must be durable before the next store punches their holes.
        if self.files.isReadOnly { _ = try self.index.flush() } else { try self.endSegment() }
    }
}

// MARK: - Jobs

extension SegmentWriter.Result {
    fileprivate mutating func perform(
        _ job: SegmentWriter.Job, _ edit: inout IndexEdit, _ space: inout SegmentWriter.FreeSpace
    ) throws -> SegmentWriter.Answer {
        if self.writer.files.isReadOnly {
            guard case .delete(let names, _) = job else { return .device("the disk is read-only") }
            // If the index loses this, the chunks return as orphans, like those of an absent disk.
            for name in names { try edit.remove(name) }
            return .done
        }
        switch job {
        case .put(let piece): return try self.put(piece, &edit, &space)
        case .delete(let names, let time): return try self.delete(names, time, &edit, &space)
        case .move(let batch): return try self.move(batch, &edit, &space)
        case .reclaimed(let dead): try edit.reclaimed(dead)
        case .beginRemoval(let segment):
            // Trust the usage row over what compaction saw. Also keep the current segment, which
            // can look sparse while it is small.
            guard segment != self.writer.current?.number,
                try edit.usage(of: segment)?.liveBytes ?? 0 == 0
            else { return .refused }
            try edit.beginRemoval(segment)
        case .finishRemoval(let segment, let gone): edit.finishRemoval(segment, gone)
        }
        return .done
    }

    private mutating func put(
        _ piece: SegmentWriter.NewRecord, _ edit: inout IndexEdit,
        _ space: inout SegmentWriter.FreeSpace
    ) throws -> SegmentWriter.Answer {
        var piece = piece
        let record = piece.record
        if let bad = piece.stage(self.writer.counters) {
            return .checksumMismatch(frame: UInt16(bad))
        }
        let known = try edit.location(of: record.name)
        if let known, let answer = self.answer(again: record, at: known) { return answer }
        return try self.write(piece, replacing: known, for: .chunk, &edit, &space)
    }

    /// Answers a put of a chunk that is already indexed, or returns `nil` if the existing copy is
    /// corrupt and must be rewritten. The frames must match: a name can be reused if a machine was
    /// restored from a memory snapshot.
    private func answer(
        again record: SegmentFormat.Record, at location: ChunkIndex.Location
    ) -> SegmentWriter.Answer? {
        do throws(SegmentReader.Failure) {
            // Bypass the page cache, since the answer promises durability.
            let reader = SegmentReader(files: self.writer.files, bypassesPageCache: true)
            guard try reader.isIntact(record.name, at: location) else { return nil }
            guard try reader.record(of: record.name, at: location).frames == record.frames else {
                return .device(SegmentWriter.conflict(record.name))
            }
            return .done
        } catch {
            switch error {
            case .noRecord, .file(.notFound): return nil
            case .file(let failure): return .device("\(failure)")
            }
        }
    }

    /// Appends a chunk's record and makes it the live one.
    private mutating func write(
        _ piece: SegmentWriter.NewRecord, replacing known: ChunkIndex.Location?,
        for purpose: SegmentWriter.Purpose, _ edit: inout IndexEdit,
        _ space: inout SegmentWriter.FreeSpace
    ) throws -> SegmentWriter.Answer {
        let bytes = UInt64(piece.record.recordBytes)
        guard try self.writer.allocate(bytes, for: purpose, &space, &self.syncs) else {
            return .full
        }
        let location: ChunkIndex.Location
        do throws(FileError) { location = try self.writer.append(piece) } catch {
            return SegmentWriter.Answer(error)
        }
        try edit.insert(piece.record.name, at: location, replacing: known)
        return .done
    }

    /// Deletes chunks. Unindexed names need no tombstone, since none of their records is readable.
    private mutating func delete(
        _ names: [ChunkName], _ time: Timestamp, _ edit: inout IndexEdit,
        _ space: inout SegmentWriter.FreeSpace
    ) throws -> SegmentWriter.Answer {
        var deleted: [SegmentFormat.Tombstones.Chunk] = []
        for name in names {
            guard let location = try edit.location(of: name) else { continue }
            deleted.append(.init(name: name, slot: location.slot))
        }
        return try self.writeTombstones(deleted, time, &edit, &space)
    }

    /// Writes tombstones, packing as many as possible into each record.
    private mutating func writeTombstones(
        _ chunks: [SegmentFormat.Tombstones.Chunk], _ time: Timestamp, _ edit: inout IndexEdit,
        _ space: inout SegmentWriter.FreeSpace
    ) throws -> SegmentWriter.Answer {
        var rest = chunks[...]
        while !rest.isEmpty {
            let part = Array(rest.prefix(SegmentFormat.maxTombstones))
            let bytes = UInt64(SegmentFormat.alignment)
            guard try self.writer.allocate(bytes, for: .tombstones, &space, &self.syncs) else {
                return .full
            }
            let position: ChunkIndex.Position
            do throws(FileError) {
                position = try self.writer.append(.init(deletedAt: time, chunks: part))
            } catch {
                // Not every file system keeps the space that was allocated. There is one spare.
                if case .full = error, try self.writer.beginSpare(&self.syncs) { continue }
                return SegmentWriter.Answer(error)
            }
            rest = rest.dropFirst(part.count)
            try edit.wroteTombstones(at: position)
            for chunk in part { try edit.remove(chunk.name) }
            self.tombstones += UInt64(part.count)
        }
        return .done
    }

    /// Rewrites a compaction batch.
    ///
    /// **A tombstone must outlive every record that it deletes.** It is dropped only if no such
    /// record exists outside the compacted segment, or if the chunk was stored again, which
    /// supersedes the earlier records anyway.
    private mutating func move(
        _ batch: SegmentCompaction.Batch, _ edit: inout IndexEdit,
        _ space: inout SegmentWriter.FreeSpace
    ) throws -> SegmentWriter.Answer {
        for (piece, position) in batch.pieces {
            let location = try edit.location(of: piece.record.name)
            // Skip a chunk that was deleted or rewritten since it was read.
            guard location?.position == position else { continue }
            // A record with a corrupt frame is moved as it is, so that it stays detectable.
            var staged = piece
            _ = staged.stage(self.writer.counters)
            let purpose: SegmentWriter.Purpose = self.writer.files.hasHoles ? .chunk : .compaction
            let answer = try self.write(staged, replacing: location, for: purpose, &edit, &space)
            guard answer == .done else { return answer }
        }
        for tombstones in batch.tombstones {
            let needed = try tombstones.chunks.filter {
                try edit.location(of: $0.name) == nil
                    && self.writer.index.hasDeadRecord(of: $0.name, besides: batch.segment)
            }
            let answer = try self.writeTombstones(needed, tombstones.deletedAt, &edit, &space)
            guard answer == .done else { return answer }
        }
        return .done
    }
}
