// How operations and the planner's records change the trees. Operations on the server don't change
// the remote tree, which follows only the change feed. So after recording one, the caller must
// read the feed before it plans again.
extension SyncTrees {
    // MARK: Operations on the server

    /// Notes what an operation on the server is about to change. Commit before sending it.
    @_spi(Testing) public func willSend(_ step: Step) -> SentChange? {
        guard let entry = self[step.id] else { return nil }
        if let old = entry.synced?.content, old != entry.local?.content,
            let hash = old.hash,
            step.operation == .upload || step.operation == .delete(.remote)
        {
            self.willDisplace(hash, from: step.id)
        }
        if step.operation == .upload, !step.conditions.isEmpty, let content = entry.local?.content {
            self.readers.uploads[step.id] = (content, self.intendedAncestry(of: step.id))
        }
        var change = SentChange()
        switch step.operation {
        case .createFolder, .upload:
            change.place = entry.remote == nil ? entry.local?.place : nil
            change.content = entry.local?.content
            change.attributes = entry.isFolder ? nil : entry.local?.attributes
            // An upload doesn't clear the flag. That follows once the contents are equal.
            if entry.remote?.attributes.isOwnerOnly == true {
                change.attributes?.isOwnerOnly = true
            }
            change.baseVersion = entry.remoteStamp?.version
        case .move(_, let place): change.place = place
        case .setAttributes(_, let attributes): change.attributes = attributes
        case .delete where entry.local != nil: break
        case .delete, .copyRemote, .renameAside, .download, .hash, .checkHistory: return nil
        }
        self.update(step.id) {
            $0.sent = ($0.sent.filter { $0 != change } + [change]).suffix(Self.maxSentChanges)
        }
        return change
    }

    /// Records that the server has applied `change` to the item with `stamp`.
    @_spi(Testing) public func didSend(_ id: EntryID, _ change: SentChange, stamp: RemoteStamp) {
        let owner = self.entry(withNumber: stamp.number)
        self.update(id) { entry in
            guard entry.sent.contains(change) else { return }
            // The feed may have given the item to another entry that sent the same creation. If
            // this one counted as synced too, it would look deleted on the server.
            if let owner, owner.id != id, owner.synced != nil {
                return entry.sent.removeAll { $0 == change }
            }
            if owner == nil, entry.remoteStamp == nil { entry.remoteStamp = stamp }
            entry.confirm(change)
        }
    }

    /// Records that the server is too old to store a folder's mode, which then stays local.
    func didRefuseFolderMode(_ id: EntryID) {
        self.refusedModes.insert(id)
        self.update(id) { entry in
            entry.local?.attributes.isOwnerOnly = false
            entry.localStamp?.isOwnerOnly = false
        }
    }

    /// Records a deletion on the server, so that an item restored from the trash counts as new.
    @_spi(Testing) public func didDeleteRemote(_ id: EntryID) {
        self.unsync(id, isRecursive: true)
    }

    /// Records the hash of a version, if that is still the current one.
    @_spi(Testing) public func didHashRemote(_ id: EntryID, version: String, hash: [UInt8]?) {
        guard self[id]?.remoteStamp?.version == version else { return }
        self.update(id) { entry in
            if entry.incoming == entry.remote { entry.incoming?.content?.hash = hash }
            entry.remote?.content?.hash = hash
        }
    }

    /// Advances a file's synced content as far as its versions allow, which are given newest first.
    ///
    /// For example, this device uploads B over A, the response is lost, and another device then
    /// replaces B with C. The feed shows only C, so both sides seem to have edited A. Finding B
    /// among the versions makes B the synced content, and C is downloaded without a conflict.
    @_spi(Testing) public func didCheckHistory(
        _ id: EntryID, versions: [(version: String, hash: [UInt8]?)]
    ) {
        self.update(id) { entry in
            let applied = entry.sent.last { change in
                guard let hash = change.content?.hash else { return false }
                return versions.prefix { $0.version != change.baseVersion }
                    .contains { $0.hash == hash }
            }
            if let applied { entry.confirm(applied) }
            entry.sent.removeAll { $0.content != nil }
            entry.checkedContent = entry.local?.content
        }
        // Going back to older content is an edit. A version without a hash may be the base.
        let base = self[id]?.synced?.content?.hash
        let newer = versions.prefix { base == nil || ($0.hash ?? base) != base }
        guard let ours = self[id]?.local?.content, let hash = ours.hash,
            newer.contains(where: { $0.hash == hash })
        else { return }
        // So is moving a conflict copy over the file, or it would be left only as a version.
        guard self.displaced[hash] ?? id == id else { return }
        let isMovedIn = self.openIDs.contains { other in
            guard other != id, let entry = self[other] else { return false }
            return entry.synced?.content == ours && entry.local?.content != ours
        }
        if !isMovedIn { self.update(id) { $0.synced?.content = ours } }
    }

