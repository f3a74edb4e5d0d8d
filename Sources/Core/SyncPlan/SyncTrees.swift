import OrderedStorage
import Primitives
import Wire

/// The local, remote and synced trees of one folder.
///
/// Entries on which the three trees agree are only in the store. The others are also in memory, so
/// memory and planning time grow with the number of changes, not of files.
///
/// Other modules can read, commit and drop the trees. Only `SyncCore` and its planner change them.
///
/// Lookups don't throw. One that the store fails finds nothing, and the next `check` or `commit`
/// throws, so the caller must call one of them before it acts on the absence of an entry.
///
/// The throwing methods throw a `StoreError` if the store fails or its state can't be decoded.
public final class SyncTrees {
    public static let storeOptions = StoreOptions(
        families: [SyncStateFormat.family], isLogged: true, isDisposable: true)
    /// The maximum depth of a path. It is twice what a drive allows.
    public static let maxDepth = 128
    static let maxSentChanges = 4
    /// At half of this, all are forgotten once every entry is settled.
    private static let maxDisplaced = 32_768
    private static let maxCachedEntries = 16_384

    private typealias Format = SyncStateFormat

    private let store: any OrderedStore
    var header = StateHeader()
    private var storedHeader = StateHeader()
    /// The entries that are not settled, or have changed since the last commit.
    private var open: [EntryID: SyncEntry] = [:]
    /// The keys of `open`, in the order in which they were opened or postponed.
    public private(set) var openIDs: [EntryID] = []
    /// The entries that have changed since the last commit, as the store has them.
    ///
    /// The value is `nil` for an entry that was created since. `commit` needs the old state to
    /// delete the keys that were derived from it.
    private var changed: [EntryID: SyncEntry?] = [:]
    private var names: [Folder: [[UInt8]: EntryID]] = [:]
    private var inodes: [UInt64: EntryID] = [:]
    private var numbers: [UInt64: EntryID] = [:]
    private var cache: [EntryID: SyncEntry] = [:]
    /// Whether the store has children of a folder, which saves most lookups in a new one.
    private var hasStoredChildren: [EntryID: Bool] = [:]
    private var conflicts: Set<EntryID> = []
    /// The hashes of the contents that this device has replaced or deleted on the server, with
    /// their files. The user may have moved them to another file, which may be synced much later.
    private(set) var displaced: [[UInt8]: EntryID] = [:]
    private var newDisplaced = WriteBatch()
    var moved = MovedContents()
    var readers = ReaderAnswers()
    var unfinishedMoves = UnfinishedMoves()
    private var rows = (
        guard: StoredRow(DeletionGuard()), agenda: StoredRow(Agenda()), hasUnfinishedMoves: false,
        ignoreFiles: IgnoreFiles()
    )
    /// The number of remote items that are excluded, once it has been needed.
    private var excludedCount: Int?
    /// The private folders whose mode the server can't store. The next run tries again.
    var refusedModes: Set<EntryID> = []
    /// Whether the umask makes new folders owner-only, so that this mode may not be the user's.
    @_spi(Testing) public var createsPrivateFolders = false
    /// The local items that can't be read. Nothing is planned for them or their contents.
    public var unreadable: Set<EntryID> = []
    /// The entries that are placeholders in the remote tree. They are never settled.
    private(set) var placeholders: Set<EntryID> = []
    private var failure: StoreError?
    /// Whether a local item has become excluded since the last commit. Commit before removing it,
    /// or a crash could make that look like the user's deletion.
    public internal(set) var hasNewExclusions = false

    private struct Folder: Hashable {
        let id: EntryID
        let side: Side
    }

    /// Returns the format version of the state in `store` if this program can't read that version.
    public static func unsupportedVersion(in store: any OrderedStore) throws(StoreError) -> Int? {
        guard let bytes = try store.get(Format.family, Format.key(.header)) else { return nil }
        do throws(FormatError) { _ = try Format.header(bytes) } catch {
            if case .unknownVersion(let version) = error { return version }
        }
        return nil
    }

