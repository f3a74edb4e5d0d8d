import Primitives

// Orders the steps on the server so that nobody reads what the user didn't put before them.
//
// The trees show where the user ended up, not how. Suppose that the server has
// `work/trip/{passport, plan}`, and the disk has `club/trip/plan`, edited. If `club` is shared,
// moving first would show it the passport and the old plan. If `work` is shared, uploading first
// would show it an edit that may have been made after the move. Only the server knows which is so.
//
// So a move is first sent on the condition that its *readers*, the recipients and links that the
// folders above it name, stay the same. Nearly always they do. A refusal says what would change:
//
//   the move          the agent
//   ---------------   -----------------------------------------------------------------------
//   loses readers     moves, and then sends the changes below
//   adds readers      sends the changes below, each upload on the condition that the move still
//                     loses none, and then moves if nothing else has changed
//   does both         likewise, but deletes each edited file, and uploads it after the move
//   (server can't     moves if no edit is unsent, and otherwise asks the user
//   say)
//
// What must stay true:
//
// - Nothing is created in, or moved into, a folder whose move is unsent.
// - Nothing is downloaded there either. So if the folder has content that the user can't have seen
//   when they moved it, the trees keep showing that, and a move that adds readers is a question.
// - No upload waits for a move that waits for it.
extension Planner {
    /// Returns the entries at or above `id` on the disk whose move is unsent, innermost first.
    func movers(at id: EntryID) -> [SyncEntry] {
        guard self.memo.hasMovers else { return [] }
        return self.trees.ancestry(of: id, on: .local).compactMap { self.trees[$0] }
            .filter(self.isMoving)
    }

    /// If the user has moved a folder and then moved it back, the trees agree about its place, but
    /// the request for the first move may still be on its way.
    func isMoving(_ entry: SyncEntry) -> Bool {
        guard let parent = entry.local?.place.parent, entry.remote != nil else { return false }
        return (entry.hasUnsentMove && self.mayMove(entry))
            || self.changesInFlight(of: entry).contains { $0.place?.parent ?? parent != parent }
    }

    /// Returns why an entry can't be created in a folder on the server, or moved there, yet.
    func readerObstacle(for entry: SyncEntry, entering folder: EntryID) -> Decision? {
        self.movers(at: folder).first {
            // If the move loses readers too, a new name goes in one command with it.
            let goesFirst = self.trees.readerChange(of: $0) == .adds && self.precedes(entry, $0)
            return !goesFirst && !self.together.contains($0.id)
        }.map { .wait(for: $0.id, .other) }
    }

    /// Returns why nothing may be downloaded at or below an entry yet.
    func downloadObstacle(at id: EntryID) -> Decision? {
        self.movers(at: id).first.map { .wait(for: $0.id, .other) }
    }

    /// Returns whether the move of `mover` waits for the changes of `entry`.
    private func precedes(_ entry: SyncEntry, _ mover: SyncEntry) -> Bool {
        self.trees.readerChange(of: mover)?.addsReaders == true
            && self.trees.ancestry(of: entry.id, on: .remote).contains(mover.id)
    }

    /// Decides how a file's new content gets to the server.
    func upload(_ entry: SyncEntry) -> Decision {
        let movers = self.movers(at: entry.id)
        guard let innermost = movers.first, let outermost = movers.last?.local else {
            return .run(.upload)
        }
        guard entry.remote?.content == entry.synced?.content,
            let mover = movers.first(where: { self.precedes(entry, $0) }),
            !movers.contains(where: { self.context.busy.contains($0.id) })
        else { return .wait(for: innermost.id, .other) }
        // The move is a question.
        if self.trees.readers.isUnsupported { return .nothing }
        guard self.trees.readerChange(of: innermost) == .both || self.wasRefused(entry) else {
            // Unlike the folder that the user has chosen, this one is at its final place.
            let above = self.trees.ancestry(of: outermost.place.parent, on: .local)
            let folder = above.first { self.trees[$0]?.remote != nil } ?? .root
            return .run(.upload, [.keepsReaders(moving: innermost.id, into: folder)])
        }
        // The old readers must not get the new content, nor the new ones the old.
        guard self.changes(below: mover).unseen.isEmpty else { return .nothing }
        if self.isConfirmed(.replace, mover, entry.id) { return .run(.delete(.remote)) }
        return self.trees.readers.sharedFiles.contains(entry.id)
            ? .ask(.replace, about: mover.id, [entry.id]) : .run(.delete(.remote), [.unshared])
    }

