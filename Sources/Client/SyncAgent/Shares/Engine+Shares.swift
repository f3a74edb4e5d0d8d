import IORuntime
import Primitives
import SyncPlan
import Synchronization

extension Engine {
    /// A share's deletions wait until none has come for this long, since they may be the start of
    /// the removal of its folder.
    static let shareQuietPeriod = Duration.seconds(10)
    /// How long a deletion waits for another agent, which a share's owner can keep from answering.
    private static let maxAnswerWait = Duration.seconds(300)
    /// How long a `FolderProbe` can delay a change, since a build may never come to rest.
    private static let maxProbeWait = Duration.seconds(600)
    /// How long `cp` may take to put the first item into a new folder.
    private static let emptyFolderWait = Duration.seconds(1)

    /// Holds deletions while the user may be removing the share. Returns whether they may proceed.
    func isQuiet(orHolds ids: [EntryID]) -> Bool {
        guard self.setup.isShare, !ids.isEmpty else { return true }
        self.probeUnscanned()
        let end = max(self.schedule.lastDeletion, self.schedule.lastShrink) + Self.shareQuietPeriod
        guard self.now < end else { return true }
        for id in ids { self.holds.hold(id, until: end) }
        return false
    }

    /// Looks for deletions among the ignored and skipped items, and in the local trash.
    private func probeUnscanned() {
        let last = self.schedule.unscanned
        guard self.now - self.schedule.lastDeletion < Self.maxProbeWait,
            last.map({ self.now - $0.at >= Self.shareQuietPeriod / 2 }) ?? true
        else { return }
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
        let probe = FolderProbe(roots, in: self.folder.tree)
        if let last, probe.hasShrunk(since: last.probe) { self.schedule.lastShrink = self.now }
        self.schedule.unscanned = (probe, self.now)
    }

    /// Holds a new folder while it may be a copy of a share whose marker is yet to come: it keeps
    /// changing, and has only names that a share has. Returns whether it is held.
    func holdsAsCopy(_ id: EntryID) throws(FileError) -> Bool {
        let (tree, last) = (self.folder.tree, self.schedule.newFolders[id])
        let shares = self.scanner.shares?.records.withLock { $0.filter { !$0.isRemoved } } ?? []
        let since = last?.since ?? self.now
        guard self.isContinuous, !shares.isEmpty, self.now - since < Self.maxProbeWait,
            let path = self.trees.path(of: id, on: .local).map({ Array($0.utf8) })
        else { return false }
        let items = try tree.list(path)
        func has(_ share: ShareRecord, _ item: FolderEntry) -> Bool {
            do { return try tree.status(Array("\(share.name)/".utf8) + item.name) != nil } catch {
                return false
            }
        }
        guard shares.contains(where: { share in items.allSatisfy { has(share, $0) } }) else {
            return false
        }
        let probe = FolderProbe([path], in: tree)
        guard probe != last?.probe else { return false }
        self.schedule.newFolders[id] = (probe, since)
        self.scanner.mark(id, .listing)
        let wait = items.isEmpty ? Self.emptyFolderWait : Self.shareQuietPeriod
        self.holds.hold(id, until: self.now + wait)
        return true
    }

    /// Checks that no file in a deleted item has been moved to another drive that lacks it so far.
    func checkNotMoving(_ entry: SyncEntry) throws(ItemError) {
        // An item that takes the name waits for this deletion, and may be awaited in turn.
        guard let group = self.setup.group, let place = entry.remote?.place,
            self.trees.entry(at: place, on: .local) == nil
        else { return }
        // In a single pass, the other agents may have ended after their scan.
        let time =
            self.schedule.asked[entry.id]
            ?? (self.isContinuous ? self.now : Instant(nanoseconds: 0))
        self.schedule.asked[entry.id] = time
        let waits = !self.isContinuous || self.now - time <= Self.maxAnswerWait
        guard let unsent = group.unsent(asOf: time, besides: self.setup.inbox, waits: waits) else {
            throw .moving
        }
        func isUnsent(_ entry: SyncEntry) -> Bool {
            guard let content = entry.synced?.content, content.sizeBytes > 0 else { return false }
            let unhashed = Content(hash: nil, sizeBytes: content.sizeBytes, isLink: content.isLink)
            return unsent.contains { $0.contains(content) || $0.contains(unhashed) }
        }
        var isMoving = isUnsent(entry)
        self.trees.walk(entry.id, on: .remote) { child in
            isMoving = isMoving || isUnsent(child)
            return !isMoving
        }
        if isMoving { throw .moving }
    }

    /// Handles what concerns the other agents of the folder, before a scan.
    func noteForGroup(_ arrivals: InboxContents) {
        guard let group = self.setup.group else { return }
        if let time = arrivals.askedAt, time > self.schedule.scannedAsOf {
            self.schedule.scannedAsOf = time
            if !self.scanner.isWatching { self.scanner.mark(.root, .subtree) }
        }
        let names = Set(group.records.withLock { $0.map { Array($0.name.utf8) } })
        for case .changed(_, let name) in arrivals.events where names.contains(name) {
            group.wakeSupervisor()
        }
    }

    /// Tells the other agents what this one has yet to upload, after a scan.
    func publishUnsent() {
        guard let group = self.setup.group, !self.scanner.isDirty else { return }
        let unsent = self.trees.openIDs.compactMap { self.trees[$0] }
            .filter { $0.local?.content != $0.synced?.content }.compactMap(\.local?.content)
        group.publish(Set(unsent), asOf: self.schedule.scannedAsOf, by: self.setup.inbox)
        self.schedule.asked = self.schedule.asked.filter { self.trees[$0.key]?.isSettled == false }
        self.schedule.newFolders = self.schedule.newFolders.filter {
            self.trees[$0.key]?.isSettled == false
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
            self.skipped[folder, default: [:]][item.name] = (
                isKnown ? .movedShare : .strayShare, nil
            )
        }
        return true
    }

    /// Forgets a folder in which a marker has appeared, and returns whether it is one.
    func untracksShare(_ folder: EntryID, _ listing: Listing) -> Bool {
        let marker = Array(SyncRules.shareMarker.utf8)
        guard listing.found.contains(where: { $0.name == marker }),
            let place = self.trees[folder]?.local?.place
        else { return false }
        self.trees.untrack(folder)
        self.mark(place)
        return true
    }
}

extension ItemError {
    static let moving = ItemError(
        code: "moving",
        message: "it stays on the server until the drive that it may have moved to has synced",
        isTransient: true)
    static let strayShare = Self.stray("was copied or partly deleted, or you have lost access")
    static let movedShare = Self.stray("syncs only at the top of a folder with --shares on")
    static let excludedShare = Self.stray("is excluded")
    static let endedShare = Self.stray("is hidden, or no longer shared with you", "share-ended")

    private static func stray(_ reason: String, _ code: String = "stray-share") -> ItemError {
        ItemError(
            code: code,
            message: "this shared folder \(reason); deleting it affects only this device")
    }
}
