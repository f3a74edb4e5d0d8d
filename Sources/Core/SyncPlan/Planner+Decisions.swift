import Primitives

// An entry's existence, place, attributes and content are merged separately:
//
//   both sides changed   outcome
//   ------------------   -------------------------------------------------------------
//   deleted, edited      the edit stays; so does a move, and a folder with new contents
//   moved, moved         the remote place stands
//   created, created     one entry if both are files or both folders; else the local one is renamed
//   edited, edited       the later edit keeps the name, and the other becomes a conflict copy
extension Planner {
    func decide(_ entry: SyncEntry) -> Decision {
        if entry.agrees, !entry.isSettled { return .record(.unsent(entry.id)) }
        if self.trees.isUnreadable(entry.id) || self.trees.isWithheld(entry.id) { return .nothing }
        if let incoming = entry.incoming, let content = entry.local?.content {
            guard content.hash != nil else { return .run(.hash(.local)) }
            // Any other content is an edit, and may have replaced either version.
            if content == incoming.content || content == entry.synced?.content
                || entry.synced == nil || entry.remote == nil
            {
                return .record(.downloadEnded(entry.id))
            }
        }
        switch (entry.local, entry.remote) {
        case (nil, nil):
            return entry.synced == nil && entry.sent.isEmpty
                ? .nothing : .record(.unsynced(entry.id))
        case (nil, let remote?):
            guard entry.synced != nil else {
                return entry.isExcluded ? .nothing : self.create(entry, remote, on: .local)
            }
            return self.deleteRemote(entry, remote)
        case (let local?, nil):
            if let decision = self.pair(entry, local) { return decision }
            guard let synced = entry.synced else { return self.create(entry, local, on: .remote) }
            if entry.isMoved(on: .local) { return .record(.unsynced(entry.id)) }
            if let content = local.content, content.hash == nil { return .run(.hash(.local)) }
            if let move = self.trees.moved.moves[entry.id] {
                return move.isCertain ? .record(.unsynced(entry.id)) : .nothing
            }
            return local.content == synced.content
                ? self.deleteLocal(entry) : .record(.unsynced(entry.id))
        case (let local?, let remote?): return self.merge(entry, local, remote)
        }
    }

    // MARK: Existence

    private func create(_ entry: SyncEntry, _ node: TreeNode, on side: Side) -> Decision {
        if entry.isLeftover {
            guard self.trees.entry(at: node.place, on: side)?.isExcluded == false else {
                return .nothing
            }
            return self.nameObstacle(for: entry, at: node.place, on: side) ?? .nothing
        }
        // Without its hash, a file that stays unsent may be any deleted one of the same size.
        if side == .remote, !self.context.isWritable, !entry.isFolder, node.content?.hash == nil {
            return .run(.hash(.local))
        }
        if let obstacle = self.obstacle(for: entry, at: node.place, on: side) { return obstacle }
        guard let content = node.content else { return .run(.createFolder(side)) }
        if side == .local { return .run(.download(keepsLocal: false)) }
        return .run(content.hash == nil ? .hash(.local) : .upload)
    }

    /// Pairs a local entry that has no remote item with a new one of the same name. That also turns
    /// a remote file that was replaced by another into an edit.
    private func pair(_ entry: SyncEntry, _ local: TreeNode) -> Decision? {
        guard !entry.isMoved(on: .local),
            let other = self.trees.entry(at: local.place, on: .remote),
            other.isFolder == entry.isFolder, other.synced == nil, other.local == nil,
            !other.isExcluded
        else { return nil }
        return self.context.busy.contains(other.id) || self.trees.isWithheld(other.id)
            ? .wait(for: other.id, .completion) : .record(.paired(entry.id, remote: other.id))
    }

    private func deleteLocal(_ entry: SyncEntry) -> Decision {
        guard entry.isFolder,
            let child = self.trees.children(of: entry.id, on: .local).first(where: {
                !$0.isLeftover
            })
        else { return .run(.delete(.local)) }
        return .wait(for: child.id, .completion)
    }

    private func deleteRemote(_ entry: SyncEntry, _ remote: TreeNode) -> Decision {
        let isByUser = !entry.isExcluded && !entry.wasExcluded
        guard self.context.isWritable, isByUser, !entry.hasChangedRemotely else {
            return .record(.unsynced(entry.id))
        }
        if entry.awaitsApproval { return .nothing }
        // A folder is deleted as a whole, so that it is one item in the trash.
        if let parent = self.trees[remote.place.parent], parent.isDeleted(on: .local) {
            return .wait(for: parent.id, .completion)
        }
        guard entry.isFolder else { return .run(.delete(.remote)) }
        var obstacle: Decision?
        self.trees.walk(entry.id, on: .remote) { child in
            guard obstacle == nil, let place = child.remote?.place else { return false }
            if child.isExcluded, child.local == nil {
                if !child.isFolder, SyncRules.folderMetadata.contains(place.name) { return false }
                // The user can't have meant to delete what this device doesn't show.
                obstacle = .record(.unsynced(place.parent))
                return false
            }
            if !child.isDeleted(on: .local) || child.hasChangedRemotely || child.awaitsApproval
                || self.context.busy.contains(child.id)
            {
                obstacle = .wait(for: child.id, .completion)
            }
            return true
        }
        return obstacle ?? .run(.delete(.remote))
    }

