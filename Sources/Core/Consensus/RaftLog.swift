import Primitives

/// The replica's view of its log: the recent entries in memory, and how far the storage has them.
///
/// Memory contains all entries that are not yet both applied and durable, and some older ones.
/// Older entries may be only in the storage, which has deleted those through `truncated`.
struct RaftLog: Sendable {
    /// The last entry that the storage has deleted. The log begins after it.
    private(set) var truncated: LogAnchor
    /// The entry before the first one in memory.
    private(set) var before: LogAnchor
    private var entries: [Entry]
    /// The configurations that the log holds and that are not applied yet, in order.
    private(set) var configurations: [(index: LogIndex, configuration: Configuration)] = []
    /// For each entry in memory, its bytes and those of all entries before it, counted from some
    /// earlier entry.
    private var ends: [Int]
    private var startBytes = 0

    /// The highest index whose entry, as it is now, is known to be durable.
    private(set) var persisted: LogIndex
    /// The highest index whose entry, as it is now, was given to the storage.
    private var handed: LogIndex
    /// The number of the last write given to the storage.
    private(set) var lastWrite: UInt64 = 0
    /// The writes that are not acknowledged yet, oldest first. Each has the highest index that is
    /// durable once it and all earlier writes are. When an entry is replaced, this index is
    /// lowered. So a late acknowledgement never counts for an entry that came later (etcd's scripts
    /// call this the append ABA race).
    private var writesUnderWay: [(number: UInt64, last: LogIndex)] = []

    init(restored: RestoredLog) {
        self.truncated = restored.truncated
        self.before = restored.before
        self.entries = []
        self.ends = []
        self.persisted = restored.before.index
        self.handed = restored.before.index
        self.append(restored.entries)
        self.persisted = self.last.index
        self.handed = self.last.index
    }

    // MARK: Reading

    var last: LogAnchor { self.entries.last?.anchor ?? self.before }

    /// The anchor at `index`, if it is in memory.
    func anchor(at index: LogIndex) -> LogAnchor? {
        if index == self.before.index { return self.before }
        if index == self.truncated.index { return self.truncated }
        return self.entry(at: index)?.anchor
    }

    /// The anchor before `next`, if it and all entries after it are in memory.
    func anchorInMemory(before next: LogIndex) -> LogAnchor? {
        guard next > self.before.index else { return nil }
        return self.anchor(at: LogIndex(next.rawValue - 1))
    }

    func entry(at index: LogIndex) -> Entry? {
        guard index > self.before.index, index <= self.last.index else { return nil }
        return self.entries[self.offset(of: index)]
    }

    /// The entries from `first` (in memory) through `last`, at most `limitBytes` of them, but one
    /// at least.
    func entries(from first: LogIndex, through last: LogIndex, limitBytes: Int) -> [Entry] {
        invariant(first > self.before.index, "entries in memory are asked for")
        let end = min(last, self.last.index)
        guard first <= end else { return [] }
        let start = self.offset(of: first)
        let limit = self.endBytes(before: start) + limitBytes
        var stop = start + 1
        let maximumStop = min(self.offset(of: end) + 1, start + RaftMessage.maximumEntries)
        while stop < maximumStop, self.ends[stop] <= limit { stop += 1 }
        return Array(self.entries[start..<stop])
    }

    /// The bytes of the entries after `first` through `last`, both in memory.
    func sizeBytes(after first: LogIndex, through last: LogIndex) -> Int {
        guard first < last else { return 0 }
        return self.ends[self.offset(of: last)] - self.endBytes(before: self.offset(of: first.next))
    }

    /// The highest position at or below `index` whose term is at most `term`, as far back as the
    /// memory reaches.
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

    // MARK: Changing

    mutating func append(_ new: some Sequence<Entry>) {
        for entry in new {
            invariant(entry.index == self.last.index.next, "the log has no holes")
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
    /// append the entries that replace them before it hands out the next write.
    mutating func removeSuffix(from first: LogIndex) {
        let offset = self.offset(of: first)
        self.entries.removeSubrange(offset...)
        self.ends.removeSubrange(offset...)
        self.configurations.removeAll { $0.index >= first }
        let last = self.last.index
        self.persisted = min(self.persisted, last)
        self.handed = min(self.handed, last)
        for write in self.writesUnderWay.indices {
            self.writesUnderWay[write].last = min(self.writesUnderWay[write].last, last)
        }
    }

    /// Drops entries up to `safe` from memory if it holds more than `limitBytes`. They must be
    /// applied and durable. Goes down to half the limit, so that this happens rarely.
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

    /// Records that the storage has deleted its entries through `anchor`, which must be applied and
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

    var hasUnwritten: Bool { self.handed < self.last.index }
    var hasWritesUnderWay: Bool { !self.writesUnderWay.isEmpty }

    /// Returns all entries that the storage has not been given yet, and the number of their write.
    mutating func handOut() -> (entries: [Entry], write: UInt64) {
        let start = self.offset(of: self.handed.next)
        let new = Array(self.entries[start...])
        self.handed = self.last.index
        self.lastWrite += 1
        self.writesUnderWay.append((self.lastWrite, self.handed))
        return (new, self.lastWrite)
    }

    /// Records that the write with this number and all earlier ones are durable.
    mutating func persisted(write number: UInt64) {
        let done = self.writesUnderWay.prefix { $0.number <= number }
        guard let newest = done.last else { return }
        self.persisted = max(self.persisted, newest.last)
        self.writesUnderWay.removeFirst(done.count)
    }
}
