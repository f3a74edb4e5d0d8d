import IORuntime
import Primitives
import SyncPlan

extension Engine {
    /// Lets the formerly ignored files at or below a path be uploaded.
    func allowUpload(of path: String) { self.folder.former.rules.confirm(path) }

    /// Records that the user accepts what other users' moves have made ignored.
    func acceptHidden() { self.folder.former.rules.acceptHidden() }

    /// Reads the ignore file if it may have changed, unless an editor is in the middle of a save.
    /// Returns whether the rules are current.
    func reloadRules() throws(FileError) -> Bool {
        let (tree, path) = (self.folder.tree, Array(SyncRules.ignoreFile.utf8))
        let status = try tree.status(path)
        let entry = self.trees.entry(at: Place(.root, SyncRules.ignoreFile), on: .local)
        let isUnhashed = entry != nil && entry?.local?.content?.hash == nil
        guard self.ignoreFile != .some(status) || isUnhashed || self.scanner.willScanAll else {
            return true
        }
        var patterns: [UInt8] = []
        let remote = self.trees.entry(at: Place(.root, SyncRules.ignoreFile), on: .remote)
        // The lookups ignore case, so they also find a file that was renamed to another case.
        let isRenamed = entry?.local.map { $0.place.name != SyncRules.ignoreFile } == true
        let isBeingSaved =
            status == nil ? remote?.localStamp != nil && !isRenamed : tree.isOpenForWriting(path)
        // Half a file, or none, would mean fewer rules, and ignored files would be uploaded.
        if isBeingSaved, self.ignoreFile != nil { return false }
        if status?.kind == .file {
            do {
                let file = try tree.open(path, .read)
                defer { file.close() }
                patterns = try file.read(IgnoreRules.maxTextBytes, at: 0)
            } catch .notFound { return false }
        }
        self.ignoreFile = .some(status)
        let rules = SyncRules(patterns: patterns, excludedPaths: self.setup.excludedPaths)
        guard rules != self.trees.rules else { return true }
        self.core.observe(.rulesChanged(rules))
        self.scanner.mark(.root, .subtree)
        return true
    }

    func pruneFormerRules() {
        self.folder.former.rules.prune(under: self.trees.rules) { path in
            [Side.local, .remote].contains { side in
                path.splitBytes(separator: "/").reduce(EntryID?.some(.root)) { folder, name in
                    folder.flatMap {
                        self.trees.entry(at: Place($0, String(name)), on: side)?.id
                    }
                } != nil
            }
        }
    }
}
