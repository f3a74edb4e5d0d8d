import OrderedStorage
import Primitives
import Wire

/// The transaction in which a log entry is evaluated. It buffers the writes of the entry's commands
/// and caches the rows that they read repeatedly.
///
/// Commands change the state through small per-domain types, such as `Chunks` and `Objects`, which
/// share the entry.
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
    private(set) var command: (any Command)?
    /// The current command's result, if it has aborted.
    private var abortResult: CommandResult?
    /// Whether an invalid row was written between commands, which fails the whole entry.
    private var hasInvalidRow = false
    /// The command streams used in this entry. Their rows are written once, at the end.
    var streams: [CommandStreamID: StreamState] = [:]
    private var ownerships: [Slot: SlotOwnership] = [:]
    /// The buckets read in this entry, including their changes so far.
    private var buckets: [BucketName: Bucket] = [:]
    /// The repair ledger, loaded on first use.
    private var ledger: RepairLedger?
    private var isLedgerChanged = false
    private let overlay: OverlayReader
    /// The drive trees being changed. Their rows are written after the last of a run of drive
    /// commands.
    private var trees: [DriveTree] = []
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

        init(
            of group: GroupID, at index: LogIndex, _ reading: ClockReading, history: UInt64,
            over store: any OrderedReader
        ) throws(StoreError) {
            (self.group, self.index, self.reading, self.store) = (group, index, reading, store)
            self.history = history
            self.output = Output(random: SeededGenerator(seed: history ^ index.rawValue))
            self.clock = try CatalogView(store).clock()
            let anchor = self.clock.anchor
            self.clock.follow(reading)
            guard self.clock.anchor != anchor else { return }
            let entry = OpenEntry(from: self)
            try entry.setClock(self.clock)
            self.written = try entry.save().written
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

    // The per-domain writers. Each may call only those listed before it.

    var notifications: Notifications { Notifications(entry: self) }
    var globalIndex: GlobalIndex { GlobalIndex(entry: self) }
    var auditQueue: AuditQueue { AuditQueue(entry: self) }
    var chunks: Chunks { Chunks(entry: self) }
    var quotas: Quotas { Quotas(entry: self) }
    var manifests: Manifests { Manifests(entry: self) }
    var objects: Objects { Objects(entry: self) }
    var uploads: Uploads { Uploads(entry: self) }
    var secrets: Secrets { Secrets(entry: self) }
    var revocations: URLRevocations { URLRevocations(entry: self) }
    var slots: Slots { Slots(entry: self) }
    var slotRows: SlotRows { SlotRows(entry: self) }
    var system: SystemRows { SystemRows(entry: self) }

    /// The position of the current command in the entry.
    var commandIndex: Int { self.output.results.count }
    /// The state before the entry. Its reads count against no budget.
    var viewBefore: CatalogView { CatalogView(self.base.store) }
    var group: GroupID { self.base.group }
    var index: LogIndex { self.base.index }
    var reading: ClockReading { self.base.reading }
    var clock: GroupClock { self.base.clock }
    /// The log time, for stamps and for refusing what has expired. Ask `clock` before deleting.
    var now: Timestamp { self.base.clock.time }

    /// Stores the clock, and cuts the backup hold to its lifetime if log time has gone back.
    func setClock(_ clock: GroupClock) throws(StoreError) {
        self.base.clock = clock
        self.put(Tables.clock.key, clock)
        guard let hold = try self.view.backupHold(), hold.lifespan.start > self.now else { return }
        let cut = BackupHold(holder: hold.holder, expires: self.now + BackupHold.lifetime)
        self.put(Tables.backupHold.key, cut)
    }

    /// Performs the commands that have no result yet, until one aborts or the entry is full.
    ///
    /// - Returns: The command that aborted, or `nil`. After an abort, the entry must be discarded.
    func performRemaining(
        _ commands: ArraySlice<CatalogCommand>,
        until isFull: (_ next: Int, _ rows: Int) -> Bool = { _, _ in false }
    ) throws(StoreError) -> (index: Int, result: CommandResult)? {
        for index in self.output.results.count..<commands.endIndex {
            if isFull(index, self.output.totalRows) { break }
            do throws(StoreError) { try self.perform(commands[index]) } catch {
                guard error == .aborted else { throw error }
                return (index, self.abortResult ?? .refused(.overBudget))
            }
        }
        return nil
    }

    /// Performs a command at most once per command stream and records its result.
    ///
    /// - Parameter rejection: A result to record instead of running the command.
    func perform(
        _ command: CatalogCommand, rejectedWith rejection: CommandResult? = nil
    ) throws(StoreError) {
        self.takeNextVersion()
        let rowsBefore = self.rowsUsed
        self.output.rowCounts.append(0)
        defer { self.charge(rows: self.rowsUsed - rowsBefore) }
        let result = try self.earlyResult(of: command)
        if let result { return self.output.results.append(result) }
        let outcome = if let rejection { rejection } else { try self.run(command) }
        if let identity = command.identity { self.record(outcome, of: identity) }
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
    private func earlyResult(of command: CatalogCommand) throws(StoreError) -> CommandResult? {
        let rules = command.operation.rules
        guard rules.scope.contains(self.group) else { return .refused(.wrongGroup) }
        guard let identity = command.identity else {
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

    private func run(_ request: CatalogCommand) throws(StoreError) -> CommandResult {
        let command = request.operation.command
        // Other commands access drive rows directly, so cached trees must be written first.
        try self.finishTrees(unless: command)
        self.versionBase = 0
        if let slot = command.slot {
            switch try self.ownership(of: slot) {
            case .owned(_, let base): self.versionBase = base
            case .released(let epoch, _): return .refused(.slotNotOwned(epoch))
            case nil: return .refused(.slotNotOwned(Epoch(0)))
            }
        }
        if let refusal = command.scopeRefusal { return refusal }
        self.begin(command)
        let result = try command.result(in: self)
        if let audit = request.audit, audit.result ?? result == result {
            for new in audit.entries where new.slot == command.slot { try self.auditQueue.add(new) }
        }
        if command is CopyObject { try self.runPlantedBug() }
        if CommandBug.dutyCrash.isPlanted, command is AuthorizeDeletions {
            throw .misuse("a planted bug crashes the leader")
        }
        guard self.meter.remainingRows >= 0 else { throw .aborted }
        self.begin(nil)
        try self.finishTrees(unless: command)
        return result
    }

    private func runPlantedBug() throws(StoreError) {
        switch CommandBug.allCases.first(where: \.isPlanted) {
        case nil, .dutyCrash: break
        case .crash: throw .misuse("a planted bug crashes the leader")
        case .endlessLoop: while true { try self.meter.countRow() }
        case .invalidRow: self.put(CatalogFamilies.rows, Tables.repairLedger.key.bytes, [])
        case .longKey: self.delete(CatalogFamilies.rows, Array(repeating: 0, count: 1 << 16))
        case .hugeEntry:
            let value = [UInt8](repeating: 0, count: CatalogLimits.entryBytes)
            self.put(CatalogFamilies.rows, Tables.configuration.key.bytes, value)
        case .failure: throw .corrupt("a planted bug fails the command")
        }
    }

    /// Makes new versions follow those of a slot, for a command that spans several slots.
    ///
    /// - Returns: Whether the group owns the slot.
    func enter(_ slot: Slot) throws(StoreError) -> Bool {
        guard case .owned(_, let base) = try self.ownership(of: slot) else { return false }
        if base != self.versionBase { try self.finishTrees() }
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

    private func finishTrees(unless command: any Command) throws(StoreError) {
        guard !self.trees.isEmpty, !(command is any ItemCommand) else { return }
        try self.finishTrees()
    }

    private func finishTrees() throws(StoreError) {
        for tree in self.trees { try tree.finish() }
        self.trees = []
    }

    /// Returns a drive's tree, or `nil` if the drive doesn't exist.
    ///
    /// - Throws: `StoreError.aborted` if the command's client has been fenced.
    func tree(of drive: BucketName) throws(StoreError) -> DriveTree? {
        let known = self.trees.first { $0.name == drive }
        guard let tree = try known == nil ? DriveTree(self, drive) : known else { return nil }
        if known == nil { self.trees.append(tree) }
        try FenceWriter.check(tree)
        return tree
    }

    /// Writes the cached drive trees, command streams and repair ledger.
    private func flush() throws(StoreError) {
        try self.finishTrees()
        self.writeStreams()
        if let ledger = self.ledger, self.isLedgerChanged {
            self.put(Tables.repairLedger.key, ledger)
        }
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
        var batch = self.base.written?.pending ?? WriteBatch()
        batch.append(self.overlay.pending)
        let entry = RowEntry(time: self.now, batch: batch, invalidations: self.output.invalidations)
        return Evaluation(
            entry: entry, payload: entry.encoded, results: self.output.results,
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
    func hasVersions(for count: Int) -> Bool {
        self.ordinal + count + CatalogLimits.commandsPerEntry <= VersionID.maxPerEntry
    }

    /// Returns the version for an object that the current command creates. It is numbered if the
    /// bucket has versioning enabled.
    func version(in bucket: Bucket) -> VersionID {
        bucket.versioning == .enabled ? self.version.numbered : self.version
    }

    // Writes.

    /// Writes a slot's row, and updates its `IndexEntries` and the `GlobalIndex`. A `nil` value
    /// deletes the row.
    func set<Value: WireMessage>(_ key: RowKey<Value>, to value: Value?) throws(StoreError) {
        let row = ImportedRow(name: key.name, value: value?.row)
        var indexes: IndexEntries?
        if let bytes = row.value {
            indexes = try self.slotRows.indexEntries(ofNew: row.name, bytes)
        }
        try self.globalIndex.note(row.name, becoming: row.value)
        try self.slotRows.replace(row, indexes)
    }

    /// Does what `set` does for a key that isn't in use, which saves reading the old value.
    func add<Value: WireMessage>(_ key: RowKey<Value>, _ value: Value) throws(StoreError) {
        let (row, bytes) = (key.name, value.row)
        let indexes = try self.slotRows.indexEntries(ofNew: row, bytes)
        try self.globalIndex.note(row, becoming: bytes)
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
        self.write { $0.put(family, key, value) }
    }

    func delete(_ family: Family, _ key: [UInt8]) { self.write { $0.delete(family, key) } }

    func delete(_ family: Family, in range: KeyRange) {
        self.write { $0.delete(family, in: range) }
    }

    private func write(_ change: (inout WriteBatch) -> Void) {
        var batch = WriteBatch()
        change(&batch)
        if batch.changes.contains(where: { $0.longestKeyBytes > WriteBatch.maxKeyBytes }) {
            self.rejectRow(.invalidRow)
        }
        self.overlay.append(batch)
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

    /// Returns an S3 bucket. Returns `nil` for a drive, so that object commands can't modify one.
    func bucket(_ name: BucketName) throws(StoreError) -> Bucket? {
        try self.anyBucket(name).flatMap { $0.isDrive ? nil : $0 }
    }

    /// Returns a bucket, even if it belongs to a drive.
    func anyBucket(_ name: BucketName) throws(StoreError) -> Bucket? {
        if let known = self.buckets[name] {
            try self.meter.countRow()
            return known
        }
        let bucket = try self.view.bucket(name)
        self.buckets[name] = bucket
        return bucket
    }

    func setBucket(_ name: BucketName, _ bucket: Bucket?) {
        self.buckets[name] = bucket
        self.put(Tables.buckets[name], bucket)
    }

    /// Drops the bucket cache. Call it after changing bucket rows without `setBucket`.
    func forgetCachedBuckets() { self.buckets = [:] }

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

    /// Returns the repair ledger, including this entry's changes. It is written once, at the end.
    func repairLedger() throws(StoreError) -> RepairLedger {
        if let ledger = self.ledger { return ledger }
        let ledger = try self.view.repairLedger()
        self.ledger = ledger
        return ledger
    }

    func setRepairLedger(_ ledger: RepairLedger) {
        self.isLedgerChanged = self.isLedgerChanged || ledger != self.ledger
        self.ledger = ledger
    }
}
