import OrderedStorage
import Primitives
import Wire

/// The mutable tree of one drive while a log entry is evaluated.
///
/// Each change writes the item, and updates the sums and the change number of all its ancestors. A
/// folder's change number therefore shows whether any descendant has changed.
public final class DriveTree {
    /// An entry that changes more files invalidates all of them, to keep the streams short.
    private static let maxStaleFiles = 1_024

    unowned let entry: OpenEntry
    let name: BucketName
    let owner: OwnerID
    /// The version of the drive's bucket, for which content must be sealed.
    let sealedFor: VersionID
    var drive: Drive { didSet { self.isDriveChanged = true } }
    private var isDriveChanged = false
    /// Whether any item or grant has changed.
    private var isChanged = false
    /// The files whose cached answers are stale, or `nil` for all.
    private var staleFiles: Set<ItemNumber>? = []
    var itemInvalidations = ItemInvalidations()
    /// A change number that this entry has given to an item. See `ChangeRun`.
    private var newChange: VersionID?
    /// The kinds of background work that this entry may have caused.
    var newWork: [WorkKind] = []
    /// The folders in or below which something has changed, if the drive has webhooks.
    var changedFolders: Set<ItemNumber> = []
    /// Whether `EditingRows.quietly` is making a change.
    var isTyping = false
    /// Whether this entry has deleted an item, in whatever way.
    private var hasDeletions = false
    /// The changes that the `SpellingIndex` has yet to follow.
    var spellingChanges: [SpellingIndex.Change] = []
    let folders: ChangedFolders
    private let grants: GrantCache
    let readers: Readers
    /// The entries that are no longer the newest change of some folder. See `Tables.historyIDs`.
    private var superseded: Set<VersionID> = []
    /// The remainder of this entry's row budget for `HistoryAllowance`.
    var evictionRowsLeft = HistoryAllowance.maxRowsPerEntry

    /// Returns `nil` if the drive doesn't exist. Commands use `OpenEntry.tree(of:)` instead.
    init?(_ entry: OpenEntry, _ name: BucketName) throws(StoreError) {
        guard let bucket = try entry.anyBucket(name), bucket.isDrive,
            let drive = try entry.view.drive(name).row()
        else { return nil }
        self.entry = entry
        self.name = name
        self.owner = bucket.owner
        self.sealedFor = bucket.version
        self.drive = drive
        self.folders = ChangedFolders(countingAgainst: entry.meter)
        self.grants = GrantCache(entry)
        self.readers = Readers(in: name, entry)
    }

    var view: DriveView {
        DriveView(self.entry.view, self.name, self.folders, self.grants, ownedBy: self.owner)
    }
    var allowance: HistoryAllowance { HistoryAllowance(tree: self) }
    var quota: ItemQuota { ItemQuota(tree: self) }
    var atomicSave: AtomicSave { AtomicSave(tree: self) }
    var watch: MassChangeWatch { MassChangeWatch(tree: self) }
    var claims: DriveClaims { DriveClaims(tree: self) }
    var editing: EditingRows { EditingRows(tree: self) }
    var spaceCounter: SpaceCounter { SpaceCounter(tree: self) }
    var spellings: SpellingIndex { SpellingIndex(tree: self) }
    var locks: DriveLocks { DriveLocks(tree: self) }
    /// The subject of the running command, if it has one.
    var subject: Subject? { self.entry.commandSubject }

    // MARK: Permissions

    /// Queues a `ShareNotice` for a recipient who gained or lost a role on an item.
    func notify(
        _ recipient: UserName, of role: DriveRole?, on item: Item, by user: UserName
    ) throws(StoreError) {
        try self.queueNotice(to: recipient, of: role, on: item, by: user)
        self.isChanged = true
        self.invalidate()
        self.itemInvalidations.placements.insert(item.number)
        self.grants.forget(item.number)
    }

    /// Returns the item's display name. The root is named after the drive.
    func title(of item: Item) -> String {
        item.number == .root ? self.name.text : item.name.description
    }

