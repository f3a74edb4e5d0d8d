import IORuntime
import Primitives
import SyncPlan

extension Engine {
    /// How long an origin outlasts its folder, so that the agent where that arrives has seen it.
    private static let originLifetimeMilliseconds: Int64 = 86_400_000

    /// Lets the formerly ignored files at or below a path be uploaded.
    func allowUpload(of path: String) { self.folder.former.rules.confirm(path) }

    /// Records that the user accepts what other users' changes have made ignored.
    func acceptHidden() { self.folder.former.rules.acceptHidden() }

    /// Has the next scan read the ignore files whose changes may have caused no event.
    func reloadRules() throws(FileError) {
        let status = try self.folder.tree.status(Array(SyncRules.ignoreFile.utf8))
        if exchange(&self.ignoreFile, with: .some(status)) != .some(status) {
            self.scanner.mark(.root, .listing)
        }
        for id in self.scanner.rules.unread.keys where id != .detached {
            if self.trees.path(of: id, on: .local) == nil {
                self.scanner.rules.unread[id] = nil
            } else {
                self.scanner.mark(id, .listing)
            }
        }
        if self.setup.isShare { try self.reloadOuterRules() }
        if self.scanner.willScanAll { self.scanner.rules.isPruneDue = true }
    }

    /// Reads the ignore file of the synced folder that this share is in.
    private func reloadOuterRules() throws(FileError) {
        let top = try self.setup.environment.openFolder(self.setup.topFolder)
        defer { top.close() }
        let path = Array(SyncRules.ignoreFile.utf8)
        let status = try top.status(path)
        guard
            exchange(&self.scanner.rules.outerFile, with: .some(status)) != .some(status)
                || self.scanner.willScanAll || self.scanner.rules.unread[.detached] != nil
        else { return }
        var (rules, problem) = (IgnoreRules?.none, ItemError?.none)
        do { rules = try top.ignoreRules(at: path) } catch { problem = error.about("the top ") }
        if exchange(&self.scanner.rules.unread[.detached], with: problem) != problem {
            self.scanner.mark(.root, .subtree)
        }
        guard let rules else { return }
        let name = Array(self.setup.options.folder.utf8.dropFirst(self.setup.topFolder.utf8.count))
        let file = FolderRules([.init(.top, rules)])
        var budget = IgnoreRules.maxSteps
        let isIgnored = rules.matches(name, isFolder: true, budget: &budget)
        let layer = FolderRules.Layer(
            .outer, isIgnored ? IgnoreRules(Array("*".utf8)) : rules, lead: name + "/".utf8)
        guard layer != self.trees.outerRules else { return }
        // The top folder's agent knows whether another user has made the change.
        let theirs = try FormerRulesFile(top, isOwn: false).rules.records[[]]?
            .last { !$0.isOwn && $0.after == file }
        let before = self.trees.folderRules(of: .root, on: .local)
        self.core.observe(.outerRulesChanged(layer))
        if !self.trees.isNew { self.scanner.didChangeRules(of: .root, at: "", before, as: theirs) }
        self.scanner.mark(.root, .subtree)
    }

    /// Drops the records that a complete scan has shown to be obsolete.
    func pruneFormerRules() {
        let trees = self.trees
        self.folder.former.rules.dropOwn { [scanner] in
            scanner.skipped.flatMap { folder, names in
                names.filter { $0.value.error == .noLongerIgnored }.keys.compactMap {
                    trees.path(to: Place(folder, String(repairing: $0)), on: .local)
                }
            }
        }
        guard exchange(&self.scanner.rules.isPruneDue, with: false) else { return }
        self.folder.former.rules.prune { path in
            if let id = trees.entry(atPath: path, on: .local) {
                return trees.folderRules(of: id, on: .local)
            }
            return trees.entry(atPath: path, on: .remote).map { _ in .nothing }
        }
        let now = self.setup.environment.wallClock.milliseconds
        for (origin, (_, since)) in self.folder.former.origins {
            let new = self.folder.tree.has(origin) ? nil : since ?? now
            if now - (new ?? now) > Self.originLifetimeMilliseconds {
                self.folder.former.origins[origin] = nil
            } else if new != since {
                self.folder.former.origins[origin]?.missingSince = new
            }
        }
    }
}

extension SyncContext {
    /// The synced folder, which for a share is the one that it is in.
    var topFolder: String {
        let path = self.options.folder
        guard self.isShare, let end = path.lastByteIndex(of: "/") else { return path }
        return String(repairing: path.utf8[...end])
    }
}
