import IORuntime
import Primitives
import SyncPlan
import Synchronization

extension Engine {
    /// Looks into the ignored and skipped items, and the local trash.
    func probeUnscanned() -> FolderProbe {
        let skipped = self.scanner.skipped.mapValues { names in
            Set(names.filter { !$0.key.isEmpty && $0.value.error != .mountPoint }.keys)
        }
        var roots = [Array(StatePath.trash.utf8)]
        for (folder, names) in self.scanner.ignored.merging(
            skipped, uniquingKeysWith: { $0.union($1) })
        {
            guard let path = self.trees.path(of: folder, on: .local) else { continue }
            let prefix = path.isEmpty ? [] : Array("\(path)/".utf8)
            roots += names.map { prefix + $0 }
        }
        roots.sort { $0.lexicographicallyPrecedes($1) }
        return FolderProbe(roots, in: self.folder.tree)
    }

    /// Looks into a folder, provided that it has only names that some share has.
    func probeNewFolder(_ path: [UInt8]) throws(FileError) -> FolderProbe? {
        let tree = self.folder.tree
        let shares = self.scanner.shares?.records.withLock { $0.filter { !$0.isRemoved } } ?? []
        guard !shares.isEmpty else { return nil }
        let items = try tree.list(path)
        func has(_ share: ShareRecord, _ item: FolderEntry) -> Bool {
            do { return try tree.status(Array("\(share.name)/".utf8) + item.name) != nil } catch {
                return false
            }
        }
        let isAlike = shares.contains { share in items.allSatisfy { has(share, $0) } }
        return isAlike ? FolderProbe([path], in: tree) : nil
    }

    /// Wakes the supervisor if an event names the folder of a share.
    func forwardToGroup(_ events: [FolderEvent]) {
        guard let group = self.setup.group else { return }
        let names = Set(group.records.withLock { $0.map { Array($0.name.utf8) } })
        for case .changed(_, let name) in events where names.contains(name) {
            group.wakeSupervisor()
        }
    }
}

extension Scanner {
    /// Leaves a share's folder alone, wherever it is. Returns whether `item` is one.
    func skipsShare(_ item: FolderEntry, in folder: EntryID, at path: String) -> Bool {
        let (isAtTop, identity) = (folder == .root, item.lastingIdentity)
        let isRecorded = self.shares?.records.withLock {
            $0.contains { $0.claims(item, isAtTop: isAtTop) }
        }
        let isKnown = isRecorded == true || self.folder.tree.shareID(of: Array(path.utf8)) != nil
        guard isKnown || identity.map(self.markedFolders.contains) == true else { return false }
        if let identity { self.markedFolders.insert(identity) }
        if isKnown, isAtTop, let shares {
            shares.wakeSupervisor()
        } else {
            self.skipped[folder, default: [:]][item.name] = SkippedItem(
                isKnown ? .movedShare : .strayShare)
        }
        return true
    }

    /// Forgets a folder in which a marker has appeared, and returns whether it is one.
    func untracksShare(_ folder: EntryID, _ listing: Listing) -> Bool {
        let marker = Array(SyncRules.shareMarker.utf8)
        guard listing.found.contains(where: { $0.name == marker }),
            let place = self.trees[folder]?.local?.place
        else { return false }
        self.folder.report(.untracked(folder))
        self.mark(place)
        return true
    }
}