    /// Audits a successful command and returns its outcome: the item as the subject may see it.
    ///
    /// - Parameter action: The action to audit, or `nil` for none.
    func report(
        _ item: Item, in folders: [Item], for subject: Subject, as action: AuditAction?,
        _ details: AuditDetails = [:]
    ) throws(StoreError) -> DriveOutcome {
        if let action {
            try self.entry.audit(
                action, by: subject, item: item.number, name: self.title(of: item), in: self.name,
                details: details)
        }
        var access = try self.view.rights(of: subject, to: folders + [item])
        if let rights = access, rights.role < .viewer {
            access = .upload(item.number, ownedBy: self.owner)
        }
        return .itemChanged(
            LocatedItem(
                item, in: folders, for: access ?? .lost(on: item.number, ownedBy: self.owner)))
    }

    /// Like the other `report`, for a command that didn't write the item itself.
    func report(
        _ target: AuthorizedItem, as action: AuditAction?, _ details: AuditDetails = [:]
    ) throws(StoreError) -> DriveOutcome {
        try self.report(
            target.item, in: target.path.folders, for: target.subject, as: action, details)
    }

    // MARK: Rows

    /// Enforces the history allowance and writes the rows that were deferred to the end of the
    /// entry.
    func finish() throws(StoreError) {
        try self.allowance.evict(toFit: 0)
        if self.hasDeletions { try SharedCopySweep.schedule(in: self) }
        try self.spellings.settle()
        self.writeFolders()
        let superseded = exchange(&self.superseded, with: [])
        try ChangeRun.record(self.newChange, superseding: superseded, in: self)
        if let change = self.newChange.take() {
            for kind in exchange(&self.newWork, with: []) {
                try DriveWork(kind, in: self.name).wake(at: change, in: self.entry)
            }
        }
        // All files are stale if a grant has changed, or a folder was moved or deleted.
        if self.staleFiles == nil { try self.wakeAllWebhooks() }
        if !self.changedFolders.isEmpty {
            try self.wakeWebhooks(on: exchange(&self.changedFolders, with: []))
        }
        if self.isChanged { self.entry.invalidate(.drive(self.name)) }
        self.isChanged = false
        exchange(&self.itemInvalidations, with: ItemInvalidations())
            .issue(for: self.name, in: self.entry)
        let stale = exchange(&self.staleFiles, with: [])?.sorted()
        if stale == nil { self.entry.invalidate(.allFiles(self.name)) }
        for file in stale ?? [] { self.entry.invalidate(.file(DriveItem(file, in: self.name))) }
        guard self.isDriveChanged else { return }
        self.isDriveChanged = false
        self.entry.put(Tables.drives[self.name], self.drive)
    }

    /// Drops the cached answers about one file, or by default about all files.
    func invalidate(only file: ItemNumber? = nil) {
        if let file, self.staleFiles?.count != Self.maxStaleFiles {
            if !PlantedBug.keepChangedFile.isPlanted { self.staleFiles?.insert(file) }
        } else {
            self.staleFiles = nil
        }
    }

    func writeFolders() { self.folders.takeChanged { self.writeRows($0, $1) } }

    /// Writes an item's row and its index entries.
    ///
    /// - Throws: `StoreError.aborted`, which rolls the command back, if the write violates
    ///   `WriteRules` or exceeds the `ItemQuota`.
    func write(_ item: Item, from before: Item? = nil) throws(StoreError) {
        if let violation = try WriteRules(tree: self).violation(writing: item, over: before) {
            throw self.abort(violation)
        }
        if let excess = try self.quota.charge(writing: item, over: before) {
            throw self.abort(excess)
        }
        self.newChange = self.entry.version
        let isForeign = item.job != nil && item.job?.id != self.subject?.job
        self.replace(before, with: isForeign ? item.with(\.job, nil) : item)
        if let file = item.file, file.head.manifest != before?.file?.head.manifest {
            try self.scans.admit(file, to: item.number)
        }
        let bringsFiles = item.arrivedChange != before?.arrivedChange && item.sums?.files ?? 0 > 0
        let coverage = self.drive.derived.coverage
        for kind in WorkKind.allCases where item.isPresent && !self.newWork.contains(kind) {
            guard kind != .text || coverage.indexesText else { continue }
            let mayApply =
                try bringsFiles
                ? kind.applies(in: self.view) : kind.applies(to: item, under: coverage)
            if mayApply { self.newWork.append(kind) }
        }
    }

