// OrderedStorage defines the interface of the key-value store that holds all metadata, so that its
// users don't depend on RocksDB. Start with `OrderedStore`. `KeyWriter` encodes sortable keys,
// `OverlayReader` reads through uncommitted writes, and `MemoryStore` keeps a store in memory.

import Primitives

/// An ordered key-value store. It is implemented by RocksDB, and by a simulated map that loses
/// unsynced writes in a crash. `OrderedStoreContract` tests both.
///
/// Unless noted otherwise, every call may block on the disk and belongs inside
/// `Environment.blocking`. Stores are thread-safe. Calls throw `StoreError.misuse` after `close`,
/// and `.device`, `.corrupt` or `.full` if the disk fails them.
public protocol OrderedStore: OrderedReader {
    /// Applies `batch` atomically.
    ///
    /// A `.synced` batch survives power loss once the call returns. An `.unlogged` batch is durable
    /// only after a `flush`. What survives a crash is always a prefix of the batches. A logged
    /// store accepts `.synced` and `.buffered`; an unlogged store accepts `.unlogged`.
    ///
    /// - Throws: `StoreError.misuse` for an invalid batch. After a disk error the state on disk is
    ///   unknown, and the process must exit.
    func write(_ batch: WriteBatch, _ durability: WriteDurability) throws(StoreError)

    /// Reads a key without blocking. Returns `.unknown` if that would need disk I/O.
    func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup

    /// Returns the value that `key` would have after a power failure now, which may be older than
    /// the result of `get`.
    func getDurable(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]?

    /// Returns a consistent view of the store, which pins disk space until it is released. After
    /// `close`, it returns a view whose reads throw.
    func snapshot() -> any OrderedSnapshot

    /// Estimates the disk space of a range. It may omit unflushed writes, and count deleted pairs.
    func approximateBytes(_ family: Family, _ range: KeyRange) throws(StoreError) -> UInt64

    /// Makes all earlier writes durable, atomically across families.
    func flush() throws(StoreError)

    /// Frees the disk space of deleted and overwritten data. This is cheap only for a store whose
    /// live data is small.
    func reclaim() throws(StoreError)

    /// Writes a durable copy of the current state, which can be opened as a store, into
    /// `directory`. The directory must not exist. A crash during the call may leave a partial copy.
    func checkpoint(into directory: String) throws(StoreError)

    /// Closes the store. All snapshots and cursors must have been released.
    func close()

    /// Closes the store unless a snapshot, cursor or call is still using it, and returns whether it
    /// is closed. Use this if other threads may be reading.
    func closeIfUnused() -> Bool
}

extension OrderedStore {
    /// Adds up the range's keys and values, which suits a store in memory.
    public func approximateBytes(_ family: Family, _ range: KeyRange) throws(StoreError) -> UInt64 {
        let cursor = self.scan(family, range)
        var sizeBytes = 0
        while let pair = try cursor.next() { sizeBytes += pair.key.count + pair.value.count }
        return UInt64(sizeBytes)
    }
}

/// Read access to a store, a snapshot or an overlay.
public protocol OrderedReader: AnyObject, Sendable {
    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]?

    /// Returns a cursor positioned before the first pair of `range`. It does not see later writes.
    /// All errors, including misuse, are thrown by the cursor.
    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor
}

/// A reader of the store's contents at one point in time.
public protocol OrderedSnapshot: OrderedReader {}

/// Iterates over the pairs of a range in ascending key order.
public protocol OrderedCursor: AnyObject {
    /// Returns the next pair, or `nil` at the end of the range. It does a bounded amount of work,
    /// but may read from disk.
    func next() throws(StoreError) -> KeyValue?

    /// Positions the cursor so that `next` returns the first pair in the range whose key is at or
    /// after `key`.
    func seek(_ key: [UInt8])
}

/// A key and its value.
@Memberwise public struct KeyValue: Equatable, Sendable {
    public let key: [UInt8]
    public let value: [UInt8]
}

/// How a batch is persisted: logged and synced, logged without a sync, or not logged.
public enum WriteDurability: Sendable, Equatable { case synced, buffered, unlogged }

/// The result of a lookup that must not block.
public enum CachedLookup: Equatable, Sendable {
    case found([UInt8])
    case absent
    case unknown
}

/// A column family: a key space that is tuned and scanned separately. A store is opened with all of
/// its families, and a batch is atomic across them.
@Memberwise public struct Family: Hashable, Sendable, CustomStringConvertible {
    /// The position in `StoreOptions.families`.
    public let index: Int
    public let name: String
    public var description: String { self.name }
}

