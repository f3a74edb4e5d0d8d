import Primitives

/// The in-memory tail of the log, and how much of it is durable.
///
/// Memory holds every entry that is not yet both applied and durable, plus a cache of older ones.
/// The rest are only in storage, which has deleted those through `truncated`.
struct RaftLog: Sendable {
    /// The last entry that storage has deleted. The log begins after it.
    private(set) var truncated: LogAnchor
    /// The entry before the first one in memory.
    private(set) var before: LogAnchor
    private var entries: [Entry]
    /// The unapplied configurations in the log, in order.
    private(set) var configurations: [(index: LogIndex, configuration: Configuration)] = []
    /// The cumulative size in bytes through each entry in memory, from an arbitrary base.
    private var ends: [Int]
    private var startBytes = 0

    /// The highest index whose current entry is known to be durable.
    private(set) var persisted: LogIndex
    /// The highest index whose current entry was submitted to storage.
    private var submitted: LogIndex
    /// The number of the last submitted write.
    private(set) var lastWrite: UInt64 = 0
    /// The unacknowledged writes, oldest first, each with the highest index that is durable once it
    /// and all earlier writes are. Replacing an entry lowers that index, so a late acknowledgement
    /// never counts for the replacement (etcd's "append ABA race").
    private var writesInFlight: [(number: UInt64, last: LogIndex)] = []

    init(restored: RestoredLog) {
        self.truncated = restored.truncated
        self.before = restored.before
        self.entries = []
        self.ends = []
        self.persisted = restored.before.index
        self.submitted = restored.before.index
        self.append(restored.entries)
        self.persisted = self.last.index
        self.submitted = self.last.index
    }

    // MARK: Reading

    var last: LogAnchor { self.entries.last?.anchor ?? self.before }

    /// Returns the anchor at `index`, if it is in memory.
    func anchor(at index: LogIndex) -> LogAnchor? {
        if index == self.before.index { return self.before }
        if index == self.truncated.index { return self.truncated }
        return self.entry(at: index)?.anchor
    }

    /// Returns the anchor before `next`, if it and all later entries are in memory.
    func anchorInMemory(before next: LogIndex) -> LogAnchor? {
        guard next > self.before.index else { return nil }
        return self.anchor(at: LogIndex(next.rawValue - 1))
    }

    func entry(at index: LogIndex) -> Entry? {
        guard index > self.before.index, index <= self.last.index else { return nil }
        return self.entries[self.offset(of: index)]
    }

    /// Returns the entries from `first`, which must be in memory, through `last`. The result is
    /// limited to `limitBytes`, except that the first entry is always included.
    func entries(from first: LogIndex, through last: LogIndex, limitBytes: Int) -> [Entry] {
        invariant(first > self.before.index, "the requested entries must be in memory")
        let end = min(last, self.last.index)
        guard first <= end else { return [] }
        let start = self.offset(of: first)
        let limit = self.endBytes(before: start) + limitBytes
        var stop = start + 1
        let maxStop = min(self.offset(of: end) + 1, start + RaftMessage.maxEntries)
        while stop < maxStop, self.ends[stop] <= limit { stop += 1 }
        return Array(self.entries[start..<stop])
    }

    /// Returns all entries after `index`. They must be in memory.
    func entries(after index: LogIndex) -> [Entry] {
        Array(self.entries[self.offset(of: index.next)...])
    }

    /// Returns the size of the entries after `first` through `last`. Both must be in memory.
    func sizeBytes(after first: LogIndex, through last: LogIndex) -> Int {
        guard first < last else { return 0 }
        return self.ends[self.offset(of: last)] - self.endBytes(before: self.offset(of: first.next))
    }

    /// Returns the highest position at or below `index` whose term is at most `term`, searching
    /// only the entries in memory.
    func position(atMost index: LogIndex, termAtMost term: Term) -> LogPosition {
        guard index > self.before.index, !self.entries.isEmpty else { return self.before.position }
        var offset = self.offset(of: min(index, self.last.index))
        while offset >= 0, self.entries[offset].term > term { offset -= 1 }
        return offset < 0 ? self.before.position : self.entries[offset].position
    }