    /// Rolls the current command back, and returns the error to throw.
    func abort(_ reason: DriveRefusal) -> StoreError {
        let outcome = (self.entry.command as? any SubjectCommand)?.outcome(refusedFor: reason)
        return self.entry.abort(with: outcome.map { CommandResult($0) } ?? .refused(.invalidRow))
    }

    /// Writes an item without checks, for what isn't a user's change. Otherwise use `write`.
    func replace(_ before: Item?, with item: Item) {
        // A new item takes a free name, and no cache remembers that a name is free.
        if let before { self.invalidate(only: before.isFolder ? nil : before.number) }
        let written = before.map { self.folders.forget(at: $0.location) ?? $0 }
        self.writeRows(item, written)
        if item.isFolder { self.folders.remember(item, at: item.location) }
    }

    private func writeRows(_ item: Item, _ before: Item?) {
        self.isChanged = true
        self.itemInvalidations.note(item, over: before)
        if before?.isPresent == true, !item.isPresent { self.hasDeletions = true }
        self.spaceCounter.count(item, over: before)
        self.spellings.note(item, over: before)
        let entry = self.entry
        if self.drive.hasWebhooks, item.isFolder { self.changedFolders.insert(item.number) }
        if let before, item.isFolder, before.change.entry != item.change.entry || !item.isPresent {
            self.superseded.insert(before.change.firstOfEntry)
        }
        let location = item.location
        if before?.location != location {
            if let before { entry.delete(Tables.items[self.name, before.location]) }
            entry.put(Tables.itemLocations[self.name, item.number], location)
        }
        entry.put(Tables.items[self.name, location], item)
        entry.replace(before.map { self.indexKeys(of: $0) } ?? [], with: self.indexKeys(of: item))
    }

    private func delete(_ item: Item) {
        let entry = self.entry
        let written = self.folders.forget(at: item.location) ?? item
        entry.delete(Tables.items[self.name, item.location])
        entry.delete(Tables.itemLocations[self.name, item.number])
        for indexKey in self.indexKeys(of: written) { entry.delete(indexKey) }
    }

    private func indexKeys(of item: Item) -> [RowKey<Void>] {
        guard let expires = item.expires else { return item.index(in: self.name) }
        let row = Tables.items[self.name, item.location].name
        return item.index(in: self.name) + expires.indexKeys(of: row)
    }

    // MARK: Changing the tree

    /// Adds a delta to the sums of the ancestors `folders`, from the bottom up, and records the
    /// change on each.
    ///
    /// A folder's entry in its parent's change index is only moved once it is more than
    /// `CatalogLimits.changeDelay` log entries old. Otherwise index updates would account for most
    /// of the rows that a write touches.
    ///
    /// - Returns: The updated folders.
    @discardableResult
    func propagate(_ folders: some BidirectionalCollection<Item>, _ difference: FolderDelta)
        -> [Item]
    {
        var difference = difference
        var marked: [Item] = []
        marked.reserveCapacity(folders.count)
        for before in folders.reversed() {
            guard var sums = before.sums else {
                brokenInvariant("an ancestor must be a folder")
            }
            let height = before.height
            sums.add(difference)
            var folder = before
            folder.content = .folder(sums)
            folder.recordChange(below: self.entry.version)
            if let mark = folder.job, let subject = self.subject, subject.job != mark.id {
                folder.job?.isIntact = false
            }
            self.folders.change(folder, from: before)
            marked.append(folder)
            (difference.heightBefore, difference.height) = (height, folder.height)
        }
        marked.reverse()
        return marked
    }

