import Primitives
import Synchronization

/// An in-memory `OrderedStore`. It treats every write as durable and does not simulate crashes.
public final class MemoryStore: OrderedStore {
    private let options: StoreOptions
    /// The key under which the contents are saved, so that the store can be reopened.
    private let directory: String
    private let disk: MemoryDisk
    private let state: Mutex<State>

    private struct State: Sendable {
        var contents: MemoryContents
        var isOpen = true
    }

    /// Creates an empty store that belongs to no factory.
    public convenience init(families: [Family], isLogged: Bool = false) {
        self.init(
            StoreOptions(families: families, isLogged: isLogged), directory: "memory",
            disk: MemoryDisk(), contents: MemoryContents(familyCount: families.count))
    }

    fileprivate init(
        _ options: StoreOptions, directory: String, disk: MemoryDisk, contents: MemoryContents
    ) {
        self.options = options
        self.directory = directory
        self.disk = disk
        self.state = Mutex(State(contents: contents))
    }

    public func write(
        _ batch: WriteBatch, _ durability: WriteDurability
    ) throws(StoreError) {
        try batch.check(durability, for: self.options)
        let isOpen = self.state.withLock { state in
            if state.isOpen { state.contents.apply(batch) }
            return state.isOpen
        }
        guard isOpen else { throw .usedAfterClose }
    }

    public func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.options.check(family)
        return try self.contents()[family, key]
    }

    public func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup {
        do throws(StoreError) {
            return try self.get(family, key).map { .found($0) } ?? .absent
        } catch { return .unknown }
    }

    public func getDurable(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.get(family, key)
    }

    public func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.snapshot().scan(family, range)
    }

    public func snapshot() -> any OrderedSnapshot {
        do throws(StoreError) {
            return MemorySnapshot(self.options, .success(try self.contents()))
        } catch { return MemorySnapshot(self.options, .failure(error)) }
    }

    public func flush() throws(StoreError) { _ = try self.contents() }

    /// Does nothing, because deleted data takes no space here.
    public func reclaim() throws(StoreError) {}

    public func checkpoint(into directory: String) throws(StoreError) {
        guard self.disk.create(directory, try self.contents()) else {
            throw .misuse("\(directory) already exists")
        }
    }

    public func close() {
        let last = self.state.withLock { state -> MemoryContents? in
            defer { state.isOpen = false }
            return state.isOpen ? state.contents : nil
        }
        if let last { self.disk.save(self.directory, last) }
    }

    /// Always closes the store, because snapshots hold their own copy of the data.
    public func closeIfUnused() -> Bool {
        self.close()
        return true
    }

    private func contents() throws(StoreError) -> MemoryContents {
        let contents = self.state.withLock { $0.isOpen ? $0.contents : nil }
        guard let contents else { throw .usedAfterClose }
        return contents
    }
}

/// Opens memory stores. A directory keeps its contents from `close` to the next `open`.
public final class MemoryStoreFactory: StoreFactory {
    private let disk = MemoryDisk()

    public init() {}

    public func open(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore {
        try options.check()
        let contents =
            self.disk.load(directory) ?? MemoryContents(familyCount: options.families.count)
        guard contents.families.count == options.families.count else {
            throw .misuse("\(directory) has different column families")
        }
        return MemoryStore(options, directory: directory, disk: self.disk, contents: contents)
    }

    /// Opens a copy of the directory's contents, whose changes are discarded.
    public func openReadOnly(
        _ directory: String, _ options: StoreOptions
    ) throws(StoreError) -> any OrderedStore {
        try options.check()
        guard let contents = self.disk.load(directory) else {
            throw .device("\(directory) has no store")
        }
        return MemoryStore(options, directory: directory, disk: MemoryDisk(), contents: contents)
    }
}

/// The key-value pairs of all families.
private struct MemoryContents: Sendable {
    private(set) var families: [OrderedMap<[UInt8]>]

    init(familyCount: Int) {
        self.families = Array(repeating: OrderedMap(), count: familyCount)
    }

    subscript(family: Family, key: [UInt8]) -> [UInt8]? { self.families[family.index][key] }

    mutating func apply(_ batch: WriteBatch) {
        for change in batch.changes {
            switch change {
            case .put(let family, let key, let value):
                self.families[family.index].set(key, to: value)
            case .delete(let family, let key): self.families[family.index].remove(key)
            case .deleteRange(let family, let range):
                self.families[family.index].remove(in: range)
            }
        }
    }
}

/// The saved contents of a factory's directories.
private final class MemoryDisk: Sendable {
    private let directories = Mutex<[String: MemoryContents]>([:])

    func load(_ directory: String) -> MemoryContents? {
        self.directories.withLock { $0[directory] }
    }

    func save(_ directory: String, _ contents: MemoryContents) {
        self.directories.withLock { $0[directory] = contents }
    }

    /// Returns false if the directory already exists.
    func create(_ directory: String, _ contents: MemoryContents) -> Bool {
        self.directories.withLock { directories in
            guard directories[directory] == nil else { return false }
            directories[directory] = contents
            return true
        }
    }
}

private final class MemorySnapshot: OrderedSnapshot {
    private let options: StoreOptions
    private let contents: Result<MemoryContents, StoreError>

    init(_ options: StoreOptions, _ contents: Result<MemoryContents, StoreError>) {
        self.options = options
        self.contents = contents
    }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.options.check(family)
        return try self.contents.get()[family, key]
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        do throws(StoreError) {
            try self.options.check(family)
            let pairs = try self.contents.get().families[family.index]
            return MemoryCursor(.success(OrderedMap.Cursor(over: pairs, in: range)))
        } catch { return MemoryCursor(.failure(error)) }
    }
}

private final class MemoryCursor: OrderedCursor {
    private var cursor: Result<OrderedMap<[UInt8]>.Cursor, StoreError>

    init(_ cursor: Result<OrderedMap<[UInt8]>.Cursor, StoreError>) { self.cursor = cursor }

    func next() throws(StoreError) -> KeyValue? {
        var cursor = try self.cursor.get()
        let pair = cursor.next()
        self.cursor = .success(cursor)
        return pair.map { KeyValue(key: $0.key, value: $0.value) }
    }

    func seek(_ key: [UInt8]) {
        guard case .success(var cursor) = self.cursor else { return }
        cursor.seek(key)
        self.cursor = .success(cursor)
    }
}
