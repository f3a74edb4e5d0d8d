import Primitives

/// The limits on truncating a log.
@Memberwise package struct TruncationBounds: Sendable {
    /// The last entry that every voter's log holds.
    package let heldByAll: LogIndex
    /// The number of entries kept although every voter holds them.
    package let entriesKept: UInt64
    /// The maximum number of entries kept for slow or absent voters.
    package let entriesKeptForSlow: UInt64
    /// The index through which the log exceeds its byte limit for such voters.
    package let sizeBound: LogIndex
    /// The last entry of a held snapshot. Later entries are kept.
    package let pin: LogIndex?

    /// Returns the last entry that can be truncated when the state is durable through `durable`, or
    /// zero if none can.
    package func lastTruncatable(durable: LogIndex) -> LogIndex {
        func before(_ index: LogIndex, _ count: UInt64) -> LogIndex {
            LogIndex(index.rawValue > count ? index.rawValue - count : 0)
        }
        let held = before(min(durable, self.heldByAll), self.entriesKept)
        if RarePath.eagerTruncation.isForced { return min(durable, self.pin ?? durable) }
        let bounded = max(before(durable, self.entriesKeptForSlow), min(self.sizeBound, durable))
        return min(max(held, bounded), self.pin ?? durable)
    }
}