    // MARK: Places

    /// Returns why an entry can't take `place` on `side` yet, or `nil` if it can.
    private func obstacle(for entry: SyncEntry, at place: Place, on side: Side) -> Decision? {
        if self.trees.isWithheld(place.parent) { return .nothing }
        if let obstacle = self.nameObstacle(for: entry, at: place, on: side) { return obstacle }
        if let parent = self.trees[place.parent], parent[side] == nil {
            let isRevived = parent.synced != nil || parent.isLeftover
            return isRevived && !self.context.busy.contains(parent.id)
                ? .record(.unsynced(parent.id)) : .wait(for: parent.id, .completion)
        }
        guard side == .local || self.context.isWritable else { return .readOnly }
        if let obstacle = self.privacyObstacle(at: place, on: side) { return obstacle }
        guard side == .local else { return nil }
        if self.trees.isUnreadable(place.parent) { return .nothing }
        // A local move of an ancestor can make the path ignored before the server has the move.
        let rules = self.trees.rules
        guard rules.dependOnFolders, let path = self.trees.path(to: place, on: .local) else {
            return nil
        }
        return rules.ignores(path, isFolder: entry.isFolder) || self.trees.deselects(place)
            ? .nothing : nil
    }

    /// Makes content wait for a folder above `place` that has yet to become owner-only on `side`.
    private func privacyObstacle(at place: Place, on side: Side) -> Decision? {
        var next = place.parent
        for _ in 0..<SyncTrees.maxDepth {
            guard let folder = self.trees[next], let node = folder[side.other] else { break }
            if node.attributes.isOwnerOnly, folder[side]?.attributes.isOwnerOnly == false,
                folder.synced?.attributes.isOwnerOnly != true
            {
                return .wait(for: folder.id, .completion)
            }
            next = node.place.parent
        }
        return nil
    }

    private func nameObstacle(for entry: SyncEntry, at place: Place, on side: Side) -> Decision? {
        guard let holder = self.trees.entry(at: place, on: side), holder.id != entry.id else {
            return nil
        }
        // A placeholder's name is only a guess.
        if side == .remote, holder.isPlaceholder { return .nothing }
        let isLeaving =
            self.context.isWritable && !holder.isMoved(on: .remote)
            && (holder.isMoved(on: .local) || holder.isDeleted(on: .local))
        if side == .local || isLeaving { return .wait(for: holder.id, .name(side)) }
        let place = self.trees.conflictPlace(for: place, on: .local)
        let aside = self.freePlace(for: entry.id, in: place.parent) {
            ConflictName.make(
                place.name, isFolder: entry.isFolder,
                origin: .local(user: self.context.user, device: self.context.device),
                time: self.context.now, number: $0)
        }
        return .run(.renameAside(to: aside))
    }

    private func move(_ entry: SyncEntry, _ local: TreeNode, _ remote: TreeNode) -> Decision {
        guard local.place != remote.place else { return .nothing }
        let side: Side = entry.isMoved(on: .remote) || !self.context.isWritable ? .local : .remote
        if side == .local, entry.isExcluded { return .nothing }
        let place = side == .local ? remote.place : local.place
        if let obstacle = self.obstacle(for: entry, at: place, on: side) { return obstacle }
        guard entry.isFolder, local.place.parent != remote.place.parent else {
            return .run(.move(side, to: place))
        }
        // Below ancestors that stay where they are, no combination of moves can form a cycle.
        var next = place.parent
        for _ in 0..<SyncTrees.maxDepth {
            guard let ancestor = self.trees[next] else { return .run(.move(side, to: place)) }
            guard let final = ancestor.local?.place, final == ancestor.remote?.place else {
                return .wait(for: ancestor.id, .ancestor(side))
            }
            next = final.parent
        }
        return .nothing
    }

    // MARK: Merging

    private func merge(_ entry: SyncEntry, _ local: TreeNode, _ remote: TreeNode) -> Decision {
        var agreed = entry.synced ?? TreeNode(mergeBaseOf: local, remote)
        if local.place == remote.place { agreed.place = local.place }
        agreed.attributes = agreed.attributes.adoptingAgreement(local.attributes, remote.attributes)
        if local.content == remote.content, local.content?.hash != nil {
            agreed.content = local.content
        }
        guard agreed == entry.synced else { return .record(.synced(entry.id, agreed)) }

        let move = self.move(entry, local, remote)
        switch move {
        case .run, .record: return move
        case .nothing, .wait, .readOnly: break
        }
        if let decision = self.mergeContent(entry, local, remote, agreed) {
            return switch decision {
            case .run(.upload): self.privacyObstacle(at: local.place, on: .remote) ?? decision
            case .run(.download): self.privacyObstacle(at: remote.place, on: .local) ?? decision
            default: decision
            }
        }
        guard entry.isExcluded, case .nothing = move else { return move }
        return self.deleteLocal(entry)
    }

