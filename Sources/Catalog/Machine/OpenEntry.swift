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
    private var ordinal = -1
    /// What is added to log indices in the versions that the current command makes.
    private var versionBase: UInt64 = 0
    private var invalidations: [Invalidation] = []
    private var sessionHits = 0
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
    var rules = EntryRules.current

    init(group: GroupID, position: AppliedPosition, over reader: any OrderedReader) {
        self.group = group
        self.position = position
        self.overlay = OverlayReader(over: reader)
        self.view = CatalogView(self.overlay)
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

    var now: Timestamp { self.position.time }

    func perform(
        _ command: CatalogCommand
    ) throws(StoreFault) -> CommandResult {
        self.takeNextVersion()
        let rules = command.operation.rules
        guard rules.scope.contains(self.group) else { return .refused(.wrongGroup) }
        guard let identity = command.identity else {
            return rules.mayRepeat
                ? try self.carryOut(command.operation.command) : .refused(.malformed)
        }
        // The session is checked before the slot's owner: a repeated command gets the outcome that
        // was decided here, even if the slot has moved away since.
        switch try self.recall(identity) {
        case .answered(let result):
            self.sessionHits += 1
            return result
        case .refused(let refusal): return .refused(refusal)
        case .new: break
        }
        let result = try self.carryOut(command.operation.command)
        self.remember(result, of: identity)
        return result
    }

    private func carryOut(_ command: any Command) throws(StoreFault) -> CommandResult {
        // Other commands read and write the rows of drives without their trees.
        try self.finishTrees(unless: command)
        let result = try self.decide(command)
        try self.finishTrees(unless: command)
        return result
    }

    private func decide(_ command: any Command) throws(StoreFault) -> CommandResult {
        self.versionBase = 0
        if let slot = command.slot {
            switch try self.ownership(of: slot) {
            case .owned(_, let base): self.versionBase = base
            case .released(let epoch, _): return .refused(.slotNotOwned(epoch))
            case nil: return .refused(.slotNotOwned(Epoch(0)))
            }
        }
        return try command.result(in: self)
    }

    private func finishTrees(unless command: any Command) throws(StoreFault) {
        guard !self.trees.isEmpty, !(command is any DriveCommand) else { return }
        try self.finishTrees()
    }

    private func finishTrees() throws(StoreFault) {
        for tree in self.trees { try tree.finish() }
        self.trees = []
    }

    /// The tree of a drive; nil where there is no such drive.
    func tree(of drive: BucketName) throws(StoreFault) -> DriveTree? {
        if let known = self.trees.first(where: { $0.name == drive }) { return known }
        guard let tree = try DriveTree(self, drive) else { return nil }
        self.trees.append(tree)
        return tree
    }

    /// Ends the entry. Writes the trees of drives first, then the sessions in the order of their
    /// names, and the applied position last.
    func finish(results: [CommandResult]) throws(StoreFault) -> Applied {
        try self.finishTrees()
        self.writeSessions()
        if let ledger = self.ledger, self.isLedgerChanged {
            self.put(CatalogFamilies.rows, CatalogKeys.repairLedger, ledger.row)
        }
        let position = self.position.covering(self.overlay.pending)
        self.put(CatalogFamilies.rows, CatalogKeys.applied, position.row)
        return Applied(
            results: results, batch: self.overlay.pending, invalidations: self.invalidations,
            position: position, sessionHits: self.sessionHits)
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
        self.ordinal + count + CatalogLimits.commandsPerEntry <= VersionID.mostPerEntry
    }

    /// The version of an object that the current command makes. It is marked as numbered if the
    /// bucket keeps versions.
    func version(in bucket: Bucket) -> VersionID {
        bucket.versioning == .enabled ? self.version.numbered : self.version
    }

    // How commands write.

    func put(_ family: Family, _ key: [UInt8], _ value: [UInt8]) {
        var batch = WriteBatch()
        batch.put(family, key, value)
        self.overlay.append(batch)
    }

    func delete(_ family: Family, _ key: [UInt8]) {
        var batch = WriteBatch()
        batch.delete(family, key)
        self.overlay.append(batch)
    }

    func delete(_ family: Family, in range: KeyRange) {
        var batch = WriteBatch()
        batch.delete(family, in: range)
        self.overlay.append(batch)
    }

    func invalidate(_ invalidation: Invalidation) { self.invalidations.append(invalidation) }

    // Rows that many commands of an entry read.

    /// A bucket whose objects have keys. Nil for a drive, so that commands for objects can't change
    /// one.
    func bucket(_ name: BucketName) throws(StoreFault) -> Bucket? {
        try self.anyBucket(name).flatMap { $0.isDrive ? nil : $0 }
    }

    /// A bucket, or a drive.
    func anyBucket(_ name: BucketName) throws(StoreFault) -> Bucket? {
        if let known = self.buckets[name] { return known }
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

    func ownership(of slot: Slot) throws(StoreFault) -> SlotOwnership? {
        if let known = self.ownerships[slot] { return known }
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
    func repairLedger() throws(StoreFault) -> RepairLedger {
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
