internal import OrderedStorage
internal import Primitives
internal import Wire

/// The tree of one drive while the commands of an entry change it.
///
/// A change writes the item and every folder above it: their sums, and the number of the change. So a
/// folder's number says whether anything below it changed.
final class DriveTree {
    unowned let entry: OpenEntry
    let name: BucketName
    let owner: OwnerID
    var drive: Drive { didSet { self.isDriveChanged = true } }
    private var isDriveChanged = false
    /// Whether any item, or a right to one, has changed.
    private var isChanged = false
    private let folders: ChangedFolders
    private let grants: GrantCache
    /// What is left of this entry's budget for `HistoryAllowance`.
    var evictionRowsLeft = HistoryAllowance.maxRowsPerEntry

    /// Nil where there is no such drive. Commands get trees from `OpenEntry.tree`.
    init?(_ entry: OpenEntry, _ name: BucketName) throws(StoreError) {
        guard let bucket = try entry.anyBucket(name), bucket.isDrive,
            let drive = try entry.view.drive(name).row()
        else { return nil }
        self.entry = entry
        self.name = name
        self.owner = bucket.owner
        self.drive = drive
        self.folders = ChangedFolders(countingAgainst: entry.meter)
        self.grants = GrantCache(entry)
    }

    /// Makes the bucket of a drive, its row and its root. The name must be free.
    static func create(
        _ name: BucketName, of user: UserName, wrappedKey: [UInt8], quotaBytes: UInt64?,
        in entry: OpenEntry
    ) throws(StoreError) {
        let bucket = Bucket(
            name: name, version: entry.version, owner: user.owner, created: entry.now,
            wrappedKey: wrappedKey, isDrive: true)
        entry.setBucket(name, bucket)
        try entry.secrets.count(wrappedKey, isAdded: true)
        entry.put(CatalogFamilies.rows, CatalogKeys.bucket(name, of: user.owner), [])
        entry.invalidate(.bucket(name))
        entry.put(
            CatalogFamilies.rows, CatalogKeys.drive(name), Drive(quotaBytes: quotaBytes).encoded)
        try entry.tree(of: name)?.write(
            Item(
                .root, in: .none, .root, at: entry.now, by: user, entry.version,
                .folder(FolderSums())))
    }

    var view: DriveView { DriveView(self.entry.view, self.name, self.folders, self.grants) }
    var allowance: HistoryAllowance { HistoryAllowance(tree: self) }
    var atomicSave: AtomicSave { AtomicSave(tree: self) }

    // MARK: Rights

    /// Why somebody may not do this; nil: they may.
    ///
    /// - Parameter items: see `DriveView.access`.
    func refusal(
        of subject: Subject, as role: DriveRole, on items: [Item]
    ) throws(StoreError) -> DriveRefusal? {
        guard let access = try self.access(of: subject, to: items) else { return .noSuchItem }
        return access.role >= role ? nil : .forbidden
    }

    func access(of subject: Subject, to items: [Item]) throws(StoreError) -> ItemAccess? {
        try self.view.access(of: subject, to: items, ownedBy: self.owner)
    }

    /// See `DriveView.rights`.
    func rights(of subject: Subject, to items: [Item]) throws(StoreError) -> ItemAccess? {
        try self.view.rights(of: subject, to: items, ownedBy: self.owner)
    }

    /// Whether one of these folders has been shared, and is none of the others.
    func isShared(_ folders: [Item], beyond others: [Item]) throws(StoreError) -> Bool {
        let known = Set(others.map(\.number))
        for folder in folders where !known.contains(folder.number) {
            let grants = CatalogKeys.grants(on: folder.number, in: self.name)
            let cursor = self.entry.view.scan(CatalogFamilies.rows, KeyRange(prefix: grants))
            if try cursor.next() != nil { return true }
        }
        return false
    }

    /// Leaves a notice for a user who got a role on an item, or lost it.
    func tell(
        _ recipient: UserName, of role: DriveRole?, on item: Item, by user: UserName
    ) {
        let notice = ShareNotice(
            item: DriveItem(item.number, in: self.name), recipient: recipient, role: role,
            name: self.title(of: item),
            isFolder: item.isFolder, sharedBy: user, change: self.entry.version)
        self.isChanged = true
        self.grants.forget(item.number)
        self.entry.put(CatalogFamilies.rows, CatalogKeys.shareNotice(notice), notice.encoded)
    }

