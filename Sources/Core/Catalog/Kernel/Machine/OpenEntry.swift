import OrderedStorage
import Primitives
import Wire

/// The transaction in which a log entry is evaluated. It buffers the writes of the entry's commands
/// and caches the rows that they read repeatedly.
///
/// It knows no domain. Each area adds small writers that share the entry, such as `Chunks` and
/// `Objects`, and keeps what they must remember in an `EntryCache`. `CommandRunner` decides which
/// steps a command takes.
public final class OpenEntry {
    let view: CatalogView
    /// The current version's position within the entry. Each command takes at least one.
    private var ordinal: Int
    /// The offset added to the log index in versions that the current command creates.
    private var versionBase: UInt64 = 0
    /// The results and invalidations produced so far.
    private var output: Output
    /// Counts the rows that the current command reads and writes.
    let meter: MeteredReader
    private var budgetRows = Int.max
    /// The rows that `meter` counted against earlier budgets.
    private var earlierRows = 0
    /// The running command, or `nil` between commands.
    private(set) var command: (any Command)? { didSet { self.commandChanges += 1 } }
    /// How often `command` has been set. Unlike `commandIndex`, it tells a command's parts apart.
    private(set) var commandChanges = 0
    /// The current command's result, if it has aborted.
    private(set) var abortResult: CommandResult?
    /// Whether an invalid row was written between commands, which fails the whole entry.
    private var hasInvalidRow = false
    /// The command streams used in this entry. Their rows are written once, at the end.
    var streams: [CommandStreamID: StreamState] = [:]
    private var ownerships: [Slot: SlotOwnership] = [:]
    /// What the areas have cached, at most one of each type.
    private var caches: [any EntryCache] = []
    private let overlay: OverlayReader
    private var base: Savepoint

    struct Output {
        var results: [CommandResult] = []
        var rowCounts: [Int] = []
        var totalRows = 0
        var invalidations: [Invalidation] = []
        var duplicateCommands = 0
        var random: SeededGenerator
    }

    /// The state after a prefix of an entry's commands, with nothing cached.
    struct Savepoint {
        fileprivate let group: GroupID
        fileprivate let index: LogIndex
        fileprivate let history: UInt64
        fileprivate let reading: ClockReading
        fileprivate var clock: GroupClock
        /// The state before the entry.
        fileprivate let store: any OrderedReader
        /// The rows that those commands wrote, or `nil` at the start of the entry.
        fileprivate var written: OverlayReader?
        fileprivate var ordinal = -1
        fileprivate var output: Output
        /// Whether the clock has a new anchor, which the entry must store before its commands run.
        let hasNewAnchor: Bool

        init(
            of group: GroupID, at index: LogIndex, _ reading: ClockReading, history: UInt64,
            over store: any OrderedReader
        ) throws(StoreError) {
            (self.group, self.index, self.reading, self.store) = (group, index, reading, store)
            self.history = history
            self.output = Output(random: SeededGenerator(seed: history ^ index.rawValue))
            var clock = try CatalogView(store).clock()
            let anchor = clock.anchor
            clock.follow(reading)
            (self.clock, self.hasNewAnchor) = (clock, clock.anchor != anchor)
        }
    }

    init(from base: Savepoint) {
        self.base = base
        self.ordinal = base.ordinal
        self.output = base.output
        self.overlay = OverlayReader(over: base.written ?? base.store)
        self.meter = MeteredReader(over: self.overlay)
        self.view = CatalogView(self.meter)
    }

    var slotRows: SlotRows { SlotRows(entry: self) }

    /// The position of the current command in the entry.
    var commandIndex: Int { self.output.results.count }
    /// The rows that the entry's commands have read and written.
    var totalRows: Int { self.output.totalRows }
    /// The state before the entry. Its reads count against no budget.
    var viewBefore: CatalogView { CatalogView(self.base.store) }
    var group: GroupID { self.base.group }
    var index: LogIndex { self.base.index }
    var reading: ClockReading { self.base.reading }
    var clock: GroupClock { self.base.clock }
    /// The log time, for stamps and for refusing what has expired. Ask `clock` before deleting.
    var now: Timestamp { self.base.clock.time }

