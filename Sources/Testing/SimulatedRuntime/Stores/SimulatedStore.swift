import IORuntime
import OrderedStorage
import Primitives

/// An ordered store of a simulated process. `StoreMedium` defines what survives a crash.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedStore: OrderedStore, @unchecked Sendable {
    /// The size of the disk read for one lookup.
    static let blockBytes = 4096

    private let files: SimulatedFileSystem
    private let directory: String
    private let medium: StoreMedium
    private let options: StoreOptions
    /// The index of each family in the medium.
    private let positions: [Int]
    private var isClosed = false
    /// The number of live snapshots and cursors.
    fileprivate var views = 0
    /// Set after an I/O error. The disk's state is then unknown, so all later writes fail.
    private var isBroken = false
    private var isInspected = false
    /// The number of lookups and scanned rows so far, without those of checkers.
    package private(set) var rowsRead = 0

    init(
        _ files: SimulatedFileSystem, _ directory: String, _ medium: StoreMedium,
        _ options: StoreOptions
    ) {
        self.directory = directory
        self.files = files
        self.medium = medium
        self.options = options
        self.positions = medium.open(
            options.families, isLogged: options.isLogged, generation: files.generation)
    }

    package func write(_ batch: WriteBatch, _ durability: WriteDurability) throws(StoreError) {
        try batch.check(durability, for: self.options)
        if self.files.isAlive { self.files.disk.beforeFileCall() }
        try self.begin(.batch(sizeBytes: batch.sizeBytes))
        try self.beginChange()
        let grows = batch.changes.contains { if case .put = $0 { true } else { false } }
        guard !grows || UInt64(batch.sizeBytes) <= self.files.disk.freeBytes else {
            throw .full("\(batch.sizeBytes) bytes do not fit")
        }
        let before = self.medium.sizeBytes
        self.medium.write(
            batch.changes.map { (position: self.positions[$0.family.index], change: $0) })
        self.files.disk.tree.storeChanged(fromBytes: before, toBytes: self.medium.sizeBytes)
        if self.files.disk.draw(.misdirectedWrite, in: self.directory),
            case .put(let family, let key, let value)? = self.files.disk.generator.pick(
                batch.changes),
            !self.options.isLogged || family.index == 0
        {
            self.medium.corruptPairs[key] = value
        }
        if durability == .synced { try self.sync(sizeBytes: batch.sizeBytes) }
        for observer in self.files.simulator.observers {
            observer.wrote(batch, to: self, in: self.directory, on: self.files.disk)
        }
    }

    /// Runs a checker's reads, which take no time, meet no faults and don't count as operations.
    package func inspect(_ read: (any OrderedSnapshot) throws -> Void) rethrows {
        self.isInspected = true
        defer { self.isInspected = false }
        try read(self.snapshot())
    }

    /// Makes scans in blocking work leave out rows. Checkers still see them.
    package func skip(_ rows: SkippedRows) { self.medium.skipped.append(rows) }

    /// Returns the keys that a scan which begins now leaves out.
    fileprivate func skippedKeys(_ family: Family, _ range: KeyRange) -> [KeyRange] {
        guard self.files.disk.isInBlockingWork, !self.isInspected else { return [] }
        let now = self.files.simulator.now
        return self.medium.skipped.filter { $0.affects(family, range, at: now) }.map(\.keys)
    }

    private func sync(sizeBytes: Int) throws(StoreError) {
        try self.begin(.sync(sizeBytes: sizeBytes))
        if self.files.disk.drawSyncFailure() {
            self.isBroken = true
            throw .device("sync failed (EIO)")
        }
        self.medium.makeDurable()
    }

    package func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        let position = try self.position(of: family)
        try self.beginRead()
        return try self.verified(key, self.medium.current[position].map[key])
    }

    package func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup {
        self.files.confine()
        guard self.files.isAlive, !self.isClosed, self.options.families.contains(family),
            !self.files.drawUncachedLookup(), self.medium.corruptPairs[key] == nil
        else { return .unknown }
        self.rowsRead += 1
        let value = self.medium.current[self.positions[family.index]].map[key]
        return value.map { .found($0) } ?? .absent
    }

    package func getDurable(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        let position = try self.position(of: family)
        try self.beginRead()
        return try self.verified(key, self.medium.durable[position].map[key])
    }

    package func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.snapshot().scan(family, range)
    }

    package func snapshot() -> any OrderedSnapshot {
        self.files.confine()
        return SimulatedSnapshot(
            self, self.options, self.positions.map { self.medium.current[$0].map })
    }

    package func flush() throws(StoreError) {
        try self.begin(.write(sizeBytes: 0))
        try self.beginChange()
        try self.sync(sizeBytes: Int(clamping: self.medium.sizeBytes))
    }

    /// Does nothing, because deleted pairs take no space here.
    package func reclaim() throws(StoreError) {}

    package func checkpoint(into directory: String) throws(StoreError) {
        try self.flush()
        do throws(FileError) {
            let isCorrupt = self.medium.corruptPairs.contains { key, value in
                self.medium.durable.contains { $0.map[key] == value }
            }
            try self.files.writeStoreCheckpoint(
                self.medium.contents, isCorrupt: isCorrupt, in: directory)
        } catch {
            throw StoreError(error)
        }
    }

    package func close() {
        guard !self.isClosed else { return }
        self.isClosed = true
        guard self.files.isAlive else { return }
        self.medium.close()
    }

    package func closeIfUnused() -> Bool {
        self.files.confine()
        if self.isClosed { return true }
        guard self.views == 0 else { return false }
        self.close()
        return true
    }
}