    // MARK: Operations on the local folder

    /// Notes that the current version is about to be downloaded. Commit before installing it.
    @_spi(Testing) public func willDownload(_ id: EntryID) {
        self.update(id) { entry in
            // Of the two versions that an edit may have replaced, neither must be forgotten.
            if entry.synced?.content == entry.remote?.content, !entry.isBasedOnRemote { return }
            entry.incoming = entry.remote
        }
    }

    /// Records that a folder was created or a download installed as `node`.
    @_spi(Testing) public func didWriteLocal(_ id: EntryID, _ node: TreeNode, stamp: LocalStamp) {
        self.update(id) { entry in
            entry.local = node
            entry.localStamp = stamp
            entry.receive(node)
        }
    }

    /// Records that a file was given attributes from the server. The synced tree gets them too, or
    /// they would look like the user's change if the server's changed back before the next plan.
    @_spi(Testing) public func didSetAttributes(_ id: EntryID, _ new: NodeAttributes) {
        self.update(id) { entry in
            guard let old = entry.local?.attributes, let base = entry.synced?.attributes else {
                return
            }
            entry.local?.attributes = new
            entry.synced?.attributes = base.applying(changesFrom: old, to: new)
        }
    }

    /// Records a local `move`, or a `renameAside`, which has yet to be sent.
    @_spi(Testing) public func didMoveLocal(_ id: EntryID, to place: Place, isAside: Bool) {
        self.update(id) { entry in
            entry.local?.place = place
            if !isAside { entry.synced?.place = place }
        }
    }

    /// Records that a deleted or excluded folder can't be removed, because it has untracked
    /// contents. It becomes a leftover, so that the next scan doesn't take it for a new folder.
    @_spi(Testing) public func didKeepFolder(_ id: EntryID) {
        if self[id]?.remote != nil { self.moveRemote(from: id, to: self.create(isFolder: true)) }
        self.update(id) { entry in
            entry.unsync()
            entry.isExcluded = true
        }
    }

    /// Turns the two sides of an entry into separate ones, if a move can't be applied. The remote
    /// item is then downloaded. The local one is deleted, unless it was edited or moved.
    func separate(_ id: EntryID) {
        guard let old = self[id] else { return }
        let new = self.create(isFolder: old.isFolder)
        self.update(id) {
            $0.remote = nil
            $0.remoteStamp = nil
            $0.sent = []
        }
        self.update(new) {
            $0.remote = old.remote
            $0.remoteStamp = old.remoteStamp
            $0.isExcluded = old.isExcluded
        }
        for child in self.children(of: id, on: .remote) {
            self.update(child.id) { $0.remote?.place.parent = new }
        }
    }

    /// Records that a folder is empty. If it is a leftover, its deletion can now be completed.
    func didFindEmpty(_ id: EntryID) {
        guard self[id]?.isLeftover == true else { return }
        self.update(id) {
            $0.synced = $0.local
            $0.isExcluded = false
        }
    }

    /// Forgets a local entry and its contents without deleting them on the server, because they
    /// were deleted by the agent or are now ignored.
    @_spi(Testing) public func untrack(_ id: EntryID) {
        func forget(_ entry: inout SyncEntry) {
            entry.local = nil
            entry.unsync()
        }
        if self[id]?.isFolder == true {
            self.walk(id, on: .local) { child in
                self.update(child.id, forget)
                return true
            }
        }
        self.update(id, forget)
    }

    // MARK: Deletions

    /// Lets the planner send a local deletion.
    @_spi(Testing) public func approveDeletion(_ id: EntryID) {
        self.update(id) { $0.localStamp = nil }
    }

