import IORuntime
import Primitives
import SyncPlan

// Decides which entry each name on disk is. A file is identified by its name first, because editors
// save by replacing the file. A folder is identified by its inode first, because its shares must
// follow it. Entries that are missing wait below `EntryID.detached` until the scan ends.
extension Scanner {
    func compare(_ listing: Listing, of folder: EntryID, at path: String, _ scope: Scope) {
        let names = listing.known.map { Array($0.local?.place.name.utf8 ?? "".utf8) }
        var missing = Dictionary(zip(names, listing.known)) { first, _ in first }
        var arrivals: [(place: Place, status: EntryStatus)] = []
        let isDeepest = path.utf8.count { $0 == UInt8(ascii: "/") } >= Self.maxDepth
        let rules = self.trees.rules
        for item in listing.found {
            let place = Place(folder, String(repairing: item.name))
            let itemPath = path.isEmpty ? place.name : "\(path)/\(place.name)"
            guard item.status.errno == 0 else {
                // Its entry stays as it is, since nothing shows that the item is gone.
                missing[item.name] = nil
                self.skipFailed(item, in: folder, at: itemPath)
                continue
            }
            self.failed[folder]?.remove(item.name)
            let entry = missing[item.name].flatMap { $0.isSame(as: item.status) ? $0 : nil }
            if entry != nil { missing[item.name] = nil }
            let isFolder = item.status.kind == .directory
            var budget = IgnoreRules.maxSteps
            if rules.ignores(itemPath, isFolder: isFolder, budget: &budget) {
                if let entry { self.folder.report(.untracked(entry.id)) }
                self.ignore(item, at: place, itemPath)
                if budget < 0 { self.skip(item.name, in: folder, item.status, .complexPatterns) }
            } else if item.status.isMountPoint {
                // Its files would look deleted once it is unmounted, and those below it do now.
                if let covered = entry ?? missing.removeValue(forKey: item.name) {
                    self.folder.report(.untracked(covered.id))
                }
                self.skip(item.name, in: folder, item.status, .mountPoint)
            } else if let entry {
                self.report(entry, at: place, item.status)
                if entry.isFolder, self.mustDescend(into: entry.id, at: itemPath, scope) {
                    self.work.append((entry.id, .subtree))
                }
            } else if isFolder, self.skipsShare(item, in: folder, at: itemPath) {
                continue
            } else if self.folder.former.rules.ignores(itemPath, isFolder: isFolder) {
                self.skip(item.name, in: folder, item.status, .noLongerIgnored)
            } else if !SyncRules.isValid(name: place.name) || Array(place.name.utf8) != item.name {
                self.skip(item.name, in: folder, item.status, .invalidName)
            } else if item.status.kind == .special {
                self.skip(item.name, in: folder, item.status, .unsupportedType)
            } else if isDeepest || self.trees.deselects(place) {
                self.skip(item.name, in: folder, item.status, isDeepest ? .tooDeep : .excluded)
            } else if itemPath == SyncCore.unsynced, self.trees.position.wasRevoked {
                self.skip(item.name, in: folder, item.status, .setAside)
            } else {
                arrivals.append((place, item.status))
            }
        }
        for (name, entry) in zip(names, listing.known) where missing[name] != nil {
            if entry.isFolder, let name = entry.local?.place.name {
                self.missingFolders[folder, default: [:]][name] = entry.id
            }
            self.folder.report(.missing(entry.id))
        }
        for (place, status) in arrivals { self.identify(place, status, scope) }
    }

    /// Counts an ignored item, and reports it if another user's change may be hiding an edit.
    private func ignore(_ item: FolderEntry, at place: Place, _ path: String) {
        guard !SyncRules.ownNames.contains(path) else { return }
        self.ignored[place.parent, default: []].insert(item.name)
        let (status, accepted) = (item.status, self.trees.position.acceptedRules)
        let isFolder = status.kind == .directory
        let isNew = accepted?.ignores(path, isFolder: isFolder) == false
        guard
            isNew
                || self.folder.former.rules.hides(path, isFolder: isFolder, under: self.trees.rules)
        else { return }
        let twin = self.trees.entry(at: place, on: .remote)
        if twin?.remote?.content?.sizeBytes != status.sizeBytes
            || twin?.remoteStamp?.modified != status.modifiedNanoseconds
        {
            self.skip(item.name, in: place.parent, status, isNew ? .newlyIgnored : .hiddenByMove)
        }
    }

    /// Stops listing the names that have `error`.
    func dismiss(_ error: ItemError) {
        let listed = self.skipped.filter { $0.value.values.contains { $0.error == error } }
        for (folder, names) in listed {
            self.skipped[folder] = names.filter { $0.value.error != error }
        }
    }