    private func offset(of index: LogIndex) -> Int {
        Int(index.rawValue - self.before.index.rawValue) - 1
    }

    private func endBytes(before offset: Int) -> Int {
        offset == 0 ? self.startBytes : self.ends[offset - 1]
    }

    // MARK: Modifying

    mutating func append(_ new: some Sequence<Entry>) {
        for entry in new {
            invariant(entry.index == self.last.index.next, "appended entries must be consecutive")
            let end = (self.ends.last ?? self.startBytes) + entry.sizeBytes
            self.entries.append(entry)
            self.ends.append(end)
            if let configuration = entry.configuration {
                self.configurations.append((entry.index, configuration))
            }
        }
    }

    /// Removes and returns the configurations through `index`, which must be applied.
    mutating func takeConfigurations(through index: LogIndex) -> [Configuration] {
        let count = self.configurations.prefix { $0.index <= index }.count
        defer { self.configurations.removeFirst(count) }
        return self.configurations.prefix(count).map(\.configuration)
    }

    /// Drops the entry at `first`, which must be in memory, and all later ones. The caller must
    /// append their replacements before the next write.
    mutating func removeSuffix(from first: LogIndex) {
        let offset = self.offset(of: first)
        self.entries.removeSubrange(offset...)
        self.ends.removeSubrange(offset...)
        self.configurations.removeAll { $0.index >= first }
        let last = self.last.index
        self.persisted = min(self.persisted, last)
        self.submitted = min(self.submitted, last)
        for write in self.writesInFlight.indices {
            self.writesInFlight[write].last = min(self.writesInFlight[write].last, last)
        }
    }

    /// Evicts entries through `safe`, which must be applied and durable, if memory exceeds
    /// `limitBytes`. Evicts down to half the limit to amortize the cost.
    mutating func trim(through safe: LogIndex, limitBytes: Int) {
        let total = (self.ends.last ?? self.startBytes) - self.startBytes
        guard total > limitBytes, safe > self.before.index else { return }
        let maximum = self.offset(of: safe) + 1
        var count = 0
        while count < maximum,
            total - (self.endBytes(before: count) - self.startBytes) > limitBytes / 2
        {
            count += 1
        }
        self.dropPrefix(count)
    }

    /// Records that storage has deleted the entries through `anchor`, which must be applied and
    /// durable.
    mutating func truncate(through anchor: LogAnchor) {
        guard anchor.index > self.truncated.index else { return }
        self.truncated = anchor
        guard anchor.index > self.before.index else { return }
        self.dropPrefix(self.offset(of: anchor.index) + 1)
    }

    private mutating func dropPrefix(_ count: Int) {
        guard count > 0 else { return }
        self.before = self.entries[count - 1].anchor
        self.startBytes = self.ends[count - 1]
        self.entries.removeFirst(count)
        self.ends.removeFirst(count)
    }

    // MARK: Writing

    var hasUnwritten: Bool { self.submitted < self.last.index }
    var hasWritesInFlight: Bool { !self.writesInFlight.isEmpty }

    /// Marks all unwritten entries as submitted, and returns them with the number of their write.
    mutating func takeUnwritten() -> (entries: [Entry], write: UInt64) {
        let start = self.offset(of: self.submitted.next)
        let new = Array(self.entries[start...])
        self.submitted = self.last.index
        self.lastWrite += 1
        self.writesInFlight.append((self.lastWrite, self.submitted))
        return (new, self.lastWrite)
    }

    /// Records that the write with this number and all earlier ones are durable.
    mutating func persisted(write number: UInt64) {
        let done = self.writesInFlight.prefix { $0.number <= number }
        guard let newest = done.last else { return }
        self.persisted = max(self.persisted, newest.last)
        self.writesInFlight.removeFirst(done.count)
    }
}
