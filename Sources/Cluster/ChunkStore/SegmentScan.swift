import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives

/// Brings the index up to date with the segments at startup. Blocking.
///
/// It examines each 4 KiB boundary from the index's watermark on, and applies `ScanDecision`.
///
/// An intact record may exist only in the page cache if the process was killed before its sync. So
/// each segment is synced before it is scanned, and whatever is indexed survives a power failure.
///
/// Chunks in missing segments (fsck may have moved one) are dropped from the index and repaired
/// from other stores. If the last segment is shorter than the watermark, the disk has lost synced
/// data, and the index is rebuilt from scratch.
///
/// After a failed sync, later syncs prove nothing about earlier writes, and the page cache may hold
/// data that never reached the disk (Rebello et al., "Can Applications Recover from fsync
/// Failures?", ATC '20). The scan then bypasses the cache, and reads of chunks that it cannot
/// recover go to other copies. Starting at the watermark is still enough, because a record is
/// indexed only after its sync has succeeded.
struct SegmentScan {
    let files: SegmentFiles
    let index: ChunkIndex
    /// Set if the disk has failed since the last start.
    var bypassesPageCache = false
    /// Receives the number of segments that are left to scan, and `nil` at the end.
    var progress: (Int?) -> Void = { _ in }

    /// The number of records per index batch.
    private static let recordsPerBatch = 256

    struct Findings: Equatable, Sendable {
        var records = 0
        var tombstones = 0
        var torn = 0
        /// Whether the index was empty or unusable and was rebuilt.
        var isRebuild = false
        /// Whether the index had chunks that the disk lacks.
        var hasLostChunks = false
        var nextSegment: UInt64 = 1
        var totals = ChunkIndex.Totals()
        var sparse: [SegmentUsage] = []
        /// The end of the last record.
        var watermark = ChunkIndex.Position.start
    }

    /// - Throws: `FileError` or `StoreError`.
    func run() throws -> Findings {
        var findings = Findings()
        if self.bypassesPageCache {
            // The last process may have stopped at a corrupt block. The caller then rebuilds.
            try self.index.verify()
        }
        var numbers = try self.files.numbers()
        var usages = try self.index.usages()
        findings.watermark = try self.index.watermark()
        findings.nextSegment = max(numbers.last ?? 0, findings.watermark.segment) + 1
        // A disk that went back in time lacks the newest segments, and the end of its last one.
        let last = usages.last { $0.segment == numbers.last && !$0.isRemoving }
        let end = last.flatMap {
            $0.segment < findings.watermark.segment
                ? ChunkIndex.Position(segment: $0.segment, offset: $0.endBytes) : nil
        }
        if try self.isTruncated(end ?? findings.watermark, of: numbers) {
            findings.hasLostChunks = true
            try self.index.removeAll()
            findings.watermark = .start
            usages = []
        }
        findings.isRebuild = findings.watermark == .start && !numbers.isEmpty
        findings.totals = try self.index.totals()
        let lost = Set(usages.filter { !$0.isRemoving }.map(\.segment)).subtracting(numbers)
        if !lost.isEmpty { try self.forget(lost, &findings) }
        for usage in usages where usage.isRemoving {
            if !self.files.isReadOnly { try self.finishRemoving(usage.segment, &findings) }
            numbers.removeAll { $0 == usage.segment }
        }
        let known = Set(usages.map(\.segment))
        let watermark = findings.watermark
        // A segment before the watermark is scanned too if the index has no row for it, as when it
        // was missing at an earlier start and has been put back.
        let unscanned = numbers.filter { $0 >= watermark.segment || !known.contains($0) }
        defer { self.progress(nil) }
        for (done, number) in unscanned.enumerated() {
            self.progress(unscanned.count - done)
            let start = number == watermark.segment ? watermark.offset : 0
            try self.scan(number, from: start, into: &findings)
        }
        if findings.records + findings.tombstones + findings.torn > 0 {
            _ = try self.index.flush()
        }
        findings.sparse = try self.index.usages().filter(\.mayBeSparse)
        // Without holes, these still take all their space. Only the next delete would show that,
        // and until then a full disk would stay full.
        if let usage = findings.sparse.first, !self.files.isReadOnly {
            self.files.checkHoles(in: usage.segment)
        }
        return findings
    }

    /// Returns whether the last written segment ends before the watermark.
    private func isTruncated(
        _ watermark: ChunkIndex.Position, of numbers: [UInt64]
    ) throws -> Bool {
        guard numbers.contains(watermark.segment) else { return false }
        let size = try self.files.file(watermark.segment).sizeBytes()
        return SegmentFormat.alignedUp(size) < watermark.offset
    }

    /// Drops the chunks of missing segments from the index.
    private func forget(_ lost: Set<UInt64>, _ findings: inout Findings) throws {
        findings.hasLostChunks = true
        var last: ChunkName?
        repeat {
            var edit = IndexEdit(self.index, totals: findings.totals)
            let locations = try self.index.locations(after: last, limit: Self.recordsPerBatch)
            for (name, location) in locations where lost.contains(location.segment) {
                try edit.remove(name)
            }
            last = locations.last?.name
            try self.write(&edit, &findings)
        } while last != nil
        for segment in lost.sorted() { try self.finishRemoving(segment, &findings) }
    }