    /// Undoes a local deletion, so that the planner downloads the item again.
    @_spi(Testing) public func undoDeletion(_ id: EntryID) {
        self.unsync(id, isRecursive: false)
    }

    // MARK: The planner's records

    func apply(_ record: Planner.Record) {
        switch record {
        case .synced(let id, let node):
            self.update(id) { entry in
                if node.content != entry.synced?.content {
                    entry.sent.removeAll { $0.content != nil }
                    // Equal files without a common history are copies, and the local one may be
                    // private only because of the umask.
                    if entry.synced?.content?.hash == nil, !node.attributes.isOwnerOnly {
                        entry.local?.attributes.isOwnerOnly = false
                    }
                }
                entry.synced = node
            }
        case .unsynced(let id):
            guard let entry = self[id] else { return }
            // A folder that was moved on one side survives a deletion on the other as a whole.
            if entry.local == nil {
                self.unsync(id, isRecursive: entry.isMoved(on: .remote))
            } else if entry.isMoved(on: .local) {
                self.recreate(id)
            } else {
                self.update(id) { $0.unsync() }
            }
        case .unsent(let id):
            self.update(id) {
                $0.sent = []
                $0.incoming = nil
            }
        case .downloadEnded(let id):
            self.update(id) { entry in
                guard let version = entry.incoming.take() else { return }
                guard version.content == entry.local?.content else { return }
                entry.receive(version)
                entry.distrustAttributes()
            }
        case .paired(let id, let remote): self.moveRemote(from: remote, to: id)
        }
    }

    /// Forgets that an entry which the disk lacks was synced.
    private func unsync(_ id: EntryID, isRecursive: Bool) {
        guard let entry = self[id], entry.local == nil else { return }
        self.update(id) { $0.unsync() }
        guard isRecursive, entry.isFolder else { return }
        self.walk(id, on: .remote) { child in
            if child.isDeleted(on: .local) { self.update(child.id) { $0.unsync() } }
            return child.local == nil
        }
    }

    /// Gives an entry the remote item of `oldID`, with its contents.
    private func moveRemote(from oldID: EntryID, to id: EntryID) {
        guard let old = self[oldID], let remote = old.remote else { return }
        self.update(oldID) { entry in
            entry.remote = nil
            entry.unsync()
        }
        let mayBeByUmask = !old.isFolder || self.isPrivateByUmask(id, pairedWith: oldID)
        self.update(id) { entry in
            // This is a forgotten download, which may be private only because of the umask.
            if entry.synced == nil, entry.local?.attributes.modified == remote.attributes.modified,
                !remote.attributes.isOwnerOnly, mayBeByUmask
            {
                entry.local?.attributes.isOwnerOnly = false
            }
            entry.synced = entry.synced ?? entry.local.map { TreeNode(mergeBaseOf: $0, remote) }
            // A private folder must not be opened because the server has a new one of its name.
            if entry.isFolder { entry.synced?.attributes.isOwnerOnly = false }
            entry.remote = remote
            entry.remoteStamp = old.remoteStamp
            entry.isExcluded = old.isExcluded
            entry.incoming = old.incoming
            entry.checkedContent = nil
            // An upload to another name didn't create this item, even if their contents are equal.
            entry.sent.removeAll { $0.content != nil && $0.place ?? remote.place != remote.place }
        }
        guard old.isFolder else { return }
        for child in self.children(of: oldID, on: .remote) {
            self.update(child.id) { entry in
                entry.remote?.place.parent = id
                if entry.synced?.place.parent == oldID { entry.synced?.place.parent = id }
            }
        }
        if self.ignoreFiles.nested[id] != nil { self.reviewContents(of: id) }
    }

    /// Returns whether an owner-only folder is just what downloading `remote` would have left.
    ///
    /// A device whose umask is 077 has only such folders. If it sent their modes after losing its
    /// state, all folders would become private on all devices. In every other case the mode may be
    /// the user's choice, and is sent: a folder that is wrongly left open exposes its files.
    private func isPrivateByUmask(_ id: EntryID, pairedWith remote: EntryID) -> Bool {
        self.createsPrivateFolders
            && self.children(of: id, on: .local).allSatisfy { child in
                guard let node = child.local else { return false }
                return (node.attributes.isOwnerOnly || node.content?.isLink == true)
                    && self.entry(at: Place(remote, node.place.name), on: .remote) != nil
            }
    }
}
