import OrderedStorage
import Primitives

/// A store's data: the durable pairs, and the ordered batches written since.
///
/// A crash keeps the durable pairs and a prefix of the batches. Each batch is atomic.
final class StoreMedium {
    /// The maximum number of pending batches. At the limit the older half becomes durable, as with
    /// a real store's flushes and the kernel's writeback.
    static let pendingLimit = 4096

    private(set) var familyNames: [String]
    private(set) var current: [SortedPairs]
    private(set) var durable: [SortedPairs]
    private var pending: [ResolvedBatch] = []
    /// The pairs that cannot be read, because their write was misdirected.
    var corruptPairs: [[UInt8]: [UInt8]] = [:]

    /// The rows that scans leave out. Like a damaged table, it outlasts the process.
    var skipped: [SkippedRows] = []

    /// Whether the store was last opened with a write-ahead log.
    private(set) var isLogged = true
    private(set) var holderGeneration: Int?

    /// Whether the checkpoint's files must be read again, because the power was cut since they were
    /// loaded.
    private(set) var mustCheckFiles = false
    private let isFromCheckpoint: Bool

    /// A batch in which each change carries the index of its family.
    typealias ResolvedBatch = [(position: Int, change: WriteBatch.Change)]

    /// Loads a checkpoint, or without one creates an empty store.
    init(_ contents: StoreContents?) {
        self.familyNames = contents?.families.map(\.name) ?? []
        self.current = contents?.families.map(\.pairs) ?? []
        self.durable = self.current
        self.isFromCheckpoint = contents != nil
    }

    init(copying other: StoreMedium) {
        self.familyNames = other.familyNames
        self.current = other.current
        self.durable = other.durable
        self.pending = other.pending
        self.corruptPairs = other.corruptPairs
        self.skipped = other.skipped
        self.isLogged = other.isLogged
        self.mustCheckFiles = other.mustCheckFiles
        self.isFromCheckpoint = other.isFromCheckpoint
    }

    var sizeBytes: UInt64 { UInt64(self.current.reduce(0) { $0 + $1.sizeBytes }) }

    /// Opens the store for a process, creates missing families, and returns each family's index.
    func open(_ families: [Family], isLogged: Bool, generation: Int) -> [Int] {
        self.isLogged = isLogged
        self.holderGeneration = generation
        self.mustCheckFiles = false
        return families.map { family in
            if let position = self.familyNames.firstIndex(of: family.name) { return position }
            self.familyNames.append(family.name)
            self.current.append(SortedPairs())
            self.durable.append(SortedPairs())
            return self.familyNames.count - 1
        }
    }

    func close() {
        // A clean shutdown flushes the memtables.
        if !self.isLogged { self.makeDurable() }
        self.holderGeneration = nil
    }

    func write(_ batch: ResolvedBatch) {
        Self.apply(batch, to: &self.current)
        self.pending.append(batch)
        if self.pending.count >= Self.pendingLimit { self.advance(by: Self.pendingLimit / 2) }
    }

    /// Makes all batches durable.
    func makeDurable() {
        self.durable = self.current
        self.pending = []
    }

    /// Frees the pairs. The store must not be used afterwards.
    func discard() {
        self.current = []
        self.durable = []
        self.pending = []
    }

    var contents: StoreContents {
        StoreContents(
            families: zip(self.familyNames, self.durable).map { (name: $0, pairs: $1) })
    }

    private func advance(by count: Int) {
        for batch in self.pending.prefix(count) { Self.apply(batch, to: &self.durable) }
        self.pending.removeFirst(count)
    }

    private static func apply(_ batch: ResolvedBatch, to families: inout [SortedPairs]) {
        for (position, change) in batch {
            switch change {
            case .put(_, let key, let value): families[position].put(key, value)
            case .delete(_, let key): families[position].delete(key)
            case .deleteRange(_, let range): families[position].delete(in: range)
            }
        }
    }
}

// MARK: - Crashes

extension StoreMedium {
    /// An unlogged store loses unflushed batches. The log of a logged store is in the page cache,
    /// and survives.
    func processDied(_ generator: inout SeededGenerator) {
        self.holderGeneration = nil
        if !self.isLogged { self.dropUnsyncedSuffix(&generator) }
    }

    func powerCut(_ generator: inout SeededGenerator) {
        self.holderGeneration = nil
        self.mustCheckFiles = self.isFromCheckpoint
        self.dropUnsyncedSuffix(&generator)
    }

    private func dropUnsyncedSuffix(_ generator: inout SeededGenerator) {
        let survivors = generator.chance(0.25) ? 0 : generator.below(self.pending.count + 1)
        self.advance(by: survivors)
        self.pending = []
        self.current = self.durable
        // A write that is lost leaves no damage for its replay to inherit.
        self.corruptPairs = self.corruptPairs.filter { key, value in
            self.durable.contains { $0.map[key] == value }
        }
    }
}
