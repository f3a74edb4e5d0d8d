import IORuntime
import Primitives
import SyncPlan

extension Engine {
    /// Leaves the writer number to a clone that uses it too, and takes a new number and name.
    func renewIdentity() throws(SyncError) {
        let (setup, writer) = (self.setup, self.setup.environment.randomNumber())
        let tag = String(writer >> 48, radix: 16)
        // The agent of a share may have noticed the same clone, and renamed the device.
        if try onFolder(self.cloneTag) == self.trees.position.cloneTag {
            try onFolder { () throws(FileError) in
                let path = try setup.cloneTagFile(in: self.folder.tree)
                try setup.environment.files.replace(path, with: Array(tag.utf8))
            }
            let name = try onFolder(self.deviceName)
            setup.options.log(.notice("this device seems to have a clone, and is now \(name)"))
        }
        self.core.observe(.cloned(writer: writer, tag: try onFolder(self.cloneTag)))
        // After a crash, the next run must be able to fence what is sent under the new number.
        try self.commit()
    }

    func deviceName() throws(FileError) -> String {
        try self.setup.deviceName(in: self.folder.tree)
    }

    private func cloneTag() throws(FileError) -> String {
        try self.setup.cloneTag(in: self.folder.tree)
    }
}

extension SyncContext {
    /// Returns what conflict copies call this device. Blocks.
    func deviceName(in tree: any FolderTree) throws(FileError) -> String {
        ConflictName.device(hostName: self.options.hostName, cloneTag: try self.cloneTag(in: tree))
    }

    /// Returns the file with the suffix that distinguishes this device from a clone. Shares use
    /// that of the synced folder.
    fileprivate func cloneTagFile(in tree: any FolderTree) throws(FileError) -> String {
        "\(try tree.pinnedPath())\(self.isShare ? "/.." : "")/\(StatePath.cloneTag)"
    }

    fileprivate func cloneTag(in tree: any FolderTree) throws(FileError) -> String {
        do {
            let bytes = try self.environment.files.contents(of: self.cloneTagFile(in: tree))
            return String(repairing: bytes)
        } catch .notFound { return "" }
    }
}