/// A half-open range of keys. If `end` is `nil`, it extends to the end of the family. If `end` is
/// at or before `start`, it is empty.
@Memberwise public struct KeyRange: Equatable, Sendable {
    public let start: [UInt8]
    public let end: [UInt8]?

    /// Creates the range of all keys that start with `prefix`.
    public init(prefix: [UInt8]) {
        self.start = prefix
        self.end = Self.successor(ofPrefix: prefix)
    }

    public static let all = KeyRange(start: [], end: nil)

    /// Returns the smallest key after all keys that start with `prefix`, or `nil` if there is none.
    public static func successor(ofPrefix prefix: [UInt8]) -> [UInt8]? {
        var end = prefix
        while let last = end.popLast() {
            if last < .max {
                end.append(last + 1)
                return end
            }
        }
        return nil
    }

    public func contains(_ key: [UInt8]) -> Bool {
        guard !key.lexicographicallyPrecedes(self.start) else { return false }
        return self.end.map { key.lexicographicallyPrecedes($0) } ?? true
    }
}

/// Changes that are applied atomically, in the order they were added.
public struct WriteBatch: Sendable, Equatable {
    /// One mutation in a batch.
    public enum Change: Sendable, Equatable {
        case put(Family, key: [UInt8], value: [UInt8])
        case delete(Family, key: [UInt8])
        case deleteRange(Family, KeyRange)
    }

    /// Most batches fit. An empty array would be reallocated four times on the way there.
    private static let initialCapacity = 16

    public private(set) var changes: [Change] = []
    /// The total size of the batch's keys and values.
    public private(set) var sizeBytes = 0

    public init() {}
    public var isEmpty: Bool { self.changes.isEmpty }

    public mutating func put(_ family: Family, _ key: [UInt8], _ value: [UInt8]) {
        self.append(.put(family, key: key, value: value))
    }

    public mutating func delete(_ family: Family, _ key: [UInt8]) {
        self.append(.delete(family, key: key))
    }

    public mutating func delete(_ family: Family, in range: KeyRange) {
        self.append(.deleteRange(family, range))
    }

    mutating func append(_ change: Change) {
        switch change {
        case .put(_, let key, let value): self.sizeBytes += key.count + value.count
        case .delete(_, let key): self.sizeBytes += key.count
        case .deleteRange(_, let range):
            self.sizeBytes += range.start.count + (range.end?.count ?? 0)
        }
        if self.changes.isEmpty { self.changes.reserveCapacity(Self.initialCapacity) }
        self.changes.append(change)
    }

    public mutating func append(_ other: WriteBatch) {
        self.changes.append(contentsOf: other.changes)
        self.sizeBytes += other.sizeBytes
    }
}

/// An error of an `OrderedStore`. The strings hold the store's own message.
public enum StoreError: Error, Equatable, Sendable {
    /// The device or file system failed.
    case device(String)
    /// The data on disk is corrupt.
    case corrupt(String)
    /// The disk is full.
    case full(String)
    /// The store was used after `close`, with a family or durability that it was not opened with,
    /// or with a key longer than `WriteBatch.maxKeyBytes`.
    case misuse(String)
    /// A `MeteredReader` has spent its budget. A store itself never throws this.
    case aborted
}

extension StoreError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .device(let detail): "storage failure: \(detail)"
        case .corrupt(let detail): "corrupt data: \(detail)"
        case .full(let detail): "the disk is full: \(detail)"
        case .misuse(let detail): "invalid use of the store: \(detail)"
        case .aborted: "the limit on rows read was exceeded"
        }
    }
}

/// The options for opening a store.
@Memberwise public struct StoreOptions: Sendable, Equatable {
    /// All column families of the store, in order of `Family.index` from 0.
    public var families: [Family]
    /// Whether writes go through a write-ahead log (`.synced`, `.buffered`) or not (`.unlogged`).
    public var isLogged: Bool
    /// Whether the owner can rebuild the data. Missing or foreign files then count as corruption.
    public var isDisposable = false
}

/// Opens stores: RocksDB in production, simulated maps in the simulator.
public protocol StoreFactory: Sendable {
    /// Opens the store in `directory`, creating it if necessary. Blocks.
    ///
    /// - Throws: `StoreError.misuse` for invalid options, or the disk's error.
    func open(_ directory: String, _ options: StoreOptions) throws(StoreError) -> any OrderedStore

    /// Opens the durable data of an existing store, without changing its directory. Blocks.
    ///
    /// - Throws: `StoreError.misuse` for invalid options, or the disk's error.
    func openReadOnly(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore
}
