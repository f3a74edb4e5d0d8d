import IORuntime
import OrderedStorage
import Primitives
import Synchronization

/// Where a process may keep its `BlobIndex`. Without a place, the index is in memory.
package struct IndexPlace: Sendable {
    let stores: any StoreFactory
    let cache: String?
    let temporary: String?

    /// - Parameters:
    ///   - cache: A directory that keeps the index for the next run. It may be deleted.
    ///   - temporary: The directory for temporary files, which is used if the cache can't be.
    package init(_ stores: any StoreFactory, cache: String?, temporary: String? = nil) {
        (self.stores, self.cache, self.temporary) = (stores, cache, temporary)
    }
}

/// The local database of a `BlobIndex`, which holds whatever grows with the repository.
final class IndexStore: Sendable {
    /// The sizes of each pack's files, by its path. Empty if they aren't what its header says.
    static let packs = Family(index: 0, name: "packs")
    /// Each pack's `PackHeader`, by its path.
    static let headers = Family(index: 1, name: "headers")
    /// Each blob's offset and size, by its ID and its pack's path.
    static let blobs = Family(index: 2, name: "blobs")
    /// The chunks that a backup has yet to copy, or the blobs that a prune must keep.
    static let work = Family(index: 3, name: "work")
    private static let options = StoreOptions(
        families: [packs, headers, blobs, work], isLogged: false)
    private static let pageRows = 4_096

    private let store: any OrderedStore
    private let environment: any Environment
    private let disk: (directory: String, lock: any File)?
    private let isKept: Atomic<Bool>
    private let isOpen = Atomic(true)

    static func open(
        _ place: IndexPlace?, _ environment: any Environment
    ) async throws -> IndexStore {
        guard let place else { return IndexStore(environment) }
        let temporary = place.temporary.map { "\($0)/holdfast-\(environment.randomNumber())" }
        for case let path? in [place.cache, temporary] {
            do {
                return try await environment.blocking(.cache) { () throws -> IndexStore in
                    try IndexStore(path, isKept: path != temporary, place.stores, environment)
                }
            } catch {
                if temporary == nil {
                    throw BackupError.storage("cannot open the index \(path): \(error)")
                }
            }
        }
        // A restore must work even if no directory is writable.
        return IndexStore(environment)
    }

    private init(_ environment: any Environment) {
        self.store = MemoryStore(families: Self.options.families)
        self.environment = environment
        self.disk = nil
        self.isKept = Atomic(false)
    }

    private init(
        _ directory: String, isKept: Bool, _ stores: any StoreFactory,
        _ environment: any Environment
    ) throws {
        try environment.files.makeDirectory(directory)
        let lock = try environment.files.open(directory + "/lock", .openOrCreate)
        func open(_ path: String) throws -> any OrderedStore {
            guard try lock.tryLock() else { throw BackupError.busy }
            do { return try stores.open(path, Self.options) } catch {
                // The index is only a cache of the packs' headers, so a damaged one is rebuilt.
                try environment.files.removeTree(path)
                return try stores.open(path, Self.options)
            }
        }
        do { self.store = try open(directory + "/store") } catch {
            lock.close()
            throw error
        }
        self.environment = environment
        self.disk = (directory, lock)
        self.isKept = Atomic(isKept)
    }

    deinit { if !self.isKept.load(ordering: .relaxed) { self.close() } }

    /// Closes the database, and deletes it if it is temporary or has failed. Blocks.
    func close() {
        guard let disk, self.isOpen.exchange(false, ordering: .relaxed) else { return }
        defer { disk.lock.close() }
        self.store.close()
        guard !self.isKept.load(ordering: .relaxed) else { return }
        // What remains fails again, and is deleted then.
        do { try self.environment.files.removeTree(disk.directory) } catch {}
    }

    func use<Value: Sendable>(
        _ work: @escaping @Sendable (any OrderedStore) throws -> Value
    ) async throws -> Value {
        do {
            return try await self.environment.blocking(.cache, throwing: { try work(self.store) })
        } catch {
            throw self.reject("\(error)")
        }
    }

    /// Returns the error for a database that may be corrupt. `close` now deletes it, so the next
    /// run starts afresh.
    func reject(_ reason: String) -> BackupError {
        self.isKept.store(false, ordering: .relaxed)
        return .storage(
            "the index in \(self.disk?.directory ?? "memory") failed; try again: \(reason)"
        )
    }

    /// Returns the next few rows of a family, or none at its end.
    func rows(in family: Family, after key: [UInt8]) async throws -> [KeyValue] {
        try await self.use { store in
            let cursor = store.scan(family, KeyRange(start: key + [0], end: nil))
            var rows: [KeyValue] = []
            while rows.count < Self.pageRows, let row = try cursor.next() { rows.append(row) }
            return rows
        }
    }

    func write(_ fill: (inout WriteBatch) -> Void) async throws {
        var batch = WriteBatch()
        fill(&batch)
        guard !batch.isEmpty else { return }
        try await self.use { [batch] in try $0.write(batch, .unlogged) }
    }

    func clearWork() async throws {
        try await self.write { $0.delete(Self.work, in: KeyRange(start: [], end: [.max])) }
    }
}