    private func mergeContent(
        _ entry: SyncEntry, _ local: TreeNode, _ remote: TreeNode, _ synced: TreeNode
    ) -> Decision? {
        guard let ours = local.content, let theirs = remote.content else {
            return self.mergeAttributes(local, remote, synced).map(Decision.run)
        }
        guard ours.hash != nil else { return .run(.hash(.local)) }
        if let change = self.mergeAttributes(local, remote, synced) { return .run(change) }
        if ours == theirs { return nil }
        if ours == synced.content {
            // A content that the user has moved here counts as an edit, since it may be the last
            // copy. If its source isn't hashed yet, the decision waits for that.
            guard let move = self.trees.moved.moves[entry.id] else {
                return entry.isExcluded ? nil : .run(.download(keepsLocal: false))
            }
            guard move.isCertain else { return .nothing }
        }
        guard theirs.hash != nil else { return .run(.hash(.remote)) }
        // An upload may have been applied unnoticed, and then been undone by another user.
        let mayBeApplied = entry.sent.contains {
            $0.content != nil && $0.baseVersion != entry.remoteStamp?.version
        }
        if entry.isBasedOnRemote, !mayBeApplied, self.context.isWritable { return .run(.upload) }
        if entry.checkedContent != ours || entry.sent.contains(where: { $0.content != nil }) {
            return .run(.checkHistory)
        }
        guard self.context.isWritable else { return .run(.download(keepsLocal: true)) }
        return self.resolveConflict(entry, remote)
    }

    /// Merges attributes, first into the local file. If both changed one, the server's stands.
    private func mergeAttributes(_ local: TreeNode, _ remote: TreeNode, _ synced: TreeNode)
        -> Operation?
    {
        guard local.content?.isLink == remote.content?.isLink else { return nil }
        let merged = (self.context.isWritable ? local : synced).attributes
            .applying(changesFrom: synced.attributes, to: remote.attributes)
        for (side, old) in [(Side.local, local.attributes), (.remote, remote.attributes)] {
            var new = merged
            if local.content != remote.content {
                // The time comes with the content, and the old content may have to stay private.
                new.modified = old.modified
                new.isOwnerOnly = old.isOwnerOnly || new.isOwnerOnly
            }
            if new != old { return .setAttributes(side, to: new) }
        }
        return nil
    }

    /// An edit counts from its modification time, but not from after it reached the server. So
    /// neither old work on a returning laptop nor a fast clock wins.
    private func resolveConflict(_ entry: SyncEntry, _ remote: TreeNode) -> Decision {
        guard let ours = entry.localStamp, let theirs = entry.remoteStamp else { return .nothing }
        let theirTime = min(theirs.modified, theirs.updated.nanoseconds)
        let (base, size) = (entry.synced?.content, entry.local?.content?.sizeBytes ?? 0)
        let isTruncatedCopy = base?.hash == nil && size < base?.sizeBytes ?? 0
        guard !isTruncatedCopy, min(ours.modified, self.context.now.nanoseconds) > theirTime else {
            return .run(.download(keepsLocal: true))
        }
        let place = self.trees.conflictPlace(for: remote.place, on: .remote)
        // A retry derives the same name, and so finds the copy. One that is older than the version
        // may be its source, whose deletion is on its way.
        let copy = self.freePlace(
            for: entry.id, in: place.parent,
            accepting: {
                $0.remote?.content == remote.content
                    && $0.remoteStamp?.change ?? .zero > theirs.change
            }
        ) {
            ConflictName.make(
                place.name, isFolder: false,
                origin: .remote(user: theirs.updatedBy, device: self.context.device),
                time: Timestamp(milliseconds: theirTime / 1_000_000), number: $0)
        }
        guard self.trees.entry(at: copy, on: .remote) != nil else {
            return .run(.copyRemote(to: copy))
        }
        // Nothing is recorded, since the copy stands for this version only. If the upload fails, a
        // later version can have the same content.
        return .run(.upload)
    }
}

extension SyncEntry {
    /// Whether the remote item was moved or edited since it was synced.
    fileprivate var hasChangedRemotely: Bool {
        self.isMoved(on: .remote) || self.remote?.content != self.synced?.content
            || (!self.isFolder && self.remote?.content?.hash == nil)
    }
}

extension TreeNode {
    /// Creates the synced state of two nodes that have no common history. Its content equals
    /// neither's, the remote time and spelling of the name win, and so does a flag that is set.
    init(mergeBaseOf local: TreeNode, _ remote: TreeNode) {
        self.init(
            local.place, content: local.content.map { _ in Content(hash: nil, sizeBytes: 0) },
            attributes: NodeAttributes(modified: local.attributes.modified).adoptingAgreement(
                local.attributes, remote.attributes))
    }
}
