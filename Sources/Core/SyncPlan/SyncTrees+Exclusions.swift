import Primitives

// Finds the rules of each folder, and applies them to the remote tree.
extension SyncTrees {
    typealias Anchor = (folder: EntryID, rest: ArraySlice<Substring>)

    /// The ignore file of the synced folder that this share is in.
    public var outerRules: FolderRules.Layer? { self.ignoreFiles.outer }

    /// Whether moving a folder can change which of its contents are synced.
    public var rulesDependOnFolders: Bool {
        self.rules.dependOnFolders || !self.ignoreFiles.nested.isEmpty
            || self.outerRules?.rules.hasAnchoredPatterns == true
    }

    /// Returns a folder's own ignore file as it was last read.
    public func ignoreFile(of folder: EntryID) -> IgnoreRules {
        folder == .root ? self.rules.ignored : self.ignoreFiles.nested[folder] ?? .empty
    }

    /// Returns the rules for a folder's items, or what they would be with these ignore files.
    public func folderRules(
        of folder: EntryID, on side: Side, with files: [EntryID: IgnoreRules] = [:]
    ) -> FolderRules {
        self.folderRules(of: folder, with: files) { self[$0]?[side]?.place }
    }

    /// Like `folderRules(of:on:with:)`, where `place` says where each folder is.
    public func folderRules(
        of folder: EntryID, with files: [EntryID: IgnoreRules] = [:], place: (EntryID) -> Place?
    ) -> FolderRules {
        var (layers, lead, id) = ([FolderRules.Layer](), [UInt8](), folder)
        for _ in 0..<Self.maxDepth {
            let rules = files[id] ?? self.ignoreFile(of: id)
            let isTop = id == .root && self.outerRules == nil
            if !rules.isEmpty { layers.append(.init(isTop ? .top : .nested, rules, lead: lead)) }
            guard id != .root else { break }
            guard self.rulesDependOnFolders, let place = place(id) else {
                id = .root
                continue
            }
            (lead, id) = (Array("\(place.name)/".utf8) + lead, place.parent)
        }
        if let outer = self.outerRules {
            layers.append(.init(.outer, outer.rules, lead: outer.lead + lead))
        }
        return FolderRules(layers.reversed())
    }

    /// Returns the rules for the items of a folder at a local place, without its own file.
    public func rules(above place: Place) -> FolderRules {
        self.folderRules(of: place.parent, on: .local).below("\(place.name)/".utf8)
    }

    /// Returns the ID of the entry at a path.
    public func entry(atPath path: String, on side: Side) -> EntryID? {
        path.splitBytes(separator: "/").reduce(EntryID?.some(.root)) { folder, name in
            folder.flatMap { self.entry(at: Place($0, String(name)), on: side)?.id }
        }
    }

    func setIgnoreFile(_ rules: IgnoreRules, in folder: EntryID) {
        guard folder != .root else {
            let paths = self.rules.excludedPaths
            return self.setRules(SyncRules(patterns: rules.text, excludedPaths: paths))
        }
        self.ignoreFiles.set(rules, for: folder)
        self.reviewContents(of: folder)
    }

    func setOuterRules(_ layer: FolderRules.Layer) {
        self.ignoreFiles.set(layer.rules, lead: layer.lead, for: IgnoreFiles.outerFolder)
        self.reviewContents(of: .root)
    }

    /// Lets the excluded paths follow their folders.
    func moveExcludedPaths(to anchors: [Anchor]) {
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

    /// Splits a path into its deepest remote folder, and the names below that.
    func anchor(_ path: String) -> Anchor {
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

    func reviewContents(of folder: EntryID) {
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
        guard self.rulesDependOnFolders, let path = self.path(to: place, on: .local) else {
            return false
        }
        return self.ignores(place, at: path, on: .local, isFolder: isFolder)
            || self.deselects(place)
    }

    private func ignores(_ place: Place, at path: String, on side: Side, isFolder: Bool) -> Bool {
        // Without nested files, the path saves a second walk up the tree.
        let (folder, rest) =
            self.ignoreFiles.nested.isEmpty ? (EntryID.root, path) : (place.parent, place.name)
        return self.folderRules(of: folder, on: side).ignores(Array(rest.utf8), isFolder: isFolder)
    }

    /// Applies the rules to the entries that have new places. Returns `false` if there is a cycle.
    func reviewMoves(_ olds: [SyncEntry]) -> Bool {
        for old in olds {
            guard let entry = self[old.id], let place = entry.remote?.place,
                place != old.remote?.place
            else { continue }
            guard self.path(of: place.parent, on: .remote) != nil else { return false }
            let hasChanged = self.review(entry)
            guard entry.isFolder, hasChanged || (old.remote != nil && self.rulesDependOnFolders)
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
            || self.ignores(place, at: path, on: .remote, isFolder: entry.isFolder)
        guard isExcluded != entry.isExcluded else { return false }
        if isExcluded, entry.local != nil { self.hasNewExclusions = true }
        self.update(entry.id) { entry in
            entry.isExcluded = isExcluded
            entry.wasExcluded = entry.synced != nil
        }
        return true
    }
}