    private func skip(
        _ name: [UInt8], in folder: EntryID, _ status: EntryStatus, _ error: ItemError
    ) {
        // An entry that was renamed to this name must not be deleted on the server.
        let stamp = LocalStamp(status)
        let isRenamed = self.trees.entry(withInode: stamp.inode)?.localStamp?.isSameFile(as: stamp)
        self.skipped[folder, default: [:]][name] = SkippedItem(
            error, inodes: isRenamed == true ? [stamp.inode] : [])
        if status.kind == .directory { self.mayHaveMisplaced = true }
    }

    /// Lists a name that can't be examined, such as a mount whose server is gone.
    private func skipFailed(_ item: FolderEntry, in folder: EntryID, at path: String) {
        guard !self.trees.rules.ignores(path, isFolder: true) else { return }
        let error = FileError.system(call: "statx", path: path, errno: item.status.errno)
        self.skipped[folder, default: [:]][item.name] = SkippedItem(ItemError(error))
        self.failed[folder, default: []].insert(item.name)
    }

    /// Finds the entry, if any, for a name that the local tree doesn't have.
    private func identify(_ place: Place, _ status: EntryStatus, _ scope: Scope) {
        let name = Array(place.name.utf8)
        guard self.trees.entry(at: place, on: .local) == nil else {
            return self.skip(name, in: place.parent, status, .nameCollision)
        }
        let isFolder = status.kind == .directory
        let owner = self.owner(of: place, isFolder: isFolder)
        var entry = isFolder || owner == nil ? self.movedEntry(status) : nil
        if entry == nil, owner == nil, isFolder { entry = self.folderMovedAside(to: place) }
        if entry == nil, owner == nil, let due = self.entryDue(at: place, status) {
            // Whether it has left its old place is known only at the end of the scan.
            if self.postpone(name, in: place.parent) { return }
            if self.contains(.detached, due.id) { entry = due }
        }
        if let moved = entry, let old = moved.local?.place, self.contains(moved.id, place.parent) {
            // The tree is outdated, since a folder can't be inside itself.
            self.stall(place.parent, .names([name]))
            return self.visitLater(old)
        }
        if entry == nil, let owner {
            if isFolder, self.postpone(name, in: place.parent) { return }
            // If the owner's old file was moved aside, that is now a new one.
            if let old = owner.local?.place { self.visitLater(old) }
            entry = owner
        }
        self.report(entry, at: place, status)
        guard isFolder, let id = (entry ?? self.trees.entry(at: place, on: .local))?.id else {
            return
        }
        if !self.folder.former.rules.records.isEmpty,
            let from = self.trees.path(of: id, on: .remote),
            let to = self.trees.path(to: place, on: .local)
        {
            self.folder.former.rules.move(from, to: to, under: nil)
        }
        // The watches below a renamed folder stay valid, so its contents needn't be scanned. But a
        // move to another folder may share them, and the event of a deletion may be late or lost.
        var isOnlyRenamed =
            entry?.local != nil && entry?.isSame(as: status) == true
            && entry?.remote?.place.parent == place.parent && entry?.sent.isEmpty == true
        if case .subtree = scope { isOnlyRenamed = false }
        self.work.append(
            (id, isOnlyRenamed && !self.trees.rules.dependOnFolders ? .listing : .subtree))
        self.hasMovedFolder = self.hasMovedFolder || entry?.local != nil
    }

    /// Leaves a name for the end of the scan. Returns `false` if that has come.
    private func postpone(_ name: [UInt8], in folder: EntryID) -> Bool {
        self.undecided?.append((folder, .names([name]))) != nil
    }

    /// Returns the folder that was at `place` with another inode, as in a copy or before a remount,
    /// or else the entry that was synced there, if its deletion or move has not been sent.
    private func owner(of place: Place, isFolder: Bool) -> SyncEntry? {
        if isFolder, let id = self.missingFolders[place.parent]?[place.name],
            self.trees[id]?.local?.place.parent == .detached
        {
            return self.trees[id]
        }
        guard let entry = self.trees.entry(at: place, on: .remote), entry.isFolder == isFolder,
            entry.localStamp != nil, entry.synced?.place == entry.remote?.place,
            !entry.sent.contains(where: { $0.place != nil })
        else { return nil }
        return !isFolder || (entry.local?.place.parent ?? .detached) == .detached ? entry : nil
    }