    /// Changes an item, apart from its location and size, and audits that `aspect` has changed.
    func update(
        _ aspect: String, of target: AuthorizedItem, if precondition: ItemPrecondition,
        _ change: (inout Item) -> Void
    ) throws -> DriveOutcome {
        guard precondition.holds(for: target.item) else { throw DriveRefusal.changed }
        var item = target.item
        change(&item)
        item.markUpdated(by: target.subject.user, self.entry)
        try self.write(item, from: target.item)
        let folders = self.propagate(target.path.folders, FolderDelta(from: target.item, to: item))
        return try self.report(
            item, in: folders, for: target.subject, as: .changed, [.changed: aspect])
    }

    /// Returns a random number. Those of one entry are consecutive, so their rows are adjacent.
    func allocateNumber() -> ItemNumber {
        let number = self.drive.nextItem
        self.drive.nextItem = ItemNumber(rawValue: number.rawValue + 1)
        return ItemNumber(random: self.entry.version.history &+ number.rawValue)
    }

    /// Creates an item in the last of `folders`, and returns it with the updated folders.
    ///
    /// - Parameter number: A previously allocated number, or `nil` to allocate one.
    func create(
        _ name: ItemName, in folders: [Item], by user: UserName, _ content: Item.Content,
        number: ItemNumber? = nil
    ) throws(StoreError) -> (item: Item, folders: [Item]) {
        guard let folder = folders.last else { brokenInvariant("a new item needs a parent folder") }
        var number = number ?? self.allocateNumber()
        while try self.view.location(of: number) != nil {
            number = ItemNumber(random: self.entry.randomNumber())
        }
        var item = Item(
            number, in: folder.number, name, at: self.entry.now, by: user, self.entry.version,
            content)
        item.job = self.subject?.job.map { JobMark(id: $0) }
        try self.write(item)
        return (item, self.propagate(folders, FolderDelta(of: item, isAdded: true)))
    }

    /// Creates a chain of nested folders in the last of `folders`, and returns all folders from the
    /// root down.
    ///
    /// - Parameter isImplicit: See `FolderSums.isImplicit`.
    func createFolders(
        _ names: some Sequence<ItemName>, in folders: [Item], by user: UserName,
        isImplicit: Bool = false
    ) throws(StoreError) -> [Item] {
        var folders = folders
        for name in names {
            let sums = self.spellings.sumsOfNewFolder(isImplicit: isImplicit)
            let made = try self.create(name, in: folders, by: user, .folder(sums))
            folders = made.folders + [made.item]
        }
        return folders
    }

    /// Subtracts an item from its ancestors' sums, or from the size of the trash, before it is
    /// moved or deleted. This leaves a tombstone in its folder.
    ///
    /// - Throws: `StoreError.aborted`, which rolls the command back, if a lock forbids it.
    func detach(_ item: Item, of folders: [Item]) throws(StoreError) {
        try self.locks.itemWillLeave(item, folders)
        let difference = FolderDelta(of: item, isAdded: false)
        if !item.isPresent {
            self.drive.addToTrash(difference)
        } else if let top = folders.lastIndex(where: { !$0.isPresent }) {
            // A deleted folder no longer counts towards its own ancestors.
            self.drive.addToTrash(difference)
            self.propagate(folders[top...], difference)
        } else {
            self.propagate(folders, difference)
        }
        self.newChange = self.entry.version
        let tombstone = ItemTombstone(
            number: item.number, name: item.name, time: self.entry.now, change: self.entry.version,
            placed: item.placedChange, isFromTrash: !item.isPresent)
        let key = Tables.tombstones[self.name, item.folder, (tombstone.change, item.number)]
        try self.entry.add(key, tombstone)
    }

    /// Saves a file's current content as an old version, before it is overwritten.
    func keepVersion(of item: Item, sharedBytes: UInt64) throws(StoreError) {
        guard let file = item.file else { return }
        let sharedBytes = try self.allowance.discount(sharedBytes, for: file.head)
        let version = FileVersion(
            file: file, updatedBy: item.author, replaced: self.entry.now,
            replacedChange: self.entry.version,
            sharedBytes: sharedBytes, retentionDays: self.entry.clock.retentionDays)
        try self.allowance.evict(toFit: version.chargedBytes, items: item.weight)
        try self.allowance.add(version, of: item.number)
    }

