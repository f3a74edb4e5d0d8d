internal import OrderedStorage
internal import Primitives
internal import Wire

/// A log entry while it is applied. It holds the changes of its commands so far, and the rows that
/// they read more than once.
///
/// Commands change the state through small types, one for each domain. These types share the entry.
package final class OpenEntry {
    let group: GroupID
    let position: AppliedPosition
    let view: CatalogView
    /// How many versions were taken before the current one. Each command has at least one.
    private var ordinal: Int
    /// What is added to log indices in the versions that the current command makes.
    private var versionBase: UInt64 = 0
    /// What the entry's commands have produced so far, apart from rows.
    private var output: Output
    /// Counts the rows that the current command reads and writes.
    let meter: MeteredReader
    private var budgetRows = Int.max
    /// The command that is running. Nil while the entry does work of its own.
    private(set) var command: (any Command)?
    /// The result of the current command, once it has aborted.
    private var abortResult: CommandResult?
    /// The sessions of this entry's commands. Their rows are written once, at the end.
    var sessions: [SessionID: SessionState] = [:]
    private var ownerships: [Slot: SlotOwnership] = [:]
    /// The buckets that this entry has read, as its commands have left them so far.
    private var buckets: [BucketName: Bucket] = [:]
    /// Nil until a command needs it.
    private var ledger: RepairLedger?
    private var isLedgerChanged = false
    private let overlay: OverlayReader
    /// The trees of drives that commands of the entry change. Their rows are written after the last of these
    /// commands.
    private var trees: [DriveTree] = []
    private let base: Savepoint

    struct Output {
        var results: [CommandResult] = []
        var invalidations: [Invalidation] = []
        var sessionHits = 0
    }

    /// The state after some commands of an entry, with nothing cached.
    struct Savepoint {
        /// The state before the entry.
        fileprivate let store: any OrderedReader
        /// The rows that these commands wrote. Nil at the start of the entry.
        fileprivate var written: OverlayReader?
        fileprivate var ordinal = -1
        fileprivate var output = Output()

        init(over store: any OrderedReader) { self.store = store }
    }

    init(group: GroupID, position: AppliedPosition, from base: Savepoint) {
        self.group = group
        self.position = position
        self.base = base
        self.ordinal = base.ordinal
        self.output = base.output
        self.overlay = OverlayReader(over: base.written ?? base.store)
        self.meter = MeteredReader(over: self.overlay)
        self.view = CatalogView(self.meter)
    }

    // The types by which commands change the state. Each may call only those before it.

    var chunks: Chunks { Chunks(entry: self) }
    var manifests: Manifests { Manifests(entry: self) }
    var quotas: Quotas { Quotas(entry: self) }
    var objects: Objects { Objects(entry: self) }
    var uploads: Uploads { Uploads(entry: self) }
    var secrets: Secrets { Secrets(entry: self) }
    var links: Links { Links(entry: self) }
    var slots: Slots { Slots(entry: self) }
    var slotRows: SlotRows { SlotRows(entry: self) }
    var system: SystemRows { SystemRows(entry: self) }

    /// The position of the current command in the entry.
    var commandIndex: Int { self.output.results.count }
    var now: Timestamp { self.position.time }

    /// Performs the commands that have no result yet, until one aborts.
    ///
    /// - Returns: The command that aborted, or `nil`. After an abort the entry must be discarded.
    func performRemaining(
        _ commands: ArraySlice<CatalogCommand>
    ) throws(StoreError) -> (index: Int, result: CommandResult)? {
        for index in self.output.results.count..<commands.endIndex {
            do throws(StoreError) { try self.perform(commands[index]) } catch {
                guard error == .aborted else { throw error }
                return (index, self.abortResult ?? .refused(.overBudget))
            }
        }
        return nil
    }

    /// Performs a command at most once for its session, and records its result.
    ///
    /// - Parameter rejection: The result to record without running the command.
    func perform(
        _ command: CatalogCommand, rejectedWith rejection: CommandResult? = nil
    ) throws(StoreError) {
        self.takeNextVersion()
        let result = try self.earlyResult(of: command)
        if let result { return self.output.results.append(result) }
        let outcome =
            if let rejection { rejection } else { try self.run(command.operation.command) }
        if let identity = command.identity { self.remember(outcome, of: identity) }
        self.output.results.append(outcome)
    }

    /// The result of a command that must not run, because it is misdirected or has run before.
    private func earlyResult(of command: CatalogCommand) throws(StoreError) -> CommandResult? {
        let rules = command.operation.rules
        guard rules.scope.contains(self.group) else { return .refused(.wrongGroup) }
        guard let identity = command.identity else {
            return rules.mayRepeat ? nil : .refused(.malformed)
        }
        // The session is checked before the slot's owner: a repeated command gets the outcome that
        // was decided here, even if the slot has moved away since.
        switch try self.recall(identity) {
        case .answered(let result):
            self.output.sessionHits += 1
            return result
        case .refused(let refusal): return .refused(refusal)
        case .new: return nil
        }
    }

    private func run(_ command: any Command) throws(StoreError) -> CommandResult {
        // Other commands read and write the rows of drives without their trees.
        try self.finishTrees(unless: command)
        self.versionBase = 0
        if let slot = command.slot {
            switch try self.ownership(of: slot) {
            case .owned(_, let base): self.versionBase = base
            case .released(let epoch, _): return .refused(.slotNotOwned(epoch))
            case nil: return .refused(.slotNotOwned(Epoch(0)))
            }
        }
        self.begin(command)
        let result = try command.result(in: self)
        guard self.meter.remainingRows >= 0 else { throw .aborted }
        self.begin(nil)
        try self.finishTrees(unless: command)
        return result
    }

    private func begin(_ command: (any Command)?) {
        self.command = command
        self.budgetRows = command == nil ? .max : CatalogLimits.rowsPerCommand
        self.meter.remainingRows = self.budgetRows
    }

    /// Rolls the current command back and gives it this result. Every later read of the command
    /// throws the returned error, so a caller that can't throw may ignore it.
    @discardableResult
    func abort(with result: CommandResult) -> StoreError {
        if self.command != nil, self.meter.remainingRows >= 0 {
            self.abortResult = result
            self.meter.remainingRows = -1
        }
        return .aborted
    }

    /// Whether resumable work may take another step. Deletion and expiry stop when this is false
    /// and go on in a later command, so they never exceed the budget.
    var hasSpareRows: Bool {
        self.budgetRows - CatalogLimits.rowsPerResumablePiece < self.meter.remainingRows
    }

    private func finishTrees(unless command: any Command) throws(StoreError) {
        guard !self.trees.isEmpty, !(command is any DriveCommand) else { return }
        try self.finishTrees()
    }

    private func finishTrees() throws(StoreError) {
        for tree in self.trees { try tree.finish() }
        self.trees = []
    }

    /// The tree of a drive; nil where there is no such drive.
    func tree(of drive: BucketName) throws(StoreError) -> DriveTree? {
        if let known = self.trees.first(where: { $0.name == drive }) { return known }
        guard let tree = try DriveTree(self, drive) else { return nil }
        self.trees.append(tree)
        return tree
    }

    /// Writes the rows that are cached: the trees of drives, the sessions, and the ledger.
    private func flush() throws(StoreError) {
        try self.finishTrees()
        self.writeSessions()
        if let ledger = self.ledger, self.isLedgerChanged {
            self.put(CatalogFamilies.rows, CatalogKeys.repairLedger, ledger.row)
        }
    }

    /// Returns a savepoint from which another `OpenEntry` continues. This one must be discarded.
    func save() throws(StoreError) -> Savepoint {
        try self.flush()
        var savepoint = self.base
        savepoint.written = self.base.written ?? OverlayReader(over: self.base.store)
        savepoint.written?.append(self.overlay.pending)
        savepoint.ordinal = self.ordinal
        savepoint.output = self.output
        return savepoint
    }

    /// Ends the entry. The applied position is its last write.
    func finish() throws(StoreError) -> Applied {
        try self.flush()
        var batch = self.base.written?.pending ?? WriteBatch()
        batch.append(self.overlay.pending)
        let position = self.position.covering(batch)
        batch.put(CatalogFamilies.rows, CatalogKeys.applied, position.row)
        return Applied(
            results: self.output.results, batch: batch, invalidations: self.output.invalidations,
            position: position, sessionHits: self.output.sessionHits)
    }

    /// The version of what the current command makes. No other command of the slot has the same
    /// one.
    var version: VersionID {
        VersionID(index: self.position.index, ordinal: self.ordinal, base: self.versionBase)
    }

    /// Begins the next version, for a command that makes several things. It must ask `hasVersions` first.
    func takeNextVersion() { self.ordinal += 1 }

    /// Whether the entry has enough versions left for a command that makes this many things.
    func hasVersions(for count: Int) -> Bool {
        self.ordinal + count + CatalogLimits.commandsPerEntry <= VersionID.maxPerEntry
    }

    /// The version of an object that the current command makes. It is marked as numbered if the
    /// bucket keeps versions.
    func version(in bucket: Bucket) -> VersionID {
        bucket.versioning == .enabled ? self.version.numbered : self.version
    }

    // How commands write.

    func put(_ family: Family, _ key: [UInt8], _ value: [UInt8]) {
        if self.command != nil {
            do throws(FormatError) { try RowSchema.check(value, at: key, in: family) } catch {
                self.abort(with: .refused(.invalidRow))
            }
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
        self.overlay.append(batch)
        self.meter.remainingRows -= 1
    }

    func invalidate(_ invalidation: Invalidation) {
        self.output.invalidations.append(invalidation)
    }

    // Rows that many commands of an entry read.

    /// A bucket whose objects have keys. Nil for a drive, so that commands for objects can't change
    /// one.
    func bucket(_ name: BucketName) throws(StoreError) -> Bucket? {
        try self.anyBucket(name).flatMap { $0.isDrive ? nil : $0 }
    }

    /// A bucket, or a drive.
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
        let key = CatalogKeys.bucket(name)
        if let bucket {
            self.put(CatalogFamilies.rows, key, bucket.row)
        } else {
            self.delete(CatalogFamilies.rows, key)
        }
    }

    /// Must be called after rows of buckets were changed without `setBucket`.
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
        self.put(CatalogFamilies.rows, CatalogKeys.slot(slot), ownership.row)
    }

    /// The group's ledger, as the commands of this entry have left it so far. It is written once,
    /// at the end.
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
