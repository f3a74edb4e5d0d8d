import IORuntime
import Primitives
import SyncPlan

extension Engine {
    /// Leaves the writer number to a clone that uses it too, and takes a new number and name.
    func renewIdentity() throws(SyncError) {
        let (setup, writer) = (self.setup, self.setup.environment.randomNumber())
        let tag = String(writer >> 48, radix: 16)
        // The agent of a share may have noticed the same clone, and renamed the device.
        if try onFolder(setup.cloneTag) == self.trees.position.cloneTag {
            try onFolder { () throws(FileError) in
                try setup.environment.files.replace(setup.cloneTagFile, with: Array(tag.utf8))
            }
            let name = try onFolder(setup.deviceName)
            setup.options.log(.notice("this device seems to have a clone, and is now \(name)"))
        }
        self.core.observe(.cloned(writer: writer, tag: try onFolder(setup.cloneTag)))
        // After a crash, the next run must be able to fence what is sent under the new number.
        try self.commit()
    }
}

extension SyncContext {
    /// Returns what conflict copies call this device. Blocks.
    func deviceName() throws(FileError) -> String {
        ConflictName.device(hostName: self.options.hostName, cloneTag: try self.cloneTag())
    }

    fileprivate func cloneTag() throws(FileError) -> String {
        do {
            let bytes = try self.environment.files.contents(of: self.cloneTagFile)
            return String(repairing: bytes)
        } catch .notFound { return "" }
    }
}
