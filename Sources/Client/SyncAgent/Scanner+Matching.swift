import IORuntime
import Primitives
import SyncPlan

// Compares a folder's listing with the local tree, and sorts out what can't be synced. Entries that
// are missing wait below `EntryID.detached` until the scan ends.
extension Scanner {
    func compare(_ listing: Listing, of folder: EntryID, at path: String, _ scope: Scope) {
        let names = listing.known.map { Array($0.local?.place.name.utf8 ?? "".utf8) }
        var missing = Dictionary(zip(names, listing.known)) { first, _ in first }
        var arrivals: [(place: Place, status: EntryStatus)] = []
        let isDeepest = path.utf8.count { $0 == UInt8(ascii: "/") } >= Self.maxDepth
        let rules = self.trees.folderRules(of: folder, on: .local)
        let unread = self.unreadRules(above: folder)
        for item in listing.found {
            let place = Place(folder, String(repairing: item.name))
            let itemPath = path.isEmpty ? place.name : "\(path)/\(place.name)"
            guard item.status.errno == 0 else {
                // Its entry stays as it is, since nothing shows that the item is gone.
                missing[item.name] = nil
                if rules.ignores(item.name, isFolder: true) { continue }
                self.skipFailed(item, in: folder, at: itemPath)
                continue
            }
            self.failed[folder]?.remove(item.name)
            let entry = missing[item.name].flatMap { self.keepsName($0, item.status) ? $0 : nil }
            if entry != nil { missing[item.name] = nil }
            let isFolder = item.status.kind == .directory
            var budget = IgnoreRules.maxSteps
            if rules.ignores(item.name, isFolder: isFolder, budget: &budget) {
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
            } else if let unread, self.isNew(item, at: place) {
                self.skip(item.name, in: folder, item.status, unread)
            } else {
                arrivals.append((place, item.status))
            }
        }
        for (name, entry) in zip(names, listing.known) where missing[name] != nil {
            self.detach(entry)
        }
        for (place, status) in arrivals { self.identify(place, status, scope) }
    }

    private func detach(_ entry: SyncEntry) {
        if entry.isFolder, let place = entry.local?.place {
            self.missingFolders[place.parent, default: [:]][place.name] = entry.id
            self.rules.lastPlaces[entry.id] = place
        }
        self.folder.report(.missing(entry.id))
    }

    /// Returns whether an item is neither an ignore file, nor a synced one that was saved or moved.
    private func isNew(_ item: FolderEntry, at place: Place) -> Bool {
        let (twin, stamp) = (self.trees.entry(at: place, on: .remote), LocalStamp(item.status))
        return place.name != SyncRules.ignoreFile && twin?.localStamp == nil
            && twin?.incoming == nil
            && (!self.folder.features.trustsInodes
                || self.trees.entry(withInode: stamp.inode)?.synced == nil)
    }

    /// Counts an ignored item, and reports it if another user's change may be hiding an edit.
    private func ignore(_ item: FolderEntry, at place: Place, _ path: String) {
        guard !SyncRules.ownNames.contains(path) else { return }
        self.ignored[place.parent, default: []].insert(item.name)
        let (status, accepted) = (item.status, self.trees.position.acceptedRules)
        let isFolder = status.kind == .directory
        guard
            accepted?.ignores(path, isFolder: isFolder) == false
                || self.folder.former.rules.hides(path, isFolder: isFolder)
        else { return }
        let twin = self.trees.entry(at: place, on: .remote)
        if twin?.remote?.content?.sizeBytes != status.sizeBytes
            || twin?.remoteStamp?.modified != status.modifiedNanoseconds
        {
            self.skip(item.name, in: place.parent, status, .newlyIgnored)
        }
    }

    func skip(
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
        let error = FileError.system(call: "statx", path: path, errno: item.status.errno)
        self.skipped[folder, default: [:]][item.name] = SkippedItem(ItemError(error))
        self.failed[folder, default: []].insert(item.name)
    }
}
