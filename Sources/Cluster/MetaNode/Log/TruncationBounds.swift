import Consensus
import Primitives

/// The bounds for the truncation of a log.
package struct TruncationBounds: Sendable {
    /// The last entry that every voter's log holds.
    package let heldByAll: LogIndex
    /// How many entries stay although every voter holds them, for followers that lag a little.
    package let entriesKept: UInt64
    /// Entries that stay for voters that are slow or absent.
    package let entriesKeptForSlow: UInt64
    /// The last entry that may be truncated so that enough bytes stay for such voters.
    package let sizeBound: LogIndex
    /// The last entry of a snapshot that this node holds. Later entries stay.
    package let pin: LogIndex?

    package init(
        heldByAll: LogIndex, entriesKept: UInt64, entriesKeptForSlow: UInt64, sizeBound: LogIndex,
        pin: LogIndex?
    ) {
        self.heldByAll = heldByAll
        self.entriesKept = entriesKept
        self.entriesKeptForSlow = entriesKeptForSlow
        self.sizeBound = sizeBound
        self.pin = pin
    }

    /// The last entry that no replica needs, when the state holds all entries up to `durable`. Zero
    /// when there is none.
    package func lastNeedless(durable: LogIndex) -> LogIndex {
        func before(_ index: LogIndex, _ count: UInt64) -> LogIndex {
            LogIndex(index.rawValue > count ? index.rawValue - count : 0)
        }
        let held = before(min(durable, self.heldByAll), self.entriesKept)
        let bounded = max(before(durable, self.entriesKeptForSlow), min(self.sizeBound, durable))
        return min(max(held, bounded), self.pin ?? durable)
    }
}