    /// Stores the clock. Call `setClock`, which also corrects what depends on it.
    func storeClock(_ clock: GroupClock) {
        self.base.clock = clock
        self.put(Tables.clock.key, clock)
    }

    /// Gets a command's result from `body` at most once per command stream, and records it.
    func perform(
        _ operation: AnyCommand, as identity: CommandIdentity?,
        _ body: () throws(StoreError) -> CommandResult
    ) throws(StoreError) {
        self.takeNextVersion()
        let rowsBefore = self.rowsUsed
        self.output.rowCounts.append(0)
        defer { self.charge(rows: self.rowsUsed - rowsBefore) }
        let result = try self.earlyResult(of: operation.rules, as: identity)
        if let result { return self.output.results.append(result) }
        let outcome = try body()
        if let identity { self.record(outcome, of: identity) }
        self.output.results.append(outcome)
    }

    /// The rows read and written since the savepoint.
    var rowsUsed: Int { self.earlierRows + (self.budgetRows - self.meter.remainingRows) }

    /// Adds to the cost of the latest command.
    func charge(rows: Int) {
        self.output.rowCounts[self.output.rowCounts.count - 1] += rows
        self.output.totalRows += rows
    }

    /// Returns the result of a command that must not run, because it is misdirected or a duplicate.
    private func earlyResult(
        of rules: CommandRules, as identity: CommandIdentity?
    ) throws(StoreError) -> CommandResult? {
        guard rules.scope.contains(self.group) else { return .refused(.wrongGroup) }
        guard let identity else {
            return rules.isIdempotent ? nil : .refused(.malformed)
        }
        // Check the command stream before slot ownership, so that a duplicate gets its original
        // outcome even if the slot has since moved.
        switch try self.lookUp(identity) {
        case .duplicate(let result):
            self.output.duplicateCommands += 1
            return result
        case .refused(let refusal): return .refused(refusal)
        case .new: return nil
        }
    }

    /// Makes new versions follow those of a command's slot.
    ///
    /// - Returns: The command's refusal if the group doesn't own the slot, and otherwise `nil`.
    func admit(_ command: any Command) throws(StoreError) -> CommandResult? {
        self.versionBase = 0
        guard let slot = command.slot else { return nil }
        switch try self.ownership(of: slot) {
        case .owned(_, let base): self.versionBase = base
        case .released(let epoch, _): return .refused(.slotNotOwned(epoch))
        case nil: return .refused(.slotNotOwned(Epoch(0)))
        }
        return nil
    }

    /// Applies a command within its budget of rows, which also covers `epilogue`.
    ///
    /// - Throws: `StoreError.aborted` if either aborts or exceeds the budget.
    func run(
        _ command: any Command, epilogue: (CommandResult) throws(StoreError) -> Void
    ) throws(StoreError) -> CommandResult {
        self.begin(command)
        let result = try command.result(in: self)
        try epilogue(result)
        guard self.meter.remainingRows >= 0 else { throw .aborted }
        self.begin(nil)
        return result
    }

    /// Applies a command within the running one, whose budget it uses and which its abort rolls
    /// back. Meanwhile it is the `command`, so that every rule sees its type and its subject.
    func run<Part: Command>(part: Part) throws(StoreError) -> Part.Outcome {
        let whole = self.command
        self.command = part
        defer { self.command = whole }
        return try part.apply(to: self)
    }

    /// Makes new versions follow those of a slot, for a command that spans several slots.
    ///
    /// - Returns: Whether the group owns the slot.
    func enter(_ slot: Slot) throws(StoreError) -> Bool {
        guard case .owned(_, let base) = try self.ownership(of: slot) else { return false }
        if base != self.versionBase { try self.settleCaches() }
        self.versionBase = base
        return true
    }

