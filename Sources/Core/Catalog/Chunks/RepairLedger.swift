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
    /// The number of pending copies of chunks that have at least one verified copy.
    public var copiesPending: UInt64 = 0
    public var bytesPending: UInt64 = 0
    /// The number of under-replicated chunks with a single copy.
    public var chunksWithOneCopy: UInt64 = 0
    /// The number of referenced chunks without a verified copy. They are lost unless a node with a
    /// pending copy turns out to have one.
    public var chunksWithoutCopy: UInt64 = 0

    public init() {}

    /// Counts the repairs of one chunk.
    init(_ row: ChunkRow) {
        guard row.isLive, let repair = row.repair else { return }
        if repair.isUnplaced { self.chunksUnplaced = 1 }
        guard !repair.pendingCopies.isEmpty else { return }
        guard !row.holders.isEmpty else {
            self.chunksWithoutCopy = min(row.references, 1)
            return
        }
        self.copiesPending = UInt64(repair.pendingCopies.count)
        self.bytesPending = self.copiesPending * UInt64(row.sealedLength)
        if row.holders.count == 1 { self.chunksWithOneCopy = 1 }
    }

    public static func += (a: inout Self, b: Self) { a.combine(b) { $0 &+ $1 } }

    /// Subtracts, saturating at zero: a wrong count must not crash every replica at the same entry.
    public static func -= (a: inout Self, b: Self) { a.combine(b) { $0 - min($0, $1) } }

    private mutating func combine(_ other: Self, _ combined: (UInt64, UInt64) -> UInt64) {
        self.chunksUnplaced = combined(self.chunksUnplaced, other.chunksUnplaced)
        self.copiesPending = combined(self.copiesPending, other.copiesPending)
        self.bytesPending = combined(self.bytesPending, other.bytesPending)
        self.chunksWithOneCopy = combined(self.chunksWithOneCopy, other.chunksWithOneCopy)
        self.chunksWithoutCopy = combined(self.chunksWithoutCopy, other.chunksWithoutCopy)
    }
}
