import Primitives

// Keeps the steps on the server from showing anybody content that the user didn't put there.
//
// Any folder may be shared, and the agent doesn't know which ones are. So every folder above an
// item counts as an audience, and the rule is: **no step puts content below a folder unless the
// disk has had it there.** The trees show only where the user ended up, not in which order they got
// there, so the steps must be safe for every order.
//
// Suppose that the server has `work/trip/{passport, plan}`, and the disk has `shared/trip/plan`,
// which was edited. The user may have deleted the passport and edited the plan before the move, or
// after it. Moving first could show the passport and the old plan to `shared`, and uploading first
// could show the new plan to `work`. So the agent does this:
//
//   1. delete `work/trip/passport`       removing content shows nothing to anybody
//   2. move `trip` up, to a temporary    whoever can read the top folder could read `work/trip`,
//      name in the top folder            and will be able to read `shared/trip`
//   3. upload `plan`
//   4. move `trip` to `shared/trip`      all that it has is now on the disk there
//
// Step 2 *stages* the item, in the deepest folder that is above both its old and its new place. It
// is needed only if an upload and a move wait for each other, so `Planner.resolve` plans it. The
// item keeps its ID, versions and shares, and after a crash the stored trees lead to the next step.
//
// A move into another folder depends on what the item contains on the server:
//
//   on the disk, that content                    the move
//   ------------------------------------------   ---------------------------------------------
//   is the same, or older than another's edit    goes ahead
//   was deleted, edited or moved out             waits for that change (`findUnshown`)
//   likewise, but the change can't be sent       is held for the user (`Planner.pass`)
//   is excluded, not downloaded, or unreadable   is held for the user (`hasUnseenContents`)
extension Planner {
    /// Returns why new content can't go into a file or folder on the server yet, or `nil` if it
    /// can.
    func audienceObstacle(toWriting target: EntryID) -> Decision? {
        var intended: Set<EntryID>?
        for id in self.trees.ancestry(of: target, on: .remote) {
            guard let entry = self.trees[id], let parent = entry.remote?.place.parent else { break }
            // If the user has moved a folder and then moved it back, the trees agree about its
            // place, but the request for the first move may still be on its way.
            let requested = self.changesInFlight(of: entry).compactMap(\.place)
            if requested.contains(where: { $0.parent != parent }) {
                return .wait(for: id, .completion)
            }
            guard parent != entry.intendedParent else { continue }
            // An unsent move is harmless here if it only leads further down, as from `docs` to
            // `docs/old`: the disk has the content below `docs` too.
            intended = intended ?? self.trees.intendedAncestry(of: target)
            if intended?.contains(parent) == false { return .wait(for: id, .unsentMove) }
        }
        return nil
    }

    /// Returns why an item can't move into another folder on the server yet, or `nil` if it can.
    func audienceObstacle(toMoving entry: SyncEntry, into folder: EntryID) -> Decision? {
        // A move upwards adds no audience.
        if self.trees.ancestry(of: entry.id, on: .remote).contains(folder) { return nil }
        // A deletion in a part that is yet to be scanned would be missed below.
        guard self.context.hasScannedAll else { return .nothing }
        // This comes before any wait that could stage the folder, so that it keeps its name.
        if entry.isFolder, !self.context.isConfirmed(entry.id), self.hasUnseenContents(entry.id) {
            return .needsConfirmation
        }
        if let obstacle = self.audienceObstacle(toWriting: folder) { return obstacle }
        guard let (id, reason) = self.unshown.item(below: entry.id, self.findUnshown) else {
            return nil
        }
        // That upload may be into this very folder, and so wait for this move. An entry that waits
        // for itself is a cycle, which `resolve` breaks by staging it.
        let mustStage = reason == .deletionAfterUpload && self.stage(entry.id) != nil
        return mustStage ? .wait(for: entry.id, .unsentMove) : .wait(for: id, .unshownContent)
    }

    /// Returns the step that moves an item up, out of all folders that it has left on the disk, or
    /// `nil` if there are no such folders. From `a/b/c/item` towards `a/d/item`, it goes to `a`.
    func stage(_ id: EntryID) -> Step? {
        let intended = self.trees.intendedAncestry(of: id)
        let fromRoot = self.trees.ancestry(of: id, on: .remote).dropFirst().reversed()
        guard let common = fromRoot.prefix(while: intended.contains).last, common != fromRoot.last
        else { return nil }
        return self.moveAside(id, on: .remote, into: common)
    }

    /// Returns whether a folder has items on the server that the user can't have seen in it when
    /// they moved it, or may have deleted unnoticed.
    private func hasUnseenContents(_ folder: EntryID) -> Bool {
        var isFound = false
        self.trees.walk(folder, on: .remote) { child in
            // Of what file managers leave behind, only `Thumbs.db` and its like have thumbnails.
            let name = child.remote?.place.name ?? ""
            if child.local == nil, child.isExcluded || child.synced == nil {
                isFound = isFound || !SyncRules.isFolderMetadata(name) || name.hasByteSuffix(".db")
            }
            if self.trees.unreadable.contains(child.id) { isFound = true }
            return !isFound
        }
        return isFound
    }