    /// What users call an item.
    func title(of item: Item) -> String {
        item.number == .root ? self.name.text : item.name.description
    }

    /// What a command tells of an item that it left in these folders.
    ///
    /// - Parameter action: for the audit log; nil: nothing changed.
    func changed(
        _ item: Item, in folders: [Item], for subject: Subject, as action: AuditAction?
    ) throws(StoreError) -> DriveOutcome {
        if let action {
            try self.entry.audit(
                action, by: subject, item: item.number, name: self.title(of: item), in: self.name)
        }
        var access = try self.rights(of: subject, to: folders + [item])
        if let rights = access, rights.role < .viewer {
            access = .upload(item.number, ownedBy: self.owner)
        }
        return .itemChanged(
            LocatedItem(
                item, in: folders, for: access ?? .lost(on: item.number, ownedBy: self.owner)))
    }

    // MARK: Rows

    /// Writes the rows that were left for the end of the entry.
    func finish() throws(StoreError) {
        try self.allowance.evict(toFit: 0)
        self.writeFolders()
        if self.isChanged { self.entry.invalidate(.drive(self.name)) }
        self.isChanged = false
        guard self.isDriveChanged else { return }
        self.isDriveChanged = false
        self.entry.put(CatalogFamilies.rows, CatalogKeys.drive(self.name), self.drive.encoded)
    }

    func writeFolders() {
        for folder in self.folders.takeChanged() { self.writeRows(folder.now, folder.written) }
    }

    /// Writes an item's row and its index entries.
    ///
    /// - Throws: `StoreError.aborted`, which rolls the command back, if the write breaks `WriteRules`.
    func write(_ item: Item, from before: Item? = nil) throws(StoreError) {
        if let violation = try WriteRules(tree: self).violation(writing: item, over: before) {
            throw self.abort(violation)
        }
        self.replace(before, with: item)
    }

    /// Rolls the current command back, and returns the error to throw.
    func abort(_ reason: DriveRefusal) -> StoreError {
        let outcome = (self.entry.command as? any SubjectCommand)?.outcome(refusedFor: reason)
        return self.entry.abort(with: outcome.map { CommandResult($0) } ?? .refused(.invalidRow))
    }

    private func replace(_ before: Item?, with item: Item) {
        let written = before.map {
            self.folders.forget(at: CatalogKeys.item($0.place, in: self.name)) ?? $0
        }
        self.writeRows(item, written)
        if item.isFolder {
            self.folders.remember(item, at: CatalogKeys.item(item.place, in: self.name))
        }
    }

    private func writeRows(_ item: Item, _ before: Item?) {
        self.isChanged = true
        let (entry, rows) = (self.entry, CatalogFamilies.rows)
        let place = item.place
        if before?.place != place {
            if let before { entry.delete(rows, CatalogKeys.item(before.place, in: self.name)) }
            entry.put(rows, CatalogKeys.itemPlace(item.number, in: self.name), place.encoded)
        }
        entry.put(rows, CatalogKeys.item(place, in: self.name), item.encoded)
        let (old, new) = (before.map { self.traces(of: $0) } ?? [], self.traces(of: item))
        for trace in old where !new.contains(trace) { entry.delete(rows, trace) }
        for trace in new where !old.contains(trace) { entry.put(rows, trace, []) }
    }

    private func delete(_ item: Item) {
        let (entry, rows) = (self.entry, CatalogFamilies.rows)
        let key = CatalogKeys.item(item.place, in: self.name)
        let written = self.folders.forget(at: key) ?? item
        entry.delete(rows, key)
        entry.delete(rows, CatalogKeys.itemPlace(item.number, in: self.name))
        for trace in self.traces(of: written) { entry.delete(rows, trace) }
    }

    private func traces(of item: Item) -> [[UInt8]] {
        guard let end = item.end else { return item.index(in: self.name) }
        let row = SlotRowName(
            section: SlotSection(of: ItemRows.self),
            key: CatalogKeys.item(item.place, in: self.name))
        return item.index(in: self.name) + [CatalogKeys.ending(row, at: end)]
    }