    /// Completes the removal of a segment that a crash interrupted.
    private func finishRemoving(_ segment: UInt64, _ findings: inout Findings) throws {
        if !self.files.isReadOnly { try self.files.remove(segment) }
        var edit = IndexEdit(self.index, totals: findings.totals)
        // Maintenance removes the rows of its dead records later.
        edit.finishRemoval(segment, [])
        try self.index.store.write(edit.finished(findings.watermark), .unlogged)
    }

    private func scan(_ segment: UInt64, from start: UInt64, into findings: inout Findings) throws {
        var iterator = try SegmentIterator(
            segment, in: self.files, from: start, bypassesPageCache: self.bypassesPageCache)
        // A read-only disk can't be synced, so only what is read from its device may be indexed.
        if !(self.files.isReadOnly && self.bypassesPageCache) {
            // The segment is never appended to again, so release its preallocated space.
            try iterator.file.trim(to: SegmentFormat.alignedUp(iterator.sizeBytes))
            try iterator.file.sync()
        }
        var edit = IndexEdit(self.index, totals: findings.totals)
        var (records, end) = (0, start)
        while let (offset, header) = try iterator.next() {
            let position = ChunkIndex.Position(segment: segment, offset: offset)
            switch header {
            case .chunk(let record):
                end = max(end, offset + UInt64(record.recordBytes))
                let isIntact = try self.isIntact(record, position)
                if isIntact { iterator.pass(header, at: offset) }
                try self.take(record, at: position, isIntact: isIntact, &edit, &findings)
            case .tombstones(let tombstones):
                try self.take(tombstones, at: position, &edit)
                findings.tombstones += tombstones.chunks.count
            }
            records += 1
            end = max(end, iterator.offset)
            findings.watermark = max(
                findings.watermark, ChunkIndex.Position(segment: segment, offset: iterator.offset))
            if records % Self.recordsPerBatch == 0 { try self.write(&edit, &findings) }
        }
        try self.write(&edit, &findings)
        // An error costs only space.
        do throws(FileError) { try self.releaseZeros(after: end, of: iterator) } catch {}
    }

    /// Frees the reservations that a crash left unwritten after the last record, of which the index
    /// knows nothing. Only zeros are freed, so the file reads as before.
    private func releaseZeros(after end: UInt64, of segment: SegmentIterator) throws(FileError) {
        let (size, step) = (segment.sizeBytes, UInt64(ChunkBody.minDirectBytes))
        guard size >= end + step, !self.files.isReadOnly, !self.bypassesPageCache else { return }
        let zeros = [UInt8](repeating: 0, count: Int(step))
        var start = size
        while start >= end + step, try segment.file.read(zeros.count, at: start - step) == zeros {
            start -= step
        }
        if start < size { try segment.file.punchHole(start..<size) }
    }

    private func write(_ edit: inout IndexEdit, _ findings: inout Findings) throws {
        guard !edit.isEmpty else { return }
        try self.index.store.write(edit.finished(findings.watermark), .unlogged)
        findings.totals = edit.totals
        edit = IndexEdit(self.index, totals: edit.totals)
    }

    /// Returns whether every frame matches its checksum.
    private func isIntact(
        _ record: SegmentFormat.Record, _ position: ChunkIndex.Position
    ) throws -> Bool {
        do throws(SegmentReader.Failure) {
            return try SegmentReader(files: self.files, bypassesPageCache: self.bypassesPageCache)
                .isIntact(
                    record.name, at: ChunkIndex.Location(record, position.segment, position.offset))
        } catch {
            switch error {
            case .noRecord: return false
            case .file(.system) where self.bypassesPageCache: return false
            case .file(let failure): throw failure
            }
        }
    }

    private func take(
        _ record: SegmentFormat.Record, at position: ChunkIndex.Position, isIntact: Bool,
        _ edit: inout IndexEdit, _ findings: inout Findings
    ) throws {
        findings.records += isIntact ? 1 : 0
        findings.torn += isIntact ? 0 : 1
        let live = try edit.location(of: record.name)
        let known = ScanDecision.Known(live?.position, beside: position)
        switch ScanDecision.action(for: isIntact ? .intactRecord : .badRecord, known) {
        case .insert, .supersede:
            let location = ChunkIndex.Location(record, position.segment, position.offset)
            try edit.insert(record.name, at: location, replacing: live)
        case .markDead:
            try edit.markDead(record.name, position, recordBytes: UInt64(record.recordBytes))
        case .remove: try edit.remove(record.name)
        case .keep: break
        }
    }

    private func take(
        _ tombstones: SegmentFormat.Tombstones, at position: ChunkIndex.Position,
        _ edit: inout IndexEdit
    ) throws(StoreError) {
        try edit.wroteTombstones(at: position)
        for chunk in tombstones.chunks {
            let known = ScanDecision.Known(
                try edit.location(of: chunk.name)?.position, beside: position)
            switch ScanDecision.action(for: .tombstone, known) {
            case .remove: try edit.remove(chunk.name)
            case .keep: break
            case .insert, .supersede, .markDead:
                brokenInvariant("a tombstone never adds a record to the index")
            }
        }
    }
}