extension SimulatedStore {
    /// Starts a blocking call, and throws if the store is closed or the process is dead.
    func begin(_ operation: SimulatedDisk.Operation) throws(StoreError) {
        if self.isClosed { throw .usedAfterClose }
        guard self.files.beginStoreOperation(operation) else {
            throw .device("the machine has failed")
        }
    }

    func beginRead() throws(StoreError) {
        if self.isInspected { return }
        try self.begin(.read(sizeBytes: Self.blockBytes))
        let disk = self.files.disk
        guard disk.isInBlockingWork else { return }
        if disk.draw(.failedRead, in: self.directory) { throw .device("read failed (EIO)") }
        if disk.draw(.flippedRead, in: self.directory) { throw .corrupt("block checksum mismatch") }
    }

    /// Counts and returns a value that was read, unless its block is corrupt.
    func verified(_ key: [UInt8], _ value: [UInt8]?) throws(StoreError) -> [UInt8]? {
        if !self.isInspected { self.rowsRead += 1 }
        let disk = self.files.disk
        guard let corrupt = self.medium.corruptPairs[key], corrupt == value, disk.isInBlockingWork,
            !self.isInspected
        else { return value }
        disk.record(.misdirectedWrite, in: self.directory)
        throw .corrupt("block checksum mismatch")
    }

    /// Injects write errors, and throws if any write or sync has failed.
    private func beginChange() throws(StoreError) {
        let disk = self.files.disk
        if disk.draw(.failedWrite, in: self.directory) { self.isBroken = true }
        if self.isBroken { throw .device("a write failed (EIO)") }
    }

    private func position(of family: Family) throws(StoreError) -> Int {
        try self.options.check(family)
        return self.positions[family.index]
    }
}

/// An immutable view of a simulated store.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
private final class SimulatedSnapshot: OrderedSnapshot, @unchecked Sendable {
    private let store: SimulatedStore
    private let options: StoreOptions
    private let maps: [OrderedMap<[UInt8]>]

    init(_ store: SimulatedStore, _ options: StoreOptions, _ maps: [OrderedMap<[UInt8]>]) {
        self.store = store
        self.options = options
        self.maps = maps
        store.views += 1
    }

    deinit { self.store.views -= 1 }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.options.check(family)
        try self.store.beginRead()
        return try self.store.verified(key, self.maps[family.index][key])
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        do throws(StoreError) {
            try self.options.check(family)
            let cursor = SimulatedCursor(
                self.store, .init(over: self.maps[family.index], in: range))
            cursor.skipped = self.store.skippedKeys(family, range)
            return cursor
        } catch {
            return SimulatedCursor(self.store, .init(over: OrderedMap(), in: range), error)
        }
    }
}

/// A cursor over the pairs as they were at its creation.
private final class SimulatedCursor: OrderedCursor {
    /// The number of pairs per simulated disk read.
    private static let pairsPerRead = 64

    private let store: SimulatedStore
    private let error: StoreError?
    private var cursor: OrderedMap<[UInt8]>.Cursor
    private var pairsUntilRead = 0
    var skipped: [KeyRange] = []

    init(_ store: SimulatedStore, _ cursor: OrderedMap<[UInt8]>.Cursor, _ error: StoreError? = nil)
    {
        self.store = store
        self.cursor = cursor
        self.error = error
        store.views += 1
    }

    deinit { self.store.views -= 1 }

    func next() throws(StoreError) -> KeyValue? {
        if let error { throw error }
        if self.pairsUntilRead == 0 {
            self.pairsUntilRead = Self.pairsPerRead
            try self.store.beginRead()
        }
        self.pairsUntilRead -= 1
        while let (key, value) = self.cursor.next() {
            if self.skipped.contains(where: { $0.contains(key) }) { continue }
            return try self.store.verified(key, value).map { KeyValue(key: key, value: $0) }
        }
        return nil
    }

    func seek(_ key: [UInt8]) {
        self.cursor.seek(key)
        self.pairsUntilRead = 0
    }
}
