import Consensus
import Primitives

/// The sizes of a log's entries, to decide where a log that is too long may be truncated. It needs
/// eight bytes for each entry, and the number of entries is bounded.
package struct LogSizes: Sendable {
    /// The last truncated entry.
    private var before = LogIndex.zero
    /// For each later entry, the bytes of the log up to its end.
    private var ends: [UInt64] = []
    private var start: UInt64 = 0

    package init() {}

    /// Appends entries. They replace those with the same indexes.
    package mutating func append(_ entries: [Entry]) {
        guard let first = entries.first else { return }
        let kept = first.index.rawValue - min(first.index.rawValue, self.before.rawValue + 1)
        if self.ends.isEmpty || kept > self.ends.count || first.index <= self.before {
            // No earlier entry is known.
            self.before = LogIndex(first.index.rawValue - 1)
            self.ends = []
        } else {
            self.ends.removeSubrange(Int(kept)...)
        }
        for entry in entries {
            self.ends.append((self.ends.last ?? self.start) + UInt64(entry.sizeBytes))
        }
    }

    /// The entries up to `index` are truncated.
    package mutating func truncate(through index: LogIndex) {
        guard index > self.before else { return }
        let count = min(Int(index.rawValue - self.before.rawValue), self.ends.count)
        if count > 0 { self.start = self.ends[count - 1] }
        self.ends.removeFirst(count)
        self.before = index
    }

    /// Whether the log may keep the entries after `anchor` for a node that waits for a copy of the
    /// state that ends there. It may while they need no more space than the copy, or than the log
    /// keeps in any case. After that a new copy costs less, because only its changed files are
    /// fetched again.
    package func mayWait(
        forCopyOf copyBytes: UInt64, endingAt anchor: LogIndex, keptAnyway bytes: UInt64
    ) -> Bool {
        self.index(keeping: max(copyBytes, bytes)) <= anchor
    }

    /// The last entry that may be truncated so that at least `bytes` of later entries stay, or all
    /// there are. Zero when none may.
    package func index(keeping bytes: UInt64) -> LogIndex {
        guard let end = self.ends.last, end - self.start > bytes else { return .zero }
        // How many of the ends, which ascend, are at or below the mark.
        let mark = end - bytes
        var (low, high) = (0, self.ends.count)
        while low < high {
            let middle = (low + high) / 2
            if self.ends[middle] <= mark { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? .zero : LogIndex(self.before.rawValue + UInt64(low))
    }
}
