import OrderedStorage
import Wire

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
//
// Otherwise the agent *follows* the other move on the disk. But the user can save an edit between
// the scan and that rename, and no lock can prevent it. So the agent first stores the item's
// *origin*, and scans the item again after the rename. If it has new content then, it goes back to
// its origin before anything in it is sent.

/// What `overruleCrossedMoves` knows besides the trees.
struct CrossedMoves {
    /// The folders that the user has moved, although the trees no longer show it. The feed that
    /// shows such a move may also show that another user took an item out of it just before.
    ///
    /// They are stored, since the trees may be committed before those items have been decided.
    var folders: Set<EntryID> = []
    /// Where the user had the items that the agent is about to move, or hasn't scanned since.
    var origins: [EntryID: Place] = [:]
    private var stored: (folders: Set<EntryID>, origins: [EntryID: Place]) = ([], [:])
    /// The items that stay where they are until a scan or a hash shows if they have new content.
    fileprivate(set) var undecided: Set<EntryID> = []
    /// The items that were edited while the agent moved them, and the places that they return to.
    fileprivate(set) var returns: [EntryID: Place] = [:]

    var hasChanged: Bool { (self.folders, self.origins) != self.stored }

    mutating func load(_ folder: EntryID) {
        self.folders.insert(folder)
        self.stored.folders.insert(folder)
    }

    mutating func load(_ id: EntryID, origin: Place) {
        (self.origins[id], self.stored.origins[id]) = (origin, origin)
    }

    /// Notes a folder that has been moved or staged on the server, or is to be recreated there.
    mutating func note(_ new: SyncEntry, replacing old: SyncEntry) {
        guard old.isFolder, old.hasUnsentMove, new.local?.place.parent == old.local?.place.parent,
            !new.hasUnsentMove || new.synced?.place.parent != old.synced?.place.parent
        else { return }
        self.folders.insert(new.id)
    }

    mutating func record(in batch: inout WriteBatch) {
        for id in self.folders.symmetricDifference(self.stored.folders).sorted() {
            let key = SyncStateFormat.key(.movedFolder, id.rawValue)
            if self.folders.contains(id) {
                batch.put(SyncStateFormat.family, key, [])
            } else {
                batch.delete(SyncStateFormat.family, key)
            }
        }
        for id in Set(self.origins.keys).union(self.stored.origins.keys).sorted() {
            let key = SyncStateFormat.key(.origin, id.rawValue)
            if let origin = self.origins[id] {
                batch.put(SyncStateFormat.family, key, origin.encoded)
            } else {
                batch.delete(SyncStateFormat.family, key)
            }
        }
        self.stored = (self.folders, self.origins)
    }
}

extension SyncTrees {
    /// The entries whose move on the server crosses one by the user.
    var crossedIDs: [EntryID] { self.openIDs.filter(self.isCrossed) }

    /// Returns whether an entry's next move takes it back to where the user had it.
    public func isReturning(_ id: EntryID) -> Bool { self.crossedMoves.returns[id] != nil }

    /// Returns whether the agent may have just moved an entry away from where the user had it.
    public func hasOrigin(_ id: EntryID) -> Bool { self.crossedMoves.origins[id] != nil }

    /// Records crossed moves on the server as seen, so that the local place counts as a later move.
    ///
    /// It covers busy entries too. While a file is hashed, its folder's move may be sent.
    func overruleCrossedMoves(hasScannedAll: Bool) {
        let (crossed, followed) = (self.crossedIDs, self.followedOrigins)
        // Until an item has been moved back on the disk, the user may still edit it.
        if crossed.isEmpty, hasScannedAll, self.placeholders.isEmpty {
            self.crossedMoves.folders = []
        }
        (self.crossedMoves.origins, self.crossedMoves.returns) = ([:], [:])
        self.crossedMoves.undecided = []
        guard !crossed.isEmpty || !followed.isEmpty else { return }
        let new = self.newContent()
        func isUnknown(_ id: EntryID) -> Bool {
            !hasScannedAll || new.possible.contains(id) || self.isUnreadable(id)
        }
        for id in crossed where followed[id] == nil {
            guard !new.certain.contains(id), !new.likely.contains(id) else {
                self.update(id) { entry in
                    if let place = entry.remote?.place { entry.synced?.place = place }
                }
                continue
            }
            self.crossedMoves.origins[id] = self[id]?.local?.place
            if isUnknown(id) { self.crossedMoves.undecided.insert(id) }
        }
        for (id, origin) in followed.sorted(by: { $0.key < $1.key }) {
            // After a crash the rename may be unrecorded, and must not count as the user's.
            if let place = self[id]?.local?.place, place == self[id]?.remote?.place {
                self.update(id) { $0.synced?.place = place }
            }
            if new.certain.contains(id) {
                self.crossedMoves.returns[id] = origin
            } else if new.likely.contains(id) || isUnknown(id) {
                self.crossedMoves.undecided.insert(id)
            } else if !crossed.contains(id) {
                continue
            }
            // If the origin is in a folder that the agent has moved too, that must return as well.
            let above = sequence(first: id) { (followed[$0] ?? self[$0]?.local?.place)?.parent }
            for id in above.prefix(Self.maxDepth) {
                if let origin = followed[id] { self.crossedMoves.origins[id] = origin }
            }
        }
    }

