import ChunkProtocol
import OrderedStorage
import Primitives

/// An atomic set of index changes that reads its own writes. It keeps rows, totals and segment
/// usage consistent.
///
/// A record is *live* while the index locates its chunk there. It is *dead* once the chunk is
/// deleted or stored elsewhere, until its space is reclaimed. A *tombstone* is a record of
/// deletions, and the *watermark* is the position up to which the segments are indexed.
struct IndexEdit {
    private let index: ChunkIndex
    private var batch = WriteBatch()
    private(set) var totals: ChunkIndex.Totals
    /// The records that this edit makes dead.
    private(set) var newlyDead: [ChunkIndex.DeadRecord] = []
    /// The changed chunks. A `nil` value marks a removal.
    private var locations: [ChunkName: ChunkIndex.Location?] = [:]
    /// The changed segments.
    private(set) var usages: [UInt64: SegmentUsage] = [:]

    init(_ index: ChunkIndex, totals: ChunkIndex.Totals) {
        self.index = index
        self.totals = totals
    }

    var isEmpty: Bool { self.batch.isEmpty && self.usages.isEmpty }

    func location(of name: ChunkName) throws(StoreError) -> ChunkIndex.Location? {
        if let changed = self.locations[name] { return changed }
        return try self.index.location(of: name)
    }

    /// Makes a record the chunk's live one. Any previous record becomes dead.
    ///
    /// - Parameter known: The chunk's `location`, which every caller has had to look up already.
    mutating func insert(
        _ name: ChunkName, at location: ChunkIndex.Location, replacing known: ChunkIndex.Location?
    ) throws(StoreError) {
        if let known {
            try self.abandon(name, known)
        } else {
            self.totals.chunks += 1
        }
        self.totals.sealedBytes += UInt64(location.sealedBytes)
        ChunkIndex.put(location, of: name, into: &self.batch)
        self.locations[name] = .some(location)
        let recordBytes = location.recordBytes
        try self.change(location.segment) {
            $0.endBytes = max($0.endBytes, location.offset + recordBytes)
            $0.liveBytes += recordBytes
        }
    }

    /// Removes a chunk. Its record becomes dead.
    mutating func remove(_ name: ChunkName) throws(StoreError) {
        guard let known = try self.location(of: name) else { return }
        try self.abandon(name, known)
        self.totals.chunks -= 1
        ChunkIndex.remove(name, from: &self.batch)
        self.locations[name] = .some(nil)
    }

    private mutating func abandon(
        _ name: ChunkName, _ known: ChunkIndex.Location
    ) throws(StoreError) {
        self.totals.sealedBytes -= UInt64(known.sealedBytes)
        ChunkIndex.removeRecord(at: known.position, from: &self.batch)
        let recordBytes = known.recordBytes
        try self.change(known.segment) { $0.liveBytes -= min($0.liveBytes, recordBytes) }
        try self.markDead(name, known.position, recordBytes: recordBytes)
    }

    mutating func markDead(
        _ name: ChunkName, _ position: ChunkIndex.Position, recordBytes: UInt64
    ) throws(StoreError) {
        let dead = ChunkIndex.DeadRecord(
            name: name, position: position, recordBytes: UInt32(recordBytes))
        ChunkIndex.put(dead, into: &self.batch)
        self.newlyDead.append(dead)
        try self.change(position.segment) {
            $0.endBytes = max($0.endBytes, position.offset + recordBytes)
            $0.deadBytes += recordBytes
        }
    }

    /// Forgets dead records whose holes are durable.
    mutating func reclaimed(_ all: [ChunkIndex.DeadRecord]) throws(StoreError) {
        for dead in all {
            ChunkIndex.remove(dead, from: &self.batch)
            // A removed segment has no usage row.
            guard try self.usage(of: dead.position.segment) != nil else { continue }
            try self.change(dead.position.segment) {
                $0.deadBytes -= min($0.deadBytes, UInt64(dead.recordBytes))
            }
        }
    }

    /// Accounts for a tombstone record.
    mutating func wroteTombstones(at position: ChunkIndex.Position) throws(StoreError) {
        try self.change(position.segment) {
            $0.endBytes = max($0.endBytes, position.offset + UInt64(SegmentFormat.alignment))
            $0.tombstones += 1
        }
    }

    /// Marks a segment's file as safe to remove.
    mutating func beginRemoval(_ segment: UInt64) throws(StoreError) {
        try self.change(segment) { $0.isRemoving = true }
    }

    /// Forgets a segment whose file was durably removed, and the records in it.
    mutating func finishRemoval(_ segment: UInt64, _ gone: [ChunkIndex.DeadRecord]) {
        for dead in gone { ChunkIndex.remove(dead, from: &self.batch) }
        self.usages[segment] = nil
        ChunkIndex.removeUsage(of: segment, from: &self.batch)
    }

    func usage(of segment: UInt64) throws(StoreError) -> SegmentUsage? {
        if let changed = self.usages[segment] { return changed }
        return try self.index.usage(of: segment)
    }

    private mutating func change(
        _ segment: UInt64, _ change: (inout SegmentUsage) -> Void
    ) throws(StoreError) {
        var usage = try self.usage(of: segment) ?? SegmentUsage(segment: segment)
        change(&usage)
        self.usages[segment] = usage
    }

    /// Returns all changes and the new watermark as one batch.
    func finished(_ watermark: ChunkIndex.Position) -> WriteBatch {
        var batch = self.batch
        for segment in self.usages.keys.sorted() {
            if let usage = self.usages[segment] { ChunkIndex.put(usage, into: &batch) }
        }
        ChunkIndex.set(self.totals, in: &batch)
        ChunkIndex.set(watermark, in: &batch)
        return batch
    }
}