    // MARK: Changing the tree

    /// Adds a difference to the sums of folders, from the last up to the first, and marks the change on each.
    /// Returns the folders as they are now.
    ///
    /// A folder moves in the order of changes only if it has its place there for more than `CatalogLimits.changeDelay`
    /// entries. Otherwise most rows that a write changes would be those of the order.
    @discardableResult
    func mark(_ folders: some BidirectionalCollection<Item>, _ difference: FolderDifference)
        -> [Item]
    {
        var difference = difference
        var marked: [Item] = []
        for before in folders.reversed() {
            guard var sums = before.sums else {
                brokenInvariant("only folders are above other items")
            }
            let height = before.height
            sums.add(difference)
            var folder = before
            folder.content = .folder(sums)
            folder.note(below: self.entry.version)
            let key = CatalogKeys.item(folder.place, in: self.name)
            self.folders.change(folder, from: before, at: key)
            marked.append(folder)
            (difference.heightBefore, difference.height) = (height, folder.height)
        }
        return marked.reversed()
    }

    func takeNumber() -> ItemNumber {
        let number = self.drive.nextItem
        self.drive.nextItem = ItemNumber(rawValue: number.rawValue + 1)
        return number
    }

    /// Makes an item in the last of `folders`. Returns it, and the folders as they are now.
    ///
    /// - Parameter number: one that was taken for it before; nil: the next one.
    func create(
        _ name: ItemName, in folders: [Item], by user: UserName, _ content: Item.Content,
        number: ItemNumber? = nil
    ) throws(StoreError) -> (item: Item, folders: [Item]) {
        guard let folder = folders.last else { brokenInvariant("every new item has a folder") }
        let number = number ?? self.takeNumber()
        let item = Item(
            number, in: folder.number, name, at: self.entry.now, by: user, self.entry.version,
            content)
        try self.write(item)
        return (item, self.mark(folders, FolderDifference(of: item, isAdded: true)))
    }

    /// Makes folders with these names, each in the one before. Returns all folders from the root down.
    ///
    /// - Parameter isForPath: see `FolderSums.isForPath`.
    func createFolders(
        _ names: some Sequence<ItemName>, in folders: [Item], by user: UserName,
        isForPath: Bool = false
    ) throws(StoreError) -> [Item] {
        var folders = folders
        for name in names {
            let made = try self.create(
                name, in: folders, by: user, .folder(FolderSums(isForPath: isForPath)))
            folders = made.folders + [made.item]
        }
        return folders
    }

    /// Takes an item out of the sums above it, before it gets another place. The folder remembers that it
    /// left.
    func takeOut(_ item: Item, of folders: [Item]) {
        if !item.isPresent {
            self.drive.trashBytes = self.drive.trashBytes.adding(-Int64(clamping: item.bytes))
            return
        }
        let difference = FolderDifference(of: item, isAdded: false)
        // What was deleted is no part of the folders above it.
        if let top = folders.lastIndex(where: { !$0.isPresent }) {
            self.drive.trashBytes = self.drive.trashBytes.adding(-Int64(clamping: item.bytes))
            self.mark(folders[top...], difference)
        } else {
            self.mark(folders, difference)
        }
        let tombstone = Tombstone(
            number: item.number, name: item.name, time: self.entry.now, change: self.entry.version)
        let key = CatalogKeys.tombstone(
            tombstone.change, item.number, from: item.folder, self.name)
        let row = SlotRowName(section: SlotSection(of: TombstoneRows.self), key: key)
        let end = tombstone.time + CatalogLimits.itemTombstoneLifetime
        self.entry.put(CatalogFamilies.rows, key, tombstone.encoded)
        self.entry.put(CatalogFamilies.rows, CatalogKeys.ending(row, at: end), [])
    }

    /// Keeps the bytes of a file that gets others, until their time is over.
    func keepVersion(of item: Item) throws(StoreError) {
        guard let file = item.file else { return }
        let version = FileVersion(
            file: file, updatedBy: item.updatedBy, replaced: self.entry.now)
        try self.allowance.evict(toFit: file.head.size)
        try self.allowance.add(version, of: item.number)
    }