    // MARK: What the disk hasn't had there

    /// Names, for each item, something that it contains on the server but not on the disk.
    ///
    /// One look at all changes answers for every move in a pass, and most passes have no move.
    final class Unshown {
        /// Why an entry differs. A move waits for the first kind that it has, so that an item is
        /// staged as late as possible, and doesn't stay there while a deletion is held.
        enum Reason: Comparable {
            /// The deletion waits for an upload, as a loose git object does for its pack.
            case deletionAfterUpload
            /// It was deleted or moved out, or a request for it is on its way.
            case leaving
            case edited
        }

        typealias Items = [EntryID: (id: EntryID, reason: Reason)]
        private var items: Items?

        func item(below id: EntryID, _ find: () -> Items) -> Items.Value? {
            if self.items == nil { self.items = find() }
            return self.items?[id]
        }

        func forget() { self.items = nil }
    }

    private func findUnshown() -> Unshown.Items {
        var items = Unshown.Items()
        for id in self.trees.openIDs {
            guard let entry = self.trees[id] else { continue }
            let inFlight = self.changesInFlight(of: entry)
            guard (entry.synced != nil && entry.remote != nil) || !inFlight.isEmpty else {
                continue
            }
            // The folders that have the item on the server, or are about to get it.
            let parents = ([entry.remote?.place] + inFlight.map(\.place)).compactMap { $0?.parent }
            let difference = self.difference(of: entry, inFlight)
            let hasMoved = parents.contains { $0 != entry.intendedParent }
            guard let reason = difference ?? (hasMoved ? .leaving : nil) else { continue }
            var containers = [id] + parents.flatMap { self.trees.ancestry(of: $0, on: .remote) }
            if difference == nil {
                // An item that has only moved differs just for the folders that it has left.
                containers.removeAll(where: self.trees.intendedAncestry(of: id).contains)
            }
            if self.context.isStuck(id) { containers.removeAll(where: self.context.isConfirmed) }
            for container in containers where items[container].map({ reason < $0.reason }) ?? true {
                items[container] = (id, reason)
            }
        }
        return items
    }

    /// Returns how an entry differs from the disk in other ways than by its place.
    private func difference(of entry: SyncEntry, _ inFlight: [SentChange]) -> Unshown.Reason? {
        guard let local = entry.local else {
            if entry.isExcluded { return nil }
            return self.context.awaitsUpload(entry.id) ? .deletionAfterUpload : .leaving
        }
        for change in inFlight {
            if let content = change.content {
                // An upload of what the disk still has needn't end first, or a large import would
                // hold the move for hours.
                if content != local.content { return .leaving }
            } else if change.place != nil, entry.remote != nil {
                // A folder that is being moved in may itself have contents that differ.
                return .leaving
            }
        }
        // Content that differs from the synced one is another user's edit.
        guard let content = entry.remote?.content, content == entry.synced?.content,
            content != local.content
        else { return nil }
        // A file that changes all the time, such as a log, would otherwise hold the move forever.
        if let upload = self.trees.uploadsBeforeMoves[entry.id], upload.content == content,
            self.trees.intendedAncestry(of: entry.id).isSubset(of: upload.ancestry)
        {
            return nil
        }
        return .edited
    }

    /// Returns the changes that the server may still apply. Those of a job that has ended can't be,
    /// because the agent fences its requests before it reads the feed.
    private func changesInFlight(of entry: SyncEntry) -> [SentChange] {
        self.context.busy.contains(entry.id) ? entry.sent : []
    }
}

extension SyncEntry {
    /// The folder in which the entry will be once both sides agree. If both have moved it, the move
    /// on the server stands. A rename there doesn't, even while `merge` skips the entry as busy.
    var intendedParent: EntryID? {
        let theirs = self.remote?.place.parent
        if let theirs, let synced, theirs != synced.place.parent { return theirs }
        return self.local?.place.parent ?? theirs
    }
}

extension SyncTrees {
    /// Returns an entry and the folders above it on one side, ending with the root.
    func ancestry(of id: EntryID, on side: Side) -> [EntryID] {
        Array(sequence(first: id) { self[$0]?[side]?.place.parent }.prefix(Self.maxDepth))
    }

    /// Returns an entry and the folders that will be above it once all moves have been applied.
    func intendedAncestry(of id: EntryID) -> Set<EntryID> {
        // Folders that two users have moved into each other form a cycle that lacks the root.
        Set(sequence(first: id) { self[$0]?.intendedParent }.prefix(Self.maxDepth)).union([.root])
    }
}
