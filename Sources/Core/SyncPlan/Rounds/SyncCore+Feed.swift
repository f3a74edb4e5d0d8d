import Primitives

extension SyncCore {
    /// How many entries of a mass change have their paths in memory at a time during recovery.
    private static let maxFlushedEntries = 4_096

    private var isOwnDrive: Bool { self.trees.position.drive == self.trees.position.user }

    /// Records what an earlier run did to the folder after its last commit.
    ///
    /// Those changes agree with the stored remote tree. Once the feed has replaced that, they would
    /// look like the user's, and cause conflicts or bring deleted files back.
    mutating func recover(into effects: inout [SyncEffect]) {
        let trees = self.trees
        let pending = trees.openIDs.filter { trees[$0]?.remote != trees[$0]?.synced }
        if !pending.isEmpty { self.flush(pending[...], into: &effects) }
    }

    /// Makes durable what a killed process may have done to these entries, and then scans.
    mutating func flush(_ ids: ArraySlice<EntryID>, into effects: inout [SyncEffect]) {
        let trees = self.trees
        for id in ids.prefix(Self.maxFlushedEntries) {
            // A new file is installed only after `incoming` is committed.
            guard let entry = trees[id],
                entry.local != nil || entry.isFolder || entry.incoming != nil
            else { continue }
            for case let node? in [entry.local, entry.remote] {
                guard let path = trees.path(to: node.place, on: .local) else { continue }
                effects.append(.flush(path: path))
            }
        }
        let rest = ids.dropFirst(Self.maxFlushedEntries)
        guard rest.isEmpty else {
            effects.append(.flushNow)
            return self.runNext([.flush(rest)])
        }
        effects.append(.scan)
        self.runNext([.recordAgreements])
    }

    /// Brings the remote tree up to date.
    mutating func apply(_ feed: FeedPass, into effects: inout [SyncEffect]) {
        let old = self.trees.position
        self.trees.position.remotePath = feed.position.remotePath
        self.trees.position.drive = feed.position.drive
        self.trees.position.number = feed.position.number
        self.trees.position.restoreGeneration = feed.position.restoreGeneration
        self.trees.position.cursor = feed.position.cursor
        self.trees.position.user = feed.position.user
        (self.isWritable, self.editableItems) = (feed.isWritable, feed.editableItems)
        self.serverTime = (feed.serverTime, self.now)
        self.author = (feed.position.user, feed.device, feed.serverTime)
        self.trees.setExcludedPaths(feed.excludedPaths)
        let deleted = self.remoteDeletions
        let isTree = self.trees.apply(feed.update)
        self.noteRemoteDeletions(besides: deleted)
        let totals = self.trees.totals
        guard isTree, (totals.files, totals.folders, totals.bytes) == feed.totals else {
            return effects.append(.startOver(reason: "the totals differ"))
        }
        // A new state may replace a lost one that had recorded a revocation. Assume so until a scan
        // finds no edits that were set aside, or they would be uploaded to the share.
        if old.user.isEmpty, !self.isOwnDrive {
            self.trees.position.wasRevoked =
                self.trees.entry(at: Place(.root, Self.unsynced), on: .remote) == nil
        }
        // Excluded paths follow their folders. If the trees were committed first, a crash would
        // leave the old paths in the settings, and the folders would be downloaded.
        let paths = self.trees.rules.excludedPaths
        guard paths != feed.excludedPaths else { return }
        effects += [.saveExclusions(old: feed.excludedPaths, new: paths), .mark(.subtree(.root))]
    }

    /// Lets each of the server's ignore files come first in its folder, so that nothing that it
    /// ignores is transferred. A large one would hold up everything else.
    func putIgnoreFilesFirst(in plan: inout Plan) {
        let trees = self.trees
        var files: [EntryID: EntryID] = [:]
        for id in trees.openIDs {
            guard let entry = trees[id], let node = entry.remote,
                node.place.name.utf8.elementsEqual(SyncRules.ignoreFile.utf8),
                node.content != entry.synced?.content, self.holds.problem(of: id) == nil,
                node.content?.sizeBytes ?? 0 <= JobLane.maxSmallFileBytes
            else { continue }
            files[id] = node.place.parent
        }
        guard !files.isEmpty else { return }
        let planned = Set(plan.steps.map(\.id))
        files = files.filter { id, _ in
            planned.contains(id) || self.schedule.busy.contains(id)
                || self.holds.contains(id, at: self.now)
        }
        let folders = Set(files.values)
        func waits(_ step: Step) -> Bool {
            [Side.local, .remote].contains { side in
                trees.ancestry(of: step.id, on: side).dropFirst().contains(where: folders.contains)
            }
        }
        plan.steps.removeAll { files[$0.id] == nil && waits($0) }
        if plan.atomic.contains(where: waits) { plan.atomic = [] }
    }

    /// Removes what the server has of a revoked share.
    func clearFolder(into effects: inout [SyncEffect]) {
        var synced: [(entry: SyncEntry, path: [UInt8])] = []
        self.trees.walk(.root, on: .local) { entry in
            let content = entry.local?.content
            if entry.isFolder || (content?.hash != nil && content == entry.synced?.content),
                let path = self.trees.path(of: entry.id, on: .local)
            {
                synced.append((entry, Array(path.utf8)))
            }
            return true
        }
        // The state goes first. Otherwise a crash would turn the removals into the user's.
        effects += [.checkStore, .commitRevocation, .clearFolder(synced.reversed())]
    }
}