    /// Returns the entry that has this inode, if that is no longer where the tree has it.
    private func movedEntry(_ status: EntryStatus) -> SyncEntry? {
        let stamp = LocalStamp(status)
        guard let entry = self.trees.entry(withInode: stamp.inode),
            entry.isFolder == (status.kind == .directory),
            entry.localStamp?.isSameFile(as: stamp) == true
        else { return nil }
        let content = (entry.local ?? entry.synced)?.content
        if !self.trustsInode(of: status),
            content?.sizeBytes != status.sizeBytes
                || content?.isLink != (status.kind == .symbolicLink)
        {
            return nil
        }
        guard let path = self.trees.path(of: entry.id, on: .local), let place = entry.local?.place
        else { return entry }
        do {
            // The old name may be a hard link, or an editor's new file.
            guard let old = try self.folder.tree.status(Array(path.utf8)), entry.isSame(as: old)
            else { return entry }
            if old.identity != status.identity { self.visitLater(place) }
            return nil
        } catch { return nil }
    }

    /// Without a birth time, an inode may have been reused. File systems without permissions make
    /// up inode numbers, and reuse them after a remount.
    private func trustsInode(of status: EntryStatus) -> Bool {
        status.identity.createdNanoseconds != 0 && self.folder.features.hasPermissions
    }

    /// Returns the item that the agent may have moved to `place` just before a crash, if no inode
    /// can tell.
    ///
    /// Taken for a new one, a folder would bring back what others have deleted in it. A file that
    /// an editor replaced just before the move would lose its origin, and be uploaded to a share
    /// that the user had taken it out of.
    private func entryDue(at place: Place, _ status: EntryStatus) -> SyncEntry? {
        guard let entry = self.trees.entry(at: place, on: .remote),
            entry.isFolder == (status.kind == .directory), entry.local != nil,
            entry.isMoved(on: .remote),
            entry.isFolder ? !self.trustsInode(of: status) : self.trees.hasOrigin(entry.id)
        else { return nil }
        return entry
    }

    /// Returns the missing folder that the agent gave this temporary name just before a crash.
    private func folderMovedAside(to place: Place) -> SyncEntry? {
        guard let entry = Planner.entry(movedAsideAs: place.name).flatMap({ self.trees[$0] }),
            entry.isFolder, entry.local?.place.parent == .detached,
            entry.synced?.place.parent == place.parent, entry.remote?.place != entry.synced?.place,
            self.trees.entry(at: place, on: .remote) == nil
        else { return nil }
        return entry
    }

    /// Returns whether `id` is `folder` or below it in the local tree.
    private func contains(_ folder: EntryID, _ id: EntryID) -> Bool {
        sequence(first: id) { self.trees[$0]?.local?.place.parent }.prefix(SyncTrees.maxDepth)
            .contains(folder)
    }

    private func report(_ entry: SyncEntry?, at place: Place, _ status: EntryStatus) {
        let (stamp, isFolder) = (LocalStamp(status), status.kind == .directory)
        // If this file came from another name, the planner must see both halves of the move.
        if let old = entry?.localStamp, old.inode != stamp.inode, !isFolder,
            let source = self.trees.entry(withInode: stamp.inode)?.local?.place
        {
            self.visitLater(source)
        }
        let content = Content(
            hash: nil, sizeBytes: status.sizeBytes, isLink: status.kind == .symbolicLink)
        let item = LocalItem(
            stamp: stamp, content: isFolder ? nil : content, isExecutable: status.isExecutable,
            hasHardLinks: status.hasHardLinks,
            wasWritten: self.written[place.parent]?.contains(Array(place.name.utf8)) == true)
        self.folder.report(.found(item, at: place, as: entry))
    }
}

extension SyncEntry {
    /// Returns whether what is now at this entry's path still is this entry.
    func isSame(as status: EntryStatus) -> Bool {
        self.isFolder
            ? status.kind == .directory && self.localStamp?.isSameFile(as: .init(status)) == true
            : status.kind == .file || status.kind == .symbolicLink
    }

    /// Returns whether this is the folder, or exactly the file, that was scanned.
    func isUnchanged(_ status: EntryStatus?) -> Bool {
        guard let status, self.isSame(as: status) else { return false }
        if self.isFolder { return true }
        return self.localStamp == LocalStamp(status)
            && (self.local?.content?.sizeBytes ?? status.sizeBytes) == status.sizeBytes
    }
}

extension LocalStamp {
    /// A folder's stamp omits the times, which change with its contents.
    ///
    /// The birth time is added to the inode number, so that a new file that reuses a deleted file's
    /// inode isn't found under the old entry.
    init(_ status: EntryStatus) {
        let isFolder = status.kind == .directory
        let created = status.identity.createdNanoseconds
        self.init(
            inode: status.identity.inode &+ UInt64(bitPattern: created), created: created,
            modified: isFolder ? 0 : status.modifiedNanoseconds,
            changed: isFolder ? Self.folderWithMode : status.changedNanoseconds,
            isOwnerOnly: status.isOwnerOnly)
    }
}
