import OrderedStorage

// Keeps another user's move from undoing one that took an item out of a share.
//
// Ada moves `shared/trip` to `private/trip`, and then writes her card number into its `plan`.
// Before her device has sent that, Ben moves `shared/trip` to `shared/old/trip`, or its `plan` to
// `shared/plan`. A move on the server normally stands, so the agent would move her item back into
// the share, and upload the edit there.
//
// So the local place stands instead, if all of this holds:
//
// - The user has moved the item to another folder, or a folder that the other move takes it out of.
// - Its place on the server is below a folder that isn't above it on the disk.
// - It has content that the server lacks there. Without that, nothing new is shown.

/// What `overruleCrossedMoves` knows besides the trees.
struct CrossedMoves {
    /// The folders that the user has moved, although the trees no longer show it. The feed that
    /// shows such a move may also show that another user took an item out of it just before.
    ///
    /// They are stored, since the trees may be committed before those items have been decided.
    var folders: Set<EntryID> = []
    private var stored: Set<EntryID> = []
    /// The items that stay where they are until a scan or a hash shows if they have new content.
    fileprivate(set) var undecided: Set<EntryID> = []

    var hasChanged: Bool { self.folders != self.stored }

    mutating func load(_ folder: EntryID) {
        self.folders.insert(folder)
        self.stored.insert(folder)
    }

    /// Notes a folder that has been moved or staged on the server, or is to be recreated there.
    mutating func note(_ new: SyncEntry, replacing old: SyncEntry) {
        guard old.isFolder, old.hasUnsentMove, new.local?.place.parent == old.local?.place.parent,
            !new.hasUnsentMove || new.synced?.place.parent != old.synced?.place.parent
        else { return }
        self.folders.insert(new.id)
    }

    mutating func record(in batch: inout WriteBatch) {
        for id in self.folders.symmetricDifference(self.stored).sorted() {
            let key = SyncStateFormat.key(.movedFolder, id.rawValue)
            if self.folders.contains(id) {
                batch.put(SyncStateFormat.family, key, [])
            } else {
                batch.delete(SyncStateFormat.family, key)
            }
        }
        self.stored = self.folders
    }
}

extension SyncTrees {
    /// The entries whose move on the server crosses one by the user.
    var crossedIDs: [EntryID] { self.openIDs.filter(self.isCrossed) }

    /// Records crossed moves on the server as seen, so that the local place counts as a later move.
    ///
    /// It covers busy entries too. While a file is hashed, its folder's move may be sent.
    func overruleCrossedMoves(hasScannedAll: Bool) {
        let crossed = self.crossedIDs
        self.crossedMoves.undecided = []
        guard !crossed.isEmpty else {
            // Until an item has been moved back on the disk, the user may still edit it.
            if hasScannedAll, self.placeholders.isEmpty { self.crossedMoves.folders = [] }
            return
        }
        var (unsent, unhashed) = (Set<EntryID>(), Set<EntryID>())
        for id in self.openIDs {
            guard let entry = self[id], let local = entry.local else { continue }
            if entry.synced == nil || (!entry.isFolder && !entry.wasUnedited) {
                unsent.formUnion(self.ancestry(of: id, on: .local))
            } else if entry.hasUnsentMove {
                unsent.formUnion(self.ancestry(of: local.place.parent, on: .local))
            }
            // A moved file is hashed again, since an edit may have kept its size and time.
            if entry.recheck != nil { unhashed.formUnion(self.ancestry(of: id, on: .local)) }
        }
        for id in crossed {
            if unsent.contains(id) {
                self.update(id) { entry in
                    if let place = entry.remote?.place { entry.synced?.place = place }
                }
            } else if !hasScannedAll || unhashed.contains(id) {
                self.crossedMoves.undecided.insert(id)
            }
        }
    }

    /// Returns whether a move on the server leads to folders that a move by the user has avoided.
    private func isCrossed(_ id: EntryID) -> Bool {
        guard let entry = self[id], let ours = entry.local?.place.parent,
            let theirs = entry.remote?.place.parent, let base = entry.synced?.place.parent,
            theirs != base, theirs != ours, !self.isWithheld(id)
        else { return false }
        let (above, intended) = (
            self.ancestry(of: ours, on: .local), self.intendedAncestry(of: theirs)
        )
        guard !intended.isSubset(of: above) else { return false }
        // On the disk, the destination may be in the share until its own move has been applied.
        let current = sequence(first: theirs) {
            (self[$0]?.local ?? self[$0]?.remote)?.place.parent
        }
        let kept = intended.intersection(current.prefix(Self.maxDepth))
        return ours != base
            || above.contains {
                !kept.contains($0)
                    && (self[$0]?.hasUnsentMove == true || self.crossedMoves.folders.contains($0))
            }
    }
}

extension SyncEntry {
    /// Whether the user has moved the entry to a folder in which the server doesn't have it.
    var hasUnsentMove: Bool {
        guard let parent = self.local?.place.parent, let synced else { return false }
        return parent != synced.place.parent && parent != self.remote?.place.parent
    }
}