    private func begin(_ command: (any Command)?) {
        self.command = command
        self.earlierRows = self.rowsUsed
        self.budgetRows = command == nil ? .max : CatalogLimits.rowsPerCommand
        self.meter.remainingRows = self.budgetRows
    }

    /// Rolls the current command back and gives it this result. All of its later reads throw the
    /// returned error, so a caller that can't throw may ignore it.
    @discardableResult
    func abort(with result: CommandResult) -> StoreError {
        if self.command != nil, self.meter.remainingRows >= 0 {
            self.abortResult = result
            // A negative budget makes all later reads throw. The unused rows are subtracted first,
            // or `rowsUsed` would charge the command for its whole budget.
            self.earlierRows -= self.meter.remainingRows + 1
            self.meter.remainingRows = -1
        }
        return .aborted
    }

    /// Whether resumable work may take another step. Deletion and expiry stop when this is false
    /// and continue in a later command, so they never exceed the row budget or an entry's size.
    var hasSpareRows: Bool {
        let writtenBytes = self.overlay.sizeBytes + (self.base.written?.sizeBytes ?? 0)
        return self.budgetRows - CatalogLimits.rowsPerResumableStep < self.meter.remainingRows
            && writtenBytes < CatalogLimits.entryBytes / 2
    }

    private func settleCaches() throws(StoreError) {
        for cache in self.caches { try cache.settle() }
    }

    /// Writes the command streams, and all that the caches have held back.
    private func flush() throws(StoreError) {
        try self.settleCaches()
        self.writeStreams()
        for cache in self.caches { cache.flush(to: self) }
        if self.hasInvalidRow { throw .aborted }
    }

    /// Returns a savepoint from which a new `OpenEntry` can continue. This one must then be
    /// discarded.
    func save() throws(StoreError) -> Savepoint {
        try self.flush()
        var savepoint = self.base
        savepoint.written = self.base.written ?? OverlayReader(over: self.base.store)
        savepoint.written?.append(self.overlay.pending)
        savepoint.ordinal = self.ordinal
        savepoint.output = self.output
        return savepoint
    }

    /// Completes the entry.
    ///
    /// - Throws: `StoreError.aborted` if a row that belongs to no single command is invalid.
    func finish() throws(StoreError) -> Evaluation {
        try self.flush()
        var earlier = self.base.written?.pending
        earlier?.append(self.overlay.pending)
        let batch = earlier ?? self.overlay.pending
        let entry = RowEntry(time: self.now, batch: batch, invalidations: self.output.invalidations)
        return Evaluation(
            entry: entry, payload: entry.payload, results: self.output.results,
            rowCounts: self.output.rowCounts, duplicateCommands: self.output.duplicateCommands)
    }

    /// The version of whatever the current command creates. It is unique within the slot.
    var version: VersionID {
        VersionID(
            index: self.index, ordinal: self.ordinal, base: self.versionBase,
            history: self.base.history)
    }

    /// Returns a new random number. It follows from the history ID, so it isn't secret.
    func randomNumber() -> UInt64 { self.output.random.next() }

    /// Advances to the next version, for a command that creates several things. Check `hasVersions`
    /// first.
    func takeNextVersion() { self.ordinal += 1 }

    /// Returns whether the entry has `count` versions to spare for the current command.
    ///
    /// Every command takes a version, so enough are held back for a full entry of commands.
    func hasVersions(for count: Int) -> Bool {
        self.ordinal + count + CatalogLimits.commandsPerEntry <= VersionID.maxPerEntry
    }

    // Writes.

