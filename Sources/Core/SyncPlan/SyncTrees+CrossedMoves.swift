// Keeps another user's move from undoing one that took an item out of a share.
//
// Ada moves `club/trip` to `private/trip`, and then writes her card number into its `plan`. Before
// her device has sent that, Ben moves `club/trip` to `club/old/trip`, or its `plan` to `club/plan`.
// If her agent followed Ben's move, it would upload the edit to the share. No lock can keep her
// from saving just before that rename, so such a *crossed* move is never followed on the disk:
//
//   Ben has moved           Ada's move       result
//   ---------------------   --------------   -------------------------------------------
//   the same item           adds no readers  hers is sent, and so undoes his
//                           adds readers     two items: hers is new, and his is downloaded
//   an item out of hers     loses no readers his is followed, once hers has been sent
//                           loses readers    two items
//
// A folder that loses readers is moved only if nothing in it has changed on the server, so no
// crossed move comes to light afterwards.
//
// After Ada has answered `restore`, the server's place looks like Ben's move too. If she moves the
// item or its folder on before the agent has taken it back, two items would put a copy into a share
// that she has just declined. So her answer lapses instead, and the move is a question again.
extension SyncTrees {
    /// Separates the entries whose crossed move can't be followed.
    ///
    /// It covers busy entries too. While a file is hashed, its folder's move may be sent.
    func separateCrossedMoves() {
        // Forget the items that are back, or that have really been moved on the server since.
        self.readers.restoredMoves = self.readers.restoredMoves.filter { id, folder in
            self[id]?.remote?.place.parent == folder && self[id]?.synced?.place.parent != folder
        }
        for id in self.openIDs {
            guard let entry = self[id], let ours = entry.local?.place.parent,
                let theirs = entry.remote?.place.parent, let base = entry.synced?.place.parent,
                theirs != base, theirs != ours, !self.isWithheld(id)
            else { continue }
            // The user has moved it back, and another user has moved it on before the first move
            // was known to have arrived.
            if ours == base, entry.sent.contains(where: { $0.place?.parent ?? ours != ours }) {
                self.update(id) { $0.synced?.place.parent = .detached }
                continue
            }
            guard self.hasRefusedMoves || !self.unfinishedMoves.folders.isEmpty else { continue }
            let isCrossed =
                ours != base
                ? self.readerChange(of: entry)?.addsReaders == true
                : self.foldersLeft(by: entry).contains {
                    self.readerChange(of: $0)?.losesReaders == true
                        || self.unfinishedMoves.folders.contains($0.id)
                }
            guard isCrossed else { continue }
            if self.readers.restoredMoves.removeValue(forKey: id) != nil {
                self.update(id) { $0.synced?.place.parent = theirs }
                continue
            }
            self.separate(id)
            self.recreate(id)
        }
    }

    /// Returns the folders above an entry on the disk that its move on the server takes it out of.
    func foldersLeft(by entry: SyncEntry) -> [SyncEntry] {
        let intended = self.intendedAncestry(of: entry.id)
        return self.ancestry(of: entry.id, on: .local).filter { !intended.contains($0) }
            .compactMap { self[$0] }
    }

    /// Makes a local item that the server lacks a new one, with all that the user has left in it.
    func recreate(_ id: EntryID) {
        self.update(id) { $0.unsync() }
        self.walk(id, on: .local) { child in
            guard child.synced != nil, !child.hasUnsentMove || child.remote == nil else {
                return child.synced == nil
            }
            if child.remote != nil { self.separate(child.id) }
            self.update(child.id) { $0.unsync() }
            return true
        }
    }

    /// Returns an entry and the folders that will be above it once all moves have been applied.
    func intendedAncestry(of id: EntryID) -> Set<EntryID> {
        let ids = sequence(first: id) { id in
            guard let entry = self[id] else { return nil }
            return (entry.hasUnsentMove ? entry.local : entry.remote ?? entry.local)?.place.parent
        }
        // Folders that two users have moved into each other form a cycle that lacks the root.
        return Set(ids.prefix(Self.maxDepth)).union([.root])
    }
}

extension SyncEntry {
    /// Whether the user has moved the entry to a folder in which the server doesn't have it.
    var hasUnsentMove: Bool {
        guard let parent = self.local?.place.parent, let synced else { return false }
        return parent != synced.place.parent && parent != self.remote?.place.parent
    }
}