    private func wasRefused(_ entry: SyncEntry) -> Bool {
        self.trees.readers.refusedUploads.contains(entry.id)
    }

    /// Decides about a move into another folder on the server, which nothing else is in the way of.
    func send(_ entry: SyncEntry, to place: Place) -> Decision {
        let move = Operation.move(.remote, to: place)
        // A folder that loses readers must not have lost an item to one of them meanwhile. See
        // SyncTrees+CrossedMoves.swift.
        guard let change = self.trees.readerChange(of: entry) else {
            return .run(move, [entry.isFolder ? .sameReaders : .noNewReaders])
        }
        guard change.addsReaders else {
            return .run(
                move, (self.trees.readers.isUnsupported ? [] : [.noNewReaders]) + [.unchanged])
        }
        // A deletion in a part that is yet to be scanned would be missed.
        guard self.context.hasScannedAll else { return .nothing }
        let changes = self.changes(below: entry)
        guard changes.unseen.isEmpty else { return .ask(.move, about: entry.id, changes.unseen) }
        let first = changes.unsent.first { $0.isEdit || !self.together.contains($0.id) }
        return first.map { .wait(for: $0.id, .other) } ?? .run(move, [.unchanged])
    }

    private func isConfirmed(_ kind: Question.Kind, _ mover: SyncEntry, _ item: EntryID) -> Bool {
        self.memo.confirmed[mover.id]?[kind]?.contains(item) == true
    }

    // MARK: What a move would take along

    /// How an item on the server, with all that is below it, differs from the disk.
    struct Changes {
        /// The local changes that must be sent first.
        var unsent: [(id: EntryID, isEdit: Bool)] = []
        /// What the user can't have seen, or whose change can't be sent, unless they have confirmed
        /// it.
        var unseen: [EntryID] = []
    }

    /// What a pass over the entries computes only once.
    final class Memo {
        var hasMovers = true
        /// The items of the confirmed questions, by their subject.
        var confirmed: [EntryID: [Question.Kind: Set<EntryID>]] = [:]
        fileprivate var unsent: [EntryID: [(id: EntryID, isEdit: Bool)]]?
        fileprivate var changes: [EntryID: Changes] = [:]

        func forgetChanges() { (self.unsent, self.changes) = (nil, [:]) }
    }

    private func changes(below mover: SyncEntry) -> Changes {
        if let known = self.memo.changes[mover.id] { return known }
        if self.memo.unsent == nil { self.memo.unsent = self.findUnsent() }
        var changes = Changes(unseen: self.findUnseen(below: mover))
        for change in self.memo.unsent?[mover.id] ?? [] {
            let isHashed = self.trees[change.id]?.local?.content?.hash != nil
            if self.context.isStuck(change.id)
                || (change.isEdit && isHashed && self.trees.readers.isUnsupported)
            {
                changes.unseen.append(change.id)
            } else if !self.isConfirmed(.move, mover, change.id) {
                changes.unsent.append(change)
            }
        }
        changes.unseen = Set(changes.unseen).filter { !self.isConfirmed(.move, mover, $0) }.sorted()
        self.memo.changes[mover.id] = changes
        return changes
    }

