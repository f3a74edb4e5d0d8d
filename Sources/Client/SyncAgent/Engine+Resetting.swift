import IORuntime
import OrderedStorage
import SyncPlan

extension Engine {
    /// Forgets the trees, so that the next run merges both sides and deletes nothing. The
    /// engine must be closed afterwards.
    ///
    /// - Parameter keepsFolder: Whether the remote folder's number is still valid.
    func reset(keepsFolder: Bool, isRevoked: Bool = false) throws(SyncError) {
        try onFolder { () throws(FileError) in
            try self.folder.cleanUp()
            try self.folder.flush()
        }
        try onState { () throws(StoreError) in
            try self.trees.reset(keepsFolder: keepsFolder, isRevoked: isRevoked)
        }
    }

    /// Moves the synced files to the trash, and everything else to `Unsynced`. The engine
    /// must be closed afterwards.
    func revoke() throws(SyncError) { try self.run(.revoked) }

    func clearFolder(_ synced: [(entry: SyncEntry, path: [UInt8])]) throws(SyncError) {
        let tree = self.folder.tree
        self.folder.trash.isRevoking = true
        self.folder.trashLimit.forgetAnswers(keepsDenials: false)
        self.folder.trashLimit.measure(freeBytes: try onFolder(tree.freeBytes))
        for (entry, path) in synced {
            // What can't be removed, or doesn't fit into the trash, is kept with the rest.
            do {
                let status = try onItem { try tree.status(path) }
                guard entry.isUnchanged(status) else { continue }
                if entry.isFolder {
                    _ = try onItem { try tree.removeFolder(path) }
                } else {
                    try self.folder.removeFile(entry, at: path)
                }
            } catch { continue }
        }
        try onFolder { () throws(FileError) in
            try self.folder.flush()
            try Self.setAside(in: tree)
        }
    }

    private static func setAside(in tree: any FolderTree) throws(FileError) {
        let target = Array(SyncCore.unsynced.utf8)
        for item in try tree.list([])
        where item.name != target && !SyncRules.ownNames.contains(item.text) {
            do { try tree.createFolder(target) } catch .exists {}
            // If an earlier revocation has left the same name there, the item stays where it is.
            do {
                try tree.rename(item.name, to: target + [UInt8(ascii: "/")] + item.name)
            } catch .exists {}
        }
    }
}