    // MARK: Deleting for good

    /// Why the quota forbids a file of this size at a path; nil: it doesn't.
    ///
    /// - Parameter reserved: what was kept free for this file before.
    func refusal(
        ofSize size: UInt64, at place: FoundPath, reserved: UInt64 = 0
    ) throws(StoreError) -> DriveRefusal? {
        guard let quota = self.drive.quotaBytes, let root = place.folders.first else { return nil }
        let replaced = place.item?.bytes ?? 0
        let sum = root.bytes.adding(Int64(clamping: size)).adding(-Int64(clamping: replaced))
            .adding(Int64(clamping: self.drive.reservedBytes)).adding(-Int64(clamping: reserved))
        if size > replaced, sum > quota { return .quotaExceeded }
        // What is replaced is kept, too.
        return try self.allowance.admits(replaced) ? nil : .trashFull
    }

    func delete(_ version: FileVersion, _ key: [UInt8]) throws(StoreError) {
        let size = version.file.head.size
        self.drive.versionBytes = self.drive.versionBytes.adding(-Int64(clamping: size))
        try self.entry.manifests.releaseManifest(of: version.file.head, in: self.name)
        try self.entry.slotRows.set(FileVersionRows.self, key, to: nil)
    }

    /// Deletes an item for good that was deleted before. What one command can't do stays in the queue of
    /// endings.
    func purge(_ item: Item) throws(StoreError) {
        // Contents are read as ranges of rows.
        self.writeFolders()
        var left = CatalogLimits.itemsPurgedPerCommand
        let purged = self.markPurged(item)
        if try self.deleteContents(of: purged, &left) { self.delete(purged) }
    }

    /// Leaves the rest to the queue of endings.
    @discardableResult
    func markPurged(_ item: Item) -> Item {
        if case .purged = item.state { return item }
        if !item.isPresent {
            self.drive.trashBytes = self.drive.trashBytes.adding(-Int64(clamping: item.bytes))
        }
        var purged = item
        purged.state = .purged(at: self.entry.now)
        self.replace(item, with: purged)
        return purged
    }

    /// False where something is left.
    private func deleteContents(of item: Item, _ left: inout Int) throws(StoreError) -> Bool {
        let (view, rows) = (self.entry.view, CatalogFamilies.rows)
        let versions = self.view.versions(of: item.number)
        while let row = try versions.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            try self.delete(CatalogView.decode(row.value, of: rows, row.key), row.key)
        }
        let grants = view.scan(
            rows, KeyRange(prefix: CatalogKeys.grants(on: item.number, in: self.name)))
        while let row = try grants.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            self.entry.delete(rows, row.key)
            let grant: Grant = try CatalogView.decode(row.value, of: rows, row.key)
            let recipient: UserName
            do throws(FormatError) { recipient = try CatalogKeys.grant(ofKey: row.key).1 } catch {
                throw .corrupt("\(Hex.encode(row.key)) names no grant: \(error)")
            }
            self.tell(recipient, of: nil, on: item, by: grant.grantedBy)
        }
        for link in try view.links(to: DriveItem(item.number, in: self.name)) {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            try self.entry.slotRows.set(
                DriveLinkRows.self, CatalogKeys.driveLink(link.token, in: self.name.slot), to: nil)
        }
        if let file = item.file {
            try self.entry.manifests.releaseManifest(of: file.head, in: self.name)
            return true
        }
        let items = view.scan(
            rows, KeyRange(prefix: CatalogKeys.items(of: item.number, in: self.name)))
        while let row = try items.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            // It goes by itself: a folder may have more below it than one command can delete.
            self.markPurged(try CatalogView.decode(row.value, of: rows, row.key))
        }
        let tombstones = view.scan(
            rows, KeyRange(prefix: CatalogKeys.tombstones(from: item.number, self.name)))
        while let row = try tombstones.next() {
            guard left > 0, self.entry.hasSpareRows else { return false }
            left -= 1
            try self.entry.slotRows.set(TombstoneRows.self, row.key, to: nil)
        }
        return true
    }
}
