import IORuntime
import Primitives
import SyncPlan

extension LocalFolder {
    /// Keeps the current rules as former ones if the agent is about to change the ignore file.
    func willChange(_ path: String) throws(FileError) {
        if FoldedName.of(path).elementsEqual(SyncRules.ignoreFile.utf8) {
            self.former.rules.add(.init(self.trees.rules))
            self.unscanned.append(Place(.root, path))
        }
        try self.former.save()
    }

    /// Another user can plant a file at a formerly ignored path, and wait for it to be overwritten.
    func checkNotFormerlyIgnored(_ entry: SyncEntry, at path: String) throws(ItemError) {
        if self.former.rules.ignores(path, isFolder: entry.isFolder) { throw .noLongerIgnored }
    }

    /// Returns whether the items of a folder are all ignored files such as `.DS_Store`.
    func isOnlyMetadata(_ items: [FolderEntry], in folder: String) -> Bool {
        items.allSatisfy {
            $0.status.kind == .file && SyncRules.isFolderMetadata($0.text)
                && self.trees.rules.ignores("\(folder)/\($0.text)", isFolder: false)
        }
    }

    /// Lets the former rules follow an item that the agent is about to move.
    func willMove(_ entry: SyncEntry, from: String, to: String) throws(ItemError) {
        // Under another name, an edit that is held would be uploaded.
        try self.checkNotFormerlyIgnored(entry, at: from)
        if entry.isFolder { self.former.rules.move(from, to: to, under: self.trees.rules) }
    }
}
