import Synchronization

/// A reader that shows a base reader with uncommitted writes applied, so that each command in a
/// batch sees the effects of the earlier ones.
///
/// While the overlay is in use, the base may change only where the pending writes hide it. A cursor
/// sees the writes that were pending when it was created.
public final class OverlayReader: OrderedReader {
    private let base: any OrderedReader
    private let state = Mutex(State())

    /// Most of a log entry's writes come after its last read. So changes are only appended to
    /// `batch`, and are sorted into `families` once a read follows them.
    private struct State: Sendable {
        var batch = WriteBatch()
        /// Indexed by `Family.index`, up to the last family that has changed.
        private var families: [PendingFamily] = []
        /// How many of the batch's changes are in `families`.
        private var sortedCount = 0

        /// Returns the net effect of all changes on a family. `nil` means that there is none.
        mutating func pending(in family: Family) -> PendingFamily? {
            while self.sortedCount < self.batch.changes.count {
                let change = self.batch.changes[self.sortedCount]
                let index = change.family.index
                while self.families.count <= index { self.families.append(PendingFamily()) }
                self.families[index].apply(change)
                self.sortedCount += 1
            }
            return family.index < self.families.count ? self.families[family.index] : nil
        }
    }

    public init(over base: any OrderedReader) { self.base = base }

    /// All appended changes in order, ready to be written to the base.
    public var pending: WriteBatch { self.state.withLock { $0.batch } }

    /// The size of the pending changes.
    public var sizeBytes: Int { self.state.withLock { $0.batch.sizeBytes } }

    /// Adds the changes of `batch` after the pending ones.
    public func append(_ batch: WriteBatch) { self.state.withLock { $0.batch.append(batch) } }

    /// Adds one change after the pending ones.
    public func append(_ change: WriteBatch.Change) {
        self.state.withLock { $0.batch.append(change) }
    }

    public func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        switch self.state.withLock({ $0.pending(in: family)?.lookup(key) ?? .unknown }) {
        case .found(let value): return value
        case .absent: return nil
        case .unknown: return try self.base.get(family, key)
        }
    }

    public func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        let pending = self.state.withLock { $0.pending(in: family) } ?? PendingFamily()
        let cursor = self.base.scan(family, range)
        return pending.isEmpty ? cursor : OverlayCursor(pending, over: cursor, in: range)
    }
}

/// The net effect of the pending changes on one family.
private struct PendingFamily: Sendable {
    /// The latest value of each written key, or `nil` if it was deleted.
    private(set) var entries = OrderedMap<[UInt8]?>()
    /// The deleted ranges of the base. Any entry inside one was written after the delete.
    private(set) var hidden = HiddenRanges()

    var isEmpty: Bool { self.entries.isEmpty && self.hidden.isEmpty }

    mutating func apply(_ change: WriteBatch.Change) {
        switch change {
        case .put(_, let key, let value): self.entries.set(key, to: value)
        case .delete(_, let key): self.entries.set(key, to: nil)
        case .deleteRange(_, let range):
            self.entries.remove(in: range)
            self.hidden.insert(range)
        }
    }

    func lookup(_ key: [UInt8]) -> CachedLookup {
        if let entry = self.entries[key] { return entry.map { .found($0) } ?? .absent }
        return self.hidden.contains(key) ? .absent : .unknown
    }
}

/// A set of disjoint key ranges, as a map from start to end (`nil` if unbounded).
private struct HiddenRanges: Sendable {
    private var ends = OrderedMap<[UInt8]?>()

    var isEmpty: Bool { self.ends.isEmpty }

    func contains(_ key: [UInt8]) -> Bool { self.range(around: key) != nil }

    /// Returns the range that contains `key`.
    func range(around key: [UInt8]) -> KeyRange? {
        guard let last = self.ends.last(atOrBefore: key) else { return nil }
        let range = KeyRange(start: last.key, end: last.value)
        return range.contains(key) ? range : nil
    }

    mutating func insert(_ range: KeyRange) {
        guard !range.isEmpty else { return }
        var start = range.start
        var end = range.end
        if let below = self.range(around: range.start) { start = below.start }
        // Ranges that start inside the new one are merged into it. The last may extend it.
        if let limit = range.end, let above = self.range(around: limit) { end = above.end }
        self.ends.remove(in: KeyRange(start: start, end: end))
        self.ends.set(start, to: end)
    }
}

/// Merges the pending entries with a cursor over the base.
private final class OverlayCursor: OrderedCursor {
    private let base: any OrderedCursor
    private let hidden: HiddenRanges
    private var entries: OrderedMap<[UInt8]?>.Cursor
    /// The next pair from each source, or `nil` at its end.
    private var entry: (key: [UInt8], value: [UInt8]?)?
    private var basePair: KeyValue?
    /// Whether `basePair` is fetched and not yet consumed, or the base has ended.
    private var isBaseAhead = false

    init(_ pending: PendingFamily, over base: any OrderedCursor, in range: KeyRange) {
        self.base = base
        self.hidden = pending.hidden
        self.entries = OrderedMap.Cursor(over: pending.entries, in: range)
        self.entry = self.entries.next()
    }

    func next() throws(StoreError) -> KeyValue? {
        while true {
            if !self.isBaseAhead {
                self.basePair = try self.visibleBasePair()
                self.isBaseAhead = true
            }
            guard let entry = self.entry else {
                self.isBaseAhead = self.basePair == nil
                return self.basePair
            }
            if let pair = self.basePair {
                if KeyOrder.precedes(pair.key, entry.key) {
                    self.isBaseAhead = false
                    return pair
                }
                // For equal keys, the pending entry wins.
                if pair.key == entry.key { self.isBaseAhead = false }
            }
            self.entry = self.entries.next()
            if let value = entry.value { return KeyValue(key: entry.key, value: value) }
        }
    }

    func seek(_ key: [UInt8]) {
        self.base.seek(key)
        self.isBaseAhead = false
        self.entries.seek(key)
        self.entry = self.entries.next()
    }

    /// Returns the next pair of the base that no pending range delete covers.
    private func visibleBasePair() throws(StoreError) -> KeyValue? {
        while let pair = try self.base.next() {
            guard let range = self.hidden.range(around: pair.key) else { return pair }
            guard let end = range.end else { return nil }
            self.base.seek(end)
        }
        return nil
    }
}
