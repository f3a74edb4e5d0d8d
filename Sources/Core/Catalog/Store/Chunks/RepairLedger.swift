import OrderedStorage
import Placement
import Primitives
import Wire

/// A group's totals of missing and at-risk copies, aggregated from its chunk rows.
///
/// The ledger is a single row, updated by every entry that changes a count. During a slot move,
/// both groups count the slot's rows.
@Wire public struct RepairLedger: WireMessage, Equatable {
    /// The layout against which the group checks its chunks, or `.none` before the first.
    public var layout: LayoutVersion = .none
    /// The earliest log index at which a required scan of all chunks may begin, or `nil` once it is
    /// complete. Only then does the ledger count every misplaced chunk.
    public var scanNeededFrom: LogIndex? = .zero
    public var count = RepairCount()
    /// The number of copies that stores have created or verified over the group's lifetime.
    public var copiesMade: UInt64 = 0
    public var bytesMade: UInt64 = 0
    /// It shares this row so that a drain reads the counts together with the rule behind them.
    public var holderRule: HolderRule = HolderRule()

    /// Returns whether no copies are pending under this layout. Ignores chunks without a verified
    /// copy and chunks that the leader has yet to check.
    public func isSettled(by layout: LayoutVersion) -> Bool {
        self.layout >= layout && self.scanNeededFrom == nil && self.count.copiesPending == 0
    }
}

/// The outstanding repairs of a set of chunks.
@Wire public struct RepairCount: WireMessage, Equatable {
    /// The number of chunks that the leader must check against the layout.
    public var chunksUnplaced: UInt64 = 0
    /// The number of pending copies and fragments of readable chunks, without conversions.
    public var copiesPending: UInt64 = 0
    public var bytesPending: UInt64 = 0
    /// The number of under-replicated chunks with a margin of 0, such as a single copy.
    public var chunksWithOneCopy: UInt64 = 0
    /// The number of referenced chunks without a verified copy. They are lost unless a node with a
    /// pending copy turns out to have one.
    public var chunksWithoutCopy: UInt64 = 0
    /// The number of chunks on their way to fragments, or back.
    public var chunksConverting: UInt64 = 0
    /// The number of chunks whose fragments count, and the size of one whole copy of each.
    public var chunksCoded: UInt64 = 0
    public var bytesCoded: UInt64 = 0
    /// The disk space of all fragments, and of the copies that coded chunks still have. A lost
    /// fragment counts too, because repair will need its space again.
    public var codedDiskBytes: UInt64 = 0

    public init() {}

    /// Counts the repairs of one chunk.
    init(_ row: ChunkRow) {
        guard row.isLive, row.repair != nil || !row.fragments.isEmpty else { return }
        if row.records.contains(where: { $0.repair?.isUnplaced == true }) {
            self.chunksUnplaced = 1
        }
        // The old records take space until they are deleted. The last may be on a lost node.
        let deletions = row.fragments.isEmpty ? [] : row.records.flatMap(\.pendingDeletions)
        if row.convertingSince != nil || deletions.count > 1 { self.chunksConverting = 1 }
        if row.verifiedCoding != nil {
            (self.chunksCoded, self.bytesCoded) = (1, row.sizeBytes(of: nil))
        }
        for record in row.verifiedCoding == nil ? row.fragments : row.records {
            let count = UInt64(record.holders.count + record.pendingDeletions.count)
            self.codedDiskBytes += count * row.sizeBytes(of: record.fragment)
        }
        for record in row.keptRecords where record.fragment != nil && record.holders.isEmpty {
            guard record.pendingDeletions.isEmpty else { continue }
            self.codedDiskBytes += row.sizeBytes(of: record.fragment)
        }
        for record in row.shortRecords {
            // An unreadable chunk has nothing to copy from, so its copies don't count as pending.
            // It counts as lost only if something still references it.
            guard row.margin >= 0 else {
                self.chunksWithoutCopy = min(row.references, 1)
                return
            }
            let count = UInt64(record.pendingCopies.count)
            self.copiesPending += count
            self.bytesPending += count * row.sizeBytes(of: record.fragment)
            if row.margin == 0 { self.chunksWithOneCopy = 1 }
        }
    }

    public static func += (a: inout Self, b: Self) { a.combine(b) { $0 &+ $1 } }

    /// Subtracts, saturating at zero: a wrong count must not crash the leader.
    public static func -= (a: inout Self, b: Self) { a.combine(b) { $0 - min($0, $1) } }

    private mutating func combine(_ other: Self, _ combined: (UInt64, UInt64) -> UInt64) {
        self.chunksUnplaced = combined(self.chunksUnplaced, other.chunksUnplaced)
        self.copiesPending = combined(self.copiesPending, other.copiesPending)
        self.bytesPending = combined(self.bytesPending, other.bytesPending)
        self.chunksWithOneCopy = combined(self.chunksWithOneCopy, other.chunksWithOneCopy)
        self.chunksWithoutCopy = combined(self.chunksWithoutCopy, other.chunksWithoutCopy)
        self.chunksConverting = combined(self.chunksConverting, other.chunksConverting)
        self.chunksCoded = combined(self.chunksCoded, other.chunksCoded)
        self.bytesCoded = combined(self.bytesCoded, other.bytesCoded)
        self.codedDiskBytes = combined(self.codedDiskBytes, other.codedDiskBytes)
    }
}

extension RepairCount: RowTally {
    /// The count as a chunk's tally. It is `nil` for most chunks, which saves an allocation.
    var tally: (any RowTally)? {
        if self == RepairCount() { return nil }
        return self
    }

    func count(in entry: OpenEntry, isAdded: Bool) throws(StoreError) {
        try entry.chunks.countRepairs(self, isAdded: isAdded)
    }
}