    /// Returns the items on the server that are excluded, unreadable, or not there on the disk yet.
    private func findUnseen(below mover: SyncEntry) -> [EntryID] {
        var found: [EntryID] = []
        func visit(_ entry: SyncEntry) -> Bool {
            guard let remote = entry.remote else { return false }
            if entry.hasUnsentMove, !self.trees.intendedAncestry(of: entry.id).contains(mover.id) {
                return false
            }
            let (ours, name) = (entry.local?.content, remote.place.name)
            let isExcluded = entry.isExcluded && entry.local == nil
            // Of what file managers leave behind, only `Thumbs.db` and its like have thumbnails.
            if isExcluded, SyncRules.isFolderMetadata(name), !name.hasByteSuffix(".db") {
                return false
            }
            let isNew =
                remote.content != entry.synced?.content && remote.content != ours
                && (ours == nil || ours?.hash != nil)
            let isMovedIn =
                entry.isMoved(on: .remote) && entry.local != nil
                && !self.trees.ancestry(of: entry.id, on: .local).contains(mover.id)
            if isExcluded || isNew || isMovedIn || self.trees.unreadable.contains(entry.id) {
                found.append(entry.id)
            }
            return true
        }
        if visit(mover), mover.isFolder { self.trees.walk(mover.id, on: .remote, visit) }
        return found
    }

    /// Returns the unsent changes below each move that adds readers.
    private func findUnsent() -> [EntryID: [(id: EntryID, isEdit: Bool)]] {
        var unsent: [EntryID: [(id: EntryID, isEdit: Bool)]] = [:]
        for id in self.trees.openIDs {
            guard let entry = self.trees[id], !entry.isExcluded || entry.local != nil else {
                continue
            }
            let inFlight = self.changesInFlight(of: entry)
            guard (entry.synced != nil && entry.remote != nil) || !inFlight.isEmpty else {
                continue
            }
            // The folders that have the item on the server, or are about to get it.
            let parents = ([entry.remote?.place] + inFlight.map(\.place)).compactMap { $0?.parent }
            // A folder's deletion covers its contents.
            if entry.local == nil, inFlight.isEmpty,
                parents.allSatisfy({ self.trees[$0]?.isDeleted(on: .local) == true })
            {
                continue
            }
            let intended = self.trees.intendedAncestry(of: id)
            let isEdited = self.isEdited(entry, inFlight)
            let isRenamed =
                entry.isMoved(on: .local) && !entry.isMoved(on: .remote) && !entry.hasUnsentMove
            // A folder that is being moved in may itself have contents that differ.
            let isArriving = entry.remote != nil && inFlight.contains { $0.place != nil }
            for mover in Set([id] + parents.flatMap { self.trees.ancestry(of: $0, on: .remote) }) {
                guard self.trees[mover].flatMap(self.trees.readerChange)?.addsReaders == true else {
                    continue
                }
                let isLeaving = entry.local == nil || !intended.contains(mover)
                // What only leaves with a folder above it is covered by that folder's move.
                let isOwnChange =
                    isLeaving
                    ? entry.local == nil || entry.hasUnsentMove || !inFlight.isEmpty
                    : isEdited || isRenamed || isArriving
                guard isOwnChange else { continue }
                unsent[mover, default: []].append((id, isEdited && !isLeaving))
            }
        }
        return unsent
    }

    /// Returns whether the server has, or is about to get, a content that the user has replaced.
    private func isEdited(_ entry: SyncEntry, _ inFlight: [SentChange]) -> Bool {
        guard let ours = entry.local?.content else { return false }
        // An upload of what the disk still has needn't end first, or a large import would hold the
        // move for hours.
        if inFlight.contains(where: { $0.content ?? ours != ours }) { return true }
        guard let theirs = entry.remote?.content, theirs != ours,
            theirs == entry.synced?.content || ours.hash == nil
        else { return false }
        // A file that changes all the time, such as a log, would otherwise hold the move forever.
        guard let upload = self.trees.readers.uploads[entry.id] else { return true }
        return upload.content != theirs
            || !self.trees.intendedAncestry(of: entry.id).isSubset(of: upload.ancestry)
    }

    /// Returns the changes that the server may still apply. Those of a job that has ended can't be,
    /// because the agent fences its requests before it reads the feed.
    private func changesInFlight(of entry: SyncEntry) -> [SentChange] {
        self.context.busy.contains(entry.id) ? entry.sent : []
    }
}