    // MARK: Quota and permanent deletion

    /// Checks that a file of `size` bytes fits at `place`.
    ///
    /// - Parameters:
    ///   - reserved: The bytes of quota that are already reserved for this file.
    ///   - sharedBytes: The bytes of the replaced file whose chunks the new one has too.
    func requireSpace(
        for size: UInt64, at place: FoundPath, reserved: UInt64 = 0, sharedBytes: UInt64 = 0
    ) throws {
        guard let quota = self.drive.quotaBytes, let root = place.folders.first else { return }
        let replaced = place.item?.bytes ?? 0
        let sum = root.bytes.adding(Int64(clamping: size)).adding(-Int64(clamping: replaced))
            .adding(Int64(clamping: self.drive.reservedBytes)).adding(-Int64(clamping: reserved))
        if size > replaced, sum > quota { throw DriveRefusal.quotaExceeded }
        // `write` would refuse too, but by rolling back a whole batch, or after an upload.
        if place.missing.count > self.drive.freeItems(beside: root) {
            throw DriveRefusal.tooManyFiles
        }
        // Replaced content becomes an old version, which must fit too.
        let charge = HistoryAllowance.charge(for: replaced, sharedBytes: sharedBytes)
        let fits =
            try place.item == nil
            ? self.allowance.admitsNewItem(of: size - min(size, reserved), beside: root)
            : self.allowance.admits(
                charge, items: place.item?.weight ?? 0,
                growth: size - min(size, replaced.adding(Int64(clamping: reserved))))
        guard fits else { throw DriveRefusal.trashFull }
    }

    /// Permanently deletes an item. What exceeds one command's budget is left to the expiry queue.
    func purge(_ item: Item) throws(StoreError) {
        // The contents are read by range scans, which bypass the folder cache.
        self.writeFolders()
        var left = CatalogLimits.itemsPurgedPerCommand
        let purged = self.markPurged(item)
        if try self.deleteContents(of: purged, &left) { self.delete(purged) }
    }

    /// Marks an item as permanently deleted, and leaves the removal of its rows to the expiry
    /// queue.
    @discardableResult
    func markPurged(_ item: Item) -> Item {
        if case .purged = item.state { return item }
        if !item.isPresent { self.drive.addToTrash(FolderDelta(of: item, isAdded: false)) }
        var purged = item
        purged.state = .purged(at: self.entry.now)
        self.replace(item, with: purged)
        return purged
    }

    /// Deletes the rows that depend on an item. Returns `false` if the budget ran out first.
    private func deleteContents(of item: Item, _ left: inout Int) throws(StoreError) -> Bool {
        let view = self.entry.view
        let versions = view.scan(Tables.fileVersions.prefix(self.name, item.number))
        while let row = try versions.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            try self.allowance.deleteVersion(at: row.key)
        }
        let grants = view.scan(Tables.grants.prefix(self.name, item.number))
        while let row = try grants.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            try self.entry.set(row.key, to: nil)
            try self.entry.quotas.addUsage(0, items: -1, paidBy: row.value().payer, to: self.name)
            let basis = ClaimBasis(principal: try row.fields().2, grantedOn: item.number)
            try self.claims.abortUploads(on: basis)
            try self.notify(basis.principal, of: nil, on: item, by: try row.value().grantedBy)
        }
        for link in try view.links(to: DriveItem(item.number, in: self.name)) {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            try ShareLink.delete([link], in: self.entry)
        }
        guard try self.editing.purge(item, &left) else { return false }
        if let file = item.file {
            try self.entry.manifests.releaseManifest(of: file.head, in: self.name)
            return true
        }
        let items = view.scan(Tables.contents(of: item.number, in: self.name))
        while let row = try items.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            // Each child is purged separately, since a subtree may exceed one command's budget.
            self.markPurged(try row.value())
        }
        let tombstones = view.scan(Tables.tombstones.prefix(self.name, item.number))
        while let row = try tombstones.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            try self.entry.set(row.key, to: nil)
        }
        return true
    }
}
