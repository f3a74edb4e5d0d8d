import Primitives

extension SyncCore {
    /// Records an observation at once, so that the rest of the current effect sees it in the trees.
    public mutating func observe(_ observation: Observation) {
        let trees = self.trees
        switch observation {
        case .opened(let identity, let randomNumber):
            let known = exchange(&trees.position.localIdentity, with: identity)
            self.isCopy = known != identity && known != 0
            if self.isCopy || trees.position.writer == 0 { trees.position.writer = randomNumber() }
            if self.isCopy { trees.position.mayBeIncomplete = true }
        case .cloned(let writer, let tag):
            trees.position.writer = writer
            trees.position.cloneTag = tag
        case .digestMatched(let time): trees.position.digestChecked = time
        case .rulesChanged(let rules, let folder): trees.setIgnoreFile(rules, in: folder)
        case .outerRulesChanged(let layer): trees.setOuterRules(layer)
        case .found(let item, let place, let known):
            if let entry = known ?? trees[trees.create(isFolder: item.content == nil)] {
                self.update(entry, at: place, item)
            }
        case .foundEmpty(let id): trees.didFindEmpty(id)
        case .missing(let id):
            // A scan may still find it elsewhere. Until then, its ID as its name keeps missing
            // entries of the same name from colliding.
            trees.update(id) { $0.local?.place = Place(.detached, "\(id.rawValue)") }
        case .deleted(let id):
            trees.update(id) {
                // If it turns up again, this remembers that it had the synced content.
                $0.hashAgain()
                $0.local = nil
                if $0.synced == nil, $0.sent.isEmpty { $0.localStamp = nil }
            }
            self.changes.append((id, .deleted))
        case .untracked(let id):
            trees.untrack(id)
            trees.reviewExclusion(of: id)
        case .notified(let id, let isWritten):
            // Without change times, a stamp can't prove that a file is unchanged.
            if !self.options.hasChangeTimes { trees.update(id) { $0.hashAgain() } }
            if isWritten, trees[id]?.recheck != nil { trees.update(id) { $0.recheck = nil } }
            if isWritten { self.written.insert(id) }
        case .mayHaveChanged(let id): trees.update(id) { $0.local?.content?.hash = nil }
        case .unreadable(let ids): trees.unreadable = ids
        case .wrote(let id, let node, let stamp): trees.didWriteLocal(id, node, stamp: stamp)
        case .moved(let id, let place, let isAside):
            trees.didMoveLocal(id, to: place, isAside: isAside)
            trees.update(id) { $0.hashAgain() }
        case .failedToMove(let id): trees.separate(id)
        case .keptFolder(let id): trees.didKeepFolder(id)
        case .setAttributes(let id, let new, let modified):
            trees.didSetAttributes(id, new)
            // The file system may have rounded the time, and setting it may have hidden a write.
            trees.update(id) {
                if let modified { $0.localStamp?.modified = modified }
                $0.hashAgain()
            }
        }
    }

    private mutating func update(_ entry: SyncEntry, at place: Place, _ item: LocalItem) {
        var item = item
        if self.written.contains(entry.id) { item.wasWritten = true }
        // The server is too old to store this folder's mode. Hide the mode, or the scan would find
        // it changed, and it would be sent and refused again.
        if self.trees.refusedModes.contains(entry.id), entry.local?.attributes.isOwnerOnly != true {
            item.stamp.isOwnerOnly = false
        }
        var node = TreeNode(
            place, content: item.content, attributes: self.attributes(of: entry, item))
        if let old = entry.local?.content, entry.localStamp == item.stamp,
            old.sizeBytes == item.content?.sizeBytes, entry.local?.place == place
        {
            node.content?.hash = old.hash
        }
        guard node != entry.local || item.stamp != entry.localStamp else { return }
        let isCopied = self.isCopy && entry.synced?.content != nil
        let recheck = isCopied ? .copied : entry.recheck(finding: item)
        self.trees.update(entry.id) {
            ($0.local, $0.localStamp) = (node, item.stamp)
            $0.recheck = node.content?.hash == nil ? recheck : nil
        }
        // Replacing a folder isn't a chmod, and must not expose what other devices have put in it.
        let isReplaced = entry.localStamp?.isSameFile(as: item.stamp) != true
        if entry.isFolder, isReplaced, !node.attributes.isOwnerOnly {
            self.trees.update(entry.id) { $0.synced?.attributes = node.attributes }
        }
        if self.isCopy {
            self.trees.update(entry.id) {
                $0.distrustAttributes()
                // A copy from a disk without permissions makes every file executable.
                $0.synced?.attributes.isExecutable = node.attributes.isExecutable
            }
        }
        guard !entry.isFolder else { return }
        if item.hasHardLinks { self.hasMissedLinks = true }
        let isMoved = entry.synced.map { $0.place != place && entry.local?.place != place } == true
        let isSaved = item.wasWritten && entry.synced != nil
        self.changes.append((entry.id, isMoved ? .moved : isSaved ? .saved : .written))
    }

    /// Returns an item's attributes, with what has changed on disk since its last stamp.
    private func attributes(of entry: SyncEntry, _ item: LocalItem) -> NodeAttributes {
        let known = (entry.local ?? entry.synced)?.attributes
        let stamp = known == nil ? nil : entry.localStamp
        var new = known ?? NodeAttributes()
        if !entry.isFolder, item.stamp.modified != stamp?.modified {
            new.modified = item.stamp.modified
        }
        guard self.options.hasPermissions || item.content?.isLink == true else { return new }
        new.isExecutable = item.isExecutable
        // A download or a copy may be private only because of the umask, which must not be sent.
        var isByUmask = stamp.map { $0.isOwnerOnly || self.isCopy } ?? false
        if entry.isFolder, let stamp, stamp.changed != LocalStamp.folderWithMode {
            isByUmask = isByUmask || self.options.createsPrivateFolders
            // A state that release 0.1.0 has stored lacks the local flag, which must not open the
            // folder.
            if entry.synced?.attributes.isOwnerOnly == true { isByUmask = false }
        }
        new.isOwnerOnly = item.stamp.isOwnerOnly && (new.isOwnerOnly || !isByUmask)
        return new
    }
}
