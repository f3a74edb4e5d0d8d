import Consensus
import Primitives

/// Tracks the sizes of a log's entries, to find where an oversized log can be truncated. It uses
/// eight bytes per entry.
package struct LogSizes: Sendable {
    /// The last truncated entry.
    private var before = LogIndex.zero
    /// The cumulative size of the log at the end of each later entry.
    private var ends: [UInt64] = []
    /// The cumulative size at the end of the truncated entries, from which `ends` continues.
    private var start: UInt64 = 0

    package init() {}

    /// Appends entries, replacing any at the same or later indexes.
    package mutating func append(_ entries: [Entry]) {
        guard let first = entries.first else { return }
        let kept = first.index.rawValue - min(first.index.rawValue, self.before.rawValue + 1)
        if self.ends.isEmpty || kept > self.ends.count || first.index <= self.before {
            // The entries don't continue the known ones, so start over.
            self.before = LogIndex(first.index.rawValue - 1)
            self.ends = []
        } else {
            self.ends.removeSubrange(Int(kept)...)
        }
        for entry in entries {
            self.ends.append((self.ends.last ?? self.start) + UInt64(entry.sizeBytes))
        }
    }

    /// Forgets the entries through `index`.
    package mutating func truncate(through index: LogIndex) {
        guard index > self.before else { return }
        let count = min(Int(index.rawValue - self.before.rawValue), self.ends.count)
        if count > 0 { self.start = self.ends[count - 1] }
        self.ends.removeFirst(count)
        self.before = index
    }

    /// Returns whether to keep the entries after `anchor` for a node that waits for the snapshot
    /// ending there. That pays while they are no larger than the snapshot, or than what the log
    /// keeps anyway. Beyond that a new snapshot is cheaper, since only changed files are fetched
    /// again.
    package func mayWait(
        forCopyOf copyBytes: UInt64, endingAt anchor: LogIndex, keptAnyway bytes: UInt64
    ) -> Bool {
        self.index(keeping: max(copyBytes, bytes)) <= anchor
    }

    /// Returns the last entry that can be truncated while keeping at least `bytes`, or zero if none
    /// can.
    package func index(keeping bytes: UInt64) -> LogIndex {
        guard let end = self.ends.last, end - self.start > bytes else { return .zero }
        let count = self.ends.partitioningIndex { $0 > end - bytes }
        return count == 0 ? .zero : LogIndex(self.before.rawValue + UInt64(count))
    }
}