    /// Loads the pending changes from `store`, which must have been opened with `storeOptions`.
    public init(_ store: any OrderedStore) throws(StoreError) {
        self.store = store
        if let bytes = self.get(Format.key(.header)) {
            do { self.header = try Format.header(bytes) } catch { throw .corrupt("\(error)") }
        }
        self.storedHeader = self.header
        self.scan(Format.key(.pending)) { row in
            guard let entry = self.decode(row.value) else { return }
            self.add(entry)
            self.moved.note(entry, replacing: nil)
        }
        let id = { (bytes: [UInt8]) in
            EntryID(rawValue: bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) })
        }
        self.scan(Format.key(.conflict)) { self.conflicts.insert(id($0.key)) }
        self.scan(Format.key(.displaced)) {
            self.displaced[Array($0.key.dropFirst())] = id($0.value)
        }
        self.load(.moved) { self.moved.moves[id($0)] = $1 }
        self.moved.stored = self.moved.moves
        self.scan(Format.key(.movedFolder)) { self.unfinishedMoves.folders.insert(id($0.key)) }
        self.load(.origin) { self.unfinishedMoves.origins[id($0)] = $1 }
        self.rows.hasUnfinishedMoves = self.unfinishedMoves != UnfinishedMoves()
        self.load(.deletionGuard) { self.rows.guard = StoredRow($1) }
        self.load(.agenda) { self.rows.agenda = StoredRow($1) }
        self.scan(Format.key(.ignoreFile)) { self.ignoreFiles.load(id($0.key), $0.value) }
        for id in self.ignoreFiles.nested.keys.sorted() where self[id] == nil {
            self.ignoreFiles.set(.empty, for: id)
        }
        try self.check()
    }

    public internal(set) var position: FolderPosition {
        get { self.header.position }
        set { self.header.position = newValue }
    }

    var deletionGuard: DeletionGuard {
        get { self.rows.guard.value }
        _modify { yield &self.rows.guard.value }
    }

    var ignoreFiles: IgnoreFiles {
        get { self.rows.ignoreFiles }
        _modify { yield &self.rows.ignoreFiles }
    }

    public internal(set) var agenda: Agenda {
        get { self.rows.agenda.value }
        _modify { yield &self.rows.agenda.value }
    }

    /// Returns whether an entry's deletion waits for the user.
    public func isDeletionHeld(_ id: EntryID) -> Bool { self.deletionGuard.held.contains(id) }

    /// The number of items on the server, without those that selective sync leaves there.
    var syncedItemCount: Int {
        let all = Int(clamping: self.totals.files &+ self.totals.folders)
        guard !self.rules.excludedPaths.isEmpty else { return all }
        if self.excludedCount == nil {
            var count = 0
            self.walk(.root, on: .remote) { entry in
                if entry.isExcluded { count += 1 }
                return true
            }
            self.excludedCount = count
        }
        return all - (self.excludedCount ?? 0)
    }

    /// Whether no remote tree has been committed yet.
    public var isNew: Bool { self.storedHeader.position.cursor.isEmpty }
    public var totals: TreeTotals { self.header.totals }
    public var rules: SyncRules { self.header.rules }
    /// The local conflict copies.
    public var conflictCopies: [EntryID] { self.conflicts.sorted() }

    // MARK: Lookups

    public subscript(id: EntryID) -> SyncEntry? {
        if let entry = self.open[id] ?? self.cache[id] { return entry }
        guard id > .root else { return nil }
        return self.settled(indexedBy: Format.key(.byID, id.rawValue))
    }

    /// Returns the entry that has `place` on `side`, ignoring case and Unicode normalization.
    public func entry(at place: Place, on side: Side) -> SyncEntry? {
        let key = FoldedName.of(place.name)
        if let id = self.names[Folder(id: place.parent, side: side)]?[key] { return self.open[id] }
        guard self.mayHaveSettledChildren(place.parent) else { return nil }
        let entry = self.settled(at: Format.key(.settled, place.parent.rawValue, key))
        return entry?[side] == nil ? nil : entry
    }

    /// Returns an entry whose local stamp has this inode.
    public func entry(withInode inode: UInt64) -> SyncEntry? {
        if let id = self.inodes[inode] { return self.open[id] }
        let entry = self.settled(indexedBy: Format.key(.byInode, inode))
        return entry?.localStamp?.inode == inode ? entry : nil
    }

    /// Returns the entry of a remote item.
    public func entry(withNumber number: UInt64) -> SyncEntry? {
        if let id = self.numbers[number] { return self.open[id] }
        return self.settled(indexedBy: Format.key(.byNumber, number))
    }

    /// Returns a settled file with this content. Files under 1 KiB are never found.
    public func entry(with content: Content) -> SyncEntry? {
        let entry = content.hash.flatMap { self.settled(indexedBy: Format.key(.byHash, nil, $0)) }
        return entry?.remote?.content == content ? entry : nil
    }

    /// Returns a folder's children on `side`, in a deterministic order.
    public func children(of folder: EntryID, on side: Side) -> [SyncEntry] {
        let ids = self.names[Folder(id: folder, side: side)]?.values.sorted() ?? []
        var children = ids.compactMap { self.open[$0] }
        self.scan(Format.key(.settled, folder.rawValue)) {
            if let entry = self.decode($0.value), entry[side] != nil, self.open[entry.id] == nil {
                children.append(entry)
            }
        }
        return children
    }

    // MARK: Changes

    /// Creates an entry that is in no tree yet.
    @_spi(Testing) public func create(isFolder: Bool) -> EntryID {
        let id = EntryID(rawValue: self.header.nextID)
        self.header.nextID += 1
        self.changed[id] = .some(nil)
        self.add(SyncEntry(id: id, isFolder: isFolder))
        return id
    }

    /// Changes an entry, if it exists. Any place that it moves to must be free.
    @_spi(Testing) public func update(_ id: EntryID, _ change: (inout SyncEntry) -> Void) {
        guard let old = self[id] else { return }
        var new = old
        change(&new)
        self.moved.note(new, replacing: old)
        if self.changed[id] == nil { self.changed[id] = old }
        self.header.totals.add(old.remote, sign: -1)
        self.header.totals.add(new.remote, sign: 1)
        if old.isExcluded, old.remote != nil { self.excludedCount? -= 1 }
        if new.isExcluded, new.remote != nil { self.excludedCount? += 1 }
        if self.open[id] == nil {
            self.cache[id] = nil
            self.add(new)
        } else {
            self.open[id] = new
            self.reindex(id, from: old, to: new)
        }
    }

    @_spi(Testing) public func updatePosition(_ change: (inout FolderPosition) -> Void) {
        change(&self.position)
    }

    /// Makes those of the entries that still need work the last in the next plans.
    @_spi(Testing) public func postpone(_ ids: [EntryID]) {
        let pending = Set(ids.filter { self.open[$0]?.isSettled == false })
        guard !pending.isEmpty else { return }
        self.openIDs = self.openIDs.filter { !pending.contains($0) } + pending.sorted()
    }

    /// Notes that a file's content is about to be replaced or deleted on the server.
    func willDisplace(_ hash: [UInt8], from id: EntryID) {
        guard self.displaced.count < Self.maxDisplaced else { return }
        self.displaced[hash] = id
        self.newDisplaced.put(
            Format.family, Format.key(.displaced, nil, hash),
            withUnsafeBytes(of: id.rawValue.bigEndian) { Array($0) })
    }

    /// Makes all changes durable, atomically.
    public func commit() throws(StoreError) {
        try self.check()
        guard
            !self.changed.isEmpty || !self.newDisplaced.isEmpty || self.header != self.storedHeader
                || self.moved.moves != self.moved.stored || self.rows.guard.hasChanged
                || self.rows.agenda.hasChanged || self.rows.hasUnfinishedMoves
                || !self.ignoreFiles.changes.isEmpty
        else { return }
        // All deletions come first, since one entry may have taken over another's keys.
        var (batch, puts) = (WriteBatch(), exchange(&self.newDisplaced, with: WriteBatch()))
        puts.put(Format.family, Format.key(.header), Format.encode(self.header))
        for id in self.changed.keys.sorted() {
            guard let entry = self.open[id], let old = self.changed[id] else { continue }
            let (isSettled, pendingKey) = (entry.isSettled, Format.key(.pending, id.rawValue))
            if let old, old.isSettled {
                let keys = Format.keys(of: old)
                for key in [keys.row] + keys.indexes { batch.delete(Format.family, key) }
            } else if old != nil, isSettled || entry.isEmpty {
                batch.delete(Format.family, pendingKey)
            }
            self.recordConflict(entry, in: &puts)
            if isSettled {
                let keys = Format.keys(of: entry)
                puts.put(Format.family, keys.row, Format.encode(entry))
                for key in keys.indexes { puts.put(Format.family, key, keys.row) }
            } else if !entry.isEmpty {
                puts.put(Format.family, pendingKey, Format.encode(entry))
                continue
            }
            self.reindex(id, from: entry, to: nil)
            self.open[id] = nil
        }
        batch.append(puts)
        self.recordMoves(in: &batch)
        self.recordRows(in: &batch)
        if self.open.isEmpty, self.displaced.count >= Self.maxDisplaced / 2 {
            batch.delete(Format.family, in: KeyRange(prefix: Format.key(.displaced)))
            self.displaced = [:]
        }
        do { try self.store.write(batch, .synced) } catch {
            self.failure = error
            throw error
        }
        self.changed = [:]
        self.hasStoredChildren = [:]
        self.hasNewExclusions = false
        self.storedHeader = self.header
        self.releaseSettled()
    }

    private func releaseSettled() {
        if self.open.isEmpty {
            self.readers = ReaderAnswers(isUnsupported: self.readers.isUnsupported)
            // Release the capacity that a large change has left behind.
            self.open = [:]
            self.openIDs = []
            self.names = [:]
            self.inodes = [:]
            self.numbers = [:]
        } else if self.open.count < self.openIDs.count {
            self.openIDs.removeAll { self.open[$0] == nil }
        }
    }

    /// Throws the first error that the store has reported.
    public func check() throws(StoreError) {
        if let failure { throw failure }
    }

    /// Durably replaces the stored state with an empty one, after which these trees must not be
    /// committed. The next run merges both sides and deletes nothing.
    public func reset(keepsFolder: Bool, isRevoked: Bool) throws(StoreError) {
        var position = self.position
        position.cursor = ""
        position.wasRevoked = position.wasRevoked || isRevoked
        if !keepsFolder { position.number = 0 }
        var batch = WriteBatch()
        batch.delete(Format.family, in: KeyRange(start: [], end: [.max]))
        batch.put(
            Format.family, Format.key(.header), Format.encode(StateHeader(position: position)))
        var agenda = self.agenda
        agenda.questions = []
        self.walk(.root, on: .remote) { entry in
            agenda.syncedUntil = [agenda.syncedUntil, entry.remoteStamp?.updated].compactMap(\.self)
                .max()
            return true
        }
        batch.put(Format.family, Format.key(.agenda), agenda.encoded)
        try self.store.write(batch, .synced)
    }

    // MARK: Indexes

    private func add(_ entry: SyncEntry) {
        self.open[entry.id] = entry
        self.openIDs.append(entry.id)
        self.reindex(entry.id, from: nil, to: entry)
    }

    private func reindex(_ id: EntryID, from old: SyncEntry?, to new: SyncEntry?) {
        func move<Key>(in index: inout [Key: EntryID], _ from: Key?, _ to: Key?) {
            guard from != to else { return }
            if let from, index[from] == id { index[from] = nil }
            if let to { index[to] = id }
        }
        move(in: &self.inodes, old?.localStamp?.inode, new?.localStamp?.inode)
        move(in: &self.numbers, old?.remoteStamp?.number, new?.remoteStamp?.number)
        if old?.isPlaceholder == true { self.placeholders.remove(id) }
        if new?.isPlaceholder == true { self.placeholders.insert(id) }
        for side in [Side.local, .remote] {
            let (from, to) = (old?[side]?.place, new?[side]?.place)
            guard from != to else { continue }
            if let from {
                let folder = Folder(id: from.parent, side: side)
                move(in: &self.names[folder, default: [:]], FoldedName.of(from.name), nil)
                if self.names[folder]?.isEmpty == true { self.names[folder] = nil }
            }
            if let to {
                let folder = Folder(id: to.parent, side: side)
                self.names[folder, default: [:]][FoldedName.of(to.name)] = id
            }
        }
    }

    private func recordMoves(in batch: inout WriteBatch) {
        let new = self.moved.moves
        let old = exchange(&self.moved.stored, with: new)
        for id in Set(old.keys).union(new.keys).filter({ old[$0] != new[$0] }).sorted() {
            let key = Format.key(.moved, id.rawValue)
            if let move = new[id] {
                batch.put(Format.family, key, move.encoded)
            } else {
                batch.delete(Format.family, key)
            }
        }
    }

    private func recordRows(in batch: inout WriteBatch) {
        batch.append(self.ignoreFiles.takeChanges())
        for case (let kind, let bytes?) in [
            (Format.Kind.deletionGuard, self.rows.guard.takeChange()),
            (.agenda, self.rows.agenda.takeChange()),
        ] {
            batch.put(Format.family, Format.key(kind), bytes)
        }
        guard self.rows.hasUnfinishedMoves, self.unfinishedMoves == UnfinishedMoves() else {
            return
        }
        self.rows.hasUnfinishedMoves = false
        for kind in [Format.Kind.movedFolder, .origin] {
            batch.delete(Format.family, in: KeyRange(prefix: Format.key(kind)))
        }
    }

    private func recordConflict(_ entry: SyncEntry, in batch: inout WriteBatch) {
        if entry.local.flatMap({ ConflictName.original(of: $0.place.name) }) != nil {
            guard self.conflicts.insert(entry.id).inserted else { return }
            batch.put(Format.family, Format.key(.conflict, entry.id.rawValue), [])
        } else if self.conflicts.remove(entry.id) != nil {
            batch.delete(Format.family, Format.key(.conflict, entry.id.rawValue))
        }
    }

    // MARK: The store

    private func mayHaveSettledChildren(_ folder: EntryID) -> Bool {
        if let known = self.hasStoredChildren[folder] { return known }
        let range = KeyRange(prefix: Format.key(.settled, folder.rawValue))
        do {
            let hasChildren = try self.store.scan(Format.family, range).next() != nil
            self.hasStoredChildren[folder] = hasChildren
            return hasChildren
        } catch { return true }
    }

    private func settled(indexedBy key: [UInt8]) -> SyncEntry? {
        self.get(key).flatMap { self.settled(at: $0) }
    }

    /// Reads a settled entry, unless it has changed since the last commit.
    private func settled(at key: [UInt8]) -> SyncEntry? {
        guard let entry = self.get(key).flatMap(self.decode), self.open[entry.id] == nil else {
            return nil
        }
        if self.cache.count >= Self.maxCachedEntries { self.cache.removeAll(keepingCapacity: true) }
        self.cache[entry.id] = entry
        return entry
    }

    private func decode(_ bytes: [UInt8]) -> SyncEntry? {
        do { return try Format.entry(bytes) } catch {
            self.failure = self.failure ?? .corrupt("\(error)")
            return nil
        }
    }

    private func get(_ key: [UInt8]) -> [UInt8]? {
        do { return try self.store.get(Format.family, key) } catch {
            self.failure = self.failure ?? error
            return nil
        }
    }

    private func load<Value: WireMessage>(_ kind: Format.Kind, _ take: ([UInt8], Value) -> Void) {
        self.scan(Format.key(kind)) { row in
            do { take(row.key, try Value(decoding: row.value)) } catch {
                self.failure = .corrupt("\(error)")
            }
        }
    }

    private func scan(_ prefix: [UInt8], _ take: (KeyValue) -> Void) {
        let cursor = self.store.scan(Format.family, KeyRange(prefix: prefix))
        do { while let pair = try cursor.next() { take(pair) } } catch {
            self.failure = self.failure ?? error
        }
    }
}