    /// The origins of the items that the agent has moved away. If an origin's folder is gone, the
    /// top folder takes its place, since that has no readers that any other folder lacks.
    private var followedOrigins: [EntryID: Place] {
        var followed: [EntryID: Place] = [:]
        for (id, var origin) in self.crossedMoves.origins {
            let above = self.ancestry(of: origin.parent, on: .local)
            if above.last != .root || above.contains(id) { origin.parent = .root }
            guard let entry = self[id], let place = entry.local?.place, !entry.hasUnsentMove
            else { continue }
            // A temporary name shows a move only if the item didn't have one at its origin.
            let isStaged =
                Planner.entry(movedAsideAs: place.name) == id
                && Planner.entry(movedAsideAs: origin.name) != id
            if place.parent != origin.parent || isStaged { followed[id] = origin }
        }
        return followed
    }

    /// The local items that have content which the server lacks in them, by how sure that is.
    private struct NewContent {
        var certain: Set<EntryID> = []
        /// A file has been written and isn't hashed yet, or is one that the agent has downloaded.
        var likely: Set<EntryID> = []
        /// A moved file is hashed again, since an edit may have kept its size and time. Or a folder
        /// couldn't be read.
        var possible: Set<EntryID> = []
    }

    private func newContent() -> NewContent {
        var new = NewContent()
        for id in self.unreadable { new.possible.formUnion(self.ancestry(of: id, on: .local)) }
        for id in self.openIDs {
            guard let entry = self[id], let local = entry.local, !entry.isLeftover else { continue }
            var above: [EntryID] { self.ancestry(of: id, on: .local) }
            if entry.synced == nil {
                new.certain.formUnion(above)
            } else if let content = local.content, !entry.wasUnedited {
                if content.hash == nil || content == entry.incoming?.content {
                    new.likely.formUnion(above)
                } else {
                    new.certain.formUnion(above)
                }
            }
            if entry.hasUnsentMove { new.certain.formUnion(above.dropFirst()) }
            if entry.recheck != nil { new.possible.formUnion(above) }
        }
        return new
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
        // A temporary name makes the origin's folder the synced one.
        return ours != base || self.crossedMoves.origins[id]?.parent == ours
            || above.contains {
                !kept.contains($0)
                    && (self[$0]?.hasUnsentMove == true || self.crossedMoves.folders.contains($0))
            }
    }
}

extension Planner {
    /// The step that returns one edited item to its origin, or `nil` if none can return now.
    var returnStep: Step? {
        let returns = self.trees.crossedMoves.returns.filter {
            !self.context.busy.contains($0.key) && !self.context.isHeld($0.key)
        }
        guard let (id, origin) = returns.min(by: { $0.key < $1.key }), let entry = self.trees[id]
        else { return nil }
        let isFree = self.trees.entry(at: origin, on: .local) == nil
        return Step(
            id: id, operation: .renameAside(to: isFree ? origin : self.aside(entry, of: origin)))
    }

    /// Returns whether an entry, or a folder above it on the disk, is one of `ids`.
    func isWithin(_ ids: some Collection<EntryID>, _ entry: SyncEntry) -> Bool {
        !ids.isEmpty && self.trees.ancestry(of: entry.id, on: .local).contains(where: ids.contains)
    }
}

extension SyncEntry {
    /// Whether the user has moved the entry to a folder in which the server doesn't have it.
    var hasUnsentMove: Bool {
        guard let parent = self.local?.place.parent, let synced else { return false }
        return parent != synced.place.parent && parent != self.remote?.place.parent
    }
}