    /// Writes a slot's row, updates its `IndexEntries` and calls its `RowObserver`. A `nil` value
    /// deletes the row.
    func set<Value: WireMessage>(_ key: RowKey<Value>, to value: Value?) throws(StoreError) {
        let row = ImportedRow(name: key.name, value: value?.row)
        var indexes: IndexEntries?
        if let bytes = row.value {
            indexes = try self.slotRows.indexEntries(ofNew: row.name, bytes)
        }
        try key.kind.observer?.note(row.name, becoming: row.value, in: self)
        try self.slotRows.replace(row, indexes)
    }

    /// Does what `set` does for a key that isn't in use, which saves reading the old value.
    func add<Value: WireMessage>(_ key: RowKey<Value>, _ value: Value) throws(StoreError) {
        let (row, bytes) = (key.name, value.row)
        let indexes = try self.slotRows.indexEntries(ofNew: row, bytes)
        try key.kind.observer?.note(row, becoming: bytes, in: self)
        try self.slotRows.write(row, bytes, indexes)
    }

    /// Writes a row, or deletes it for `nil`. If it has `IndexEntries`, the caller updates them.
    func put<Value: WireMessage>(_ key: RowKey<Value>, _ value: Value?) {
        if let value { self.put(key.kind.family, key.bytes, value.row) } else { self.delete(key) }
    }

    func put(_ key: RowKey<Void>) { self.put(key.kind.family, key.bytes, []) }
    func delete<Value>(_ key: RowKey<Value>) { self.delete(key.kind.family, key.bytes) }

    /// Replaces index entries, without touching those that stay.
    func replace(_ old: [RowKey<Void>], with new: [RowKey<Void>]) {
        for key in old where !new.contains(key) { self.delete(key) }
        for key in new where !old.contains(key) { self.put(key) }
    }

    func put(_ family: Family, _ key: [UInt8], _ value: [UInt8]) {
        do throws(FormatError) { try RowSchema.check(value, at: key, in: family) } catch {
            self.rejectRow(CommandRefusal(writing: error))
        }
        self.write(.put(family, key: key, value: value))
    }

    func delete(_ family: Family, _ key: [UInt8]) { self.write(.delete(family, key: key)) }

    func delete(_ family: Family, in range: KeyRange) { self.write(.deleteRange(family, range)) }

    private func write(_ change: WriteBatch.Change) {
        if change.longestKeyBytes > WriteBatch.maxKeyBytes { self.rejectRow(.invalidRow) }
        self.overlay.append(change)
        self.meter.remainingRows -= 1
    }

    private func rejectRow(_ refusal: CommandRefusal) {
        if self.command == nil { self.hasInvalidRow = true }
        self.abort(with: .refused(refusal))
    }

    var invalidationCount: Int { self.output.invalidations.count }

    func invalidate(_ invalidation: Invalidation) {
        self.output.invalidations.append(invalidation)
    }

    /// Drops the leases in a bucket or drive. A command may call it for each of many rows.
    func invalidateAccess(to name: BucketName) {
        if self.output.invalidations.last != .access(name) { self.invalidate(.access(name)) }
    }

    // Cached rows.

    /// Returns the entry's cache of a type, and creates it on first use.
    func cache<Cache: EntryCache>(_: Cache.Type) -> Cache {
        // There are only a few, and comparing types is much cheaper than hashing or casting.
        for cache in self.caches where type(of: cache) == Cache.self {
            return unsafeDowncast(cache, to: Cache.self)
        }
        let cache = Cache()
        self.caches.append(cache)
        return cache
    }

    /// Notifies the caches that a row of a section was written past them.
    func forgetCached(_ section: SlotSection) {
        for cache in self.caches { cache.forget(section) }
    }

    func ownership(of slot: Slot) throws(StoreError) -> SlotOwnership? {
        if let known = self.ownerships[slot] {
            try self.meter.countRow()
            return known
        }
        let ownership = try self.view.ownership(of: slot)
        self.ownerships[slot] = ownership
        return ownership
    }

    func setOwnership(of slot: Slot, _ ownership: SlotOwnership) {
        self.ownerships[slot] = ownership
        self.put(Tables.slots[slot], ownership)
    }
}
