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
extension SyncTrees {
    /// Records such moves on the server as seen, so that the local place counts as a later move.
    ///
    /// It covers busy entries too. While a file is hashed, its folder's move may be sent, after
    /// which the trees no longer show it.
    func overruleCrossedMoves() {
        defer { self.sentFolderMoves = [] }
        let crossed = self.openIDs.filter(self.isCrossed)
        guard !crossed.isEmpty else { return }
        var unsent: Set<EntryID> = []
        for id in self.openIDs {
            guard let entry = self[id], let local = entry.local else { continue }
            // A moved file is hashed again, and `wasUnedited` doesn't have to wait for that.
            if entry.synced == nil || (!entry.isFolder && !entry.wasUnedited) {
                unsent.formUnion(self.ancestry(of: id, on: .local))
            } else if entry.hasUnsentMove {
                unsent.formUnion(self.ancestry(of: local.place.parent, on: .local))
            }
        }
        for id in crossed where unsent.contains(id) {
            self.update(id) { entry in
                if let place = entry.remote?.place { entry.synced?.place = place }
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
        return ours != base
            || above.contains {
                !intended.contains($0)
                    && (self[$0]?.hasUnsentMove == true || self.sentFolderMoves.contains($0))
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
