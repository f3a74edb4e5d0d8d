import Primitives

// Applies the `SyncRules` to the remote tree.
extension SyncTrees {
    typealias Anchor = (folder: EntryID, rest: ArraySlice<Substring>)
    typealias RulesBeforeUpdate = (ignoreFile: RemoteStamp?, anchors: [Anchor])

    var rulesBeforeUpdate: RulesBeforeUpdate {
        (self.remoteIgnoreFile, self.rules.excludedPaths.map(self.anchor))
    }

    /// Notes who has changed the ignore file, and lets the excluded paths follow their folders.
    func reviewRules(since before: RulesBeforeUpdate) {
        let (ignoreFile, anchors) = before
        // If another user has changed the ignore file, remember the rules that this user last
        // accepted. Otherwise others could change what is uploaded from here without notice.
        if case let new = self.remoteIgnoreFile, new?.version != ignoreFile?.version, !self.isNew {
            let isOwn = new?.updatedBy == self.position.user
            self.position.acceptedRules = isOwn ? nil : self.position.acceptedRules ?? self.rules
        }
        let paths = zip(anchors, self.rules.excludedPaths).map { anchor, old in
            // A folder with an invented name has left the share, so its path stays as if it were
            // gone. Otherwise the user's exclusions would keep that name forever.
            guard let path = self.path(of: anchor.folder, on: .remote),
                !self.hasInventedPath(anchor.folder)
            else { return old }
            let new = (path.splitBytes(separator: "/") + anchor.rest).joined(separator: "/")
            return FoldedName.of(new) == FoldedName.of(old) ? old : new
        }
        self.setExcludedPaths(paths)
    }

    private var remoteIgnoreFile: RemoteStamp? {
        self.entry(at: Place(.root, SyncRules.ignoreFile), on: .remote)?.remoteStamp
    }

    /// Splits a path into its deepest remote folder, and the names below that.
    private func anchor(_ path: String) -> Anchor {
        var (folder, rest) = (EntryID.root, path.splitBytes(separator: "/")[...])
        while let name = rest.first,
            let entry = self.entry(at: Place(folder, String(name)), on: .remote), entry.isFolder
        {
            (folder, rest) = (entry.id, rest.dropFirst())
        }
        return (folder, rest)
    }

    /// Replaces the paths that selective sync leaves on the server.
    func setExcludedPaths(_ paths: [String]) {
        guard paths != self.rules.excludedPaths else { return }
        self.setRules(SyncRules(patterns: self.rules.patterns, excludedPaths: paths))
    }

    /// Returns whether selective sync excludes a place, even if a move of its folder is pending.
    public func deselects(_ place: Place) -> Bool {
        guard !self.rules.excludedPaths.isEmpty else { return false }
        let path = self.path(to: place, on: .remote) ?? self.path(to: place, on: .local)
        return path.map(self.rules.deselects) == true
    }

    /// Replaces the rules, and works out again which remote items they exclude.
    @_spi(Testing) public func setRules(_ rules: SyncRules) {
        self.header.rules = rules
        self.reviewContents(of: .root)
    }

    private func reviewContents(of folder: EntryID) {
        self.walk(folder, on: .remote) { entry in
            self.review(entry)
            return true
        }
    }

    /// Returns whether the scanner would skip an item that the agent puts at a local place.
    ///
    /// With `/build/*.o` ignored, `mv src build` makes the place of a new `src/a.o` ignored before
    /// the server has the move. The scanner wouldn't see the download, and take it for deleted.
    func wouldHide(_ place: Place, isFolder: Bool) -> Bool {
        guard self.rules.dependOnFolders, let path = self.path(to: place, on: .local) else {
            return false
        }
        return self.rules.ignores(path, isFolder: isFolder) || self.deselects(place)
    }

    /// Applies the rules to the entries that have new places. Returns `false` if there is a cycle.
    func reviewMoves(_ olds: [SyncEntry]) -> Bool {
        for old in olds {
            guard let entry = self[old.id], let place = entry.remote?.place,
                place != old.remote?.place
            else { continue }
            guard self.path(of: place.parent, on: .remote) != nil else { return false }
            let hasChanged = self.review(entry)
            guard entry.isFolder, hasChanged || (old.remote != nil && self.rules.dependOnFolders)
            else { continue }
            self.reviewContents(of: entry.id)
        }
        return true
    }

    /// Applies the rules to an item and its contents, which a new release may have begun to ignore.
    func reviewExclusion(of id: EntryID) {
        guard let entry = self[id], self.review(entry), entry.isFolder else { return }
        self.reviewContents(of: id)
    }

    /// Updates `isExcluded` from the rules and the parent. Returns whether it has changed.
    @discardableResult
    private func review(_ entry: SyncEntry) -> Bool {
        guard let place = entry.remote?.place, let path = self.path(to: place, on: .remote) else {
            return false
        }
        let isExcluded =
            self[place.parent]?.isExcluded == true || self.rules.deselects(path)
            || self.rules.ignores(path, isFolder: entry.isFolder)
        guard isExcluded != entry.isExcluded else { return false }
        if isExcluded, entry.local != nil { self.hasNewExclusions = true }
        self.update(entry.id) { entry in
            entry.isExcluded = isExcluded
            entry.wasExcluded = entry.synced != nil
        }
        return true
    }
}
