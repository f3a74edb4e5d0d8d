import IORuntime
import Primitives

/// The size and the modification time of a file. Few programs change a file and keep both, so rsync(1) compares nothing else.
struct FileStamp {
    let sizeBytes: UInt64
    /// Nil if it is unknown.
    let modified: Timestamp?

    /// Whether a file on this machine has the stamp of this object. WebDAV clients store only whole seconds.
    func isStamp(ofFile file: FileStamp) -> Bool {
        guard self.sizeBytes == file.sizeBytes, let stored = self.modified?.milliseconds,
            let local = file.modified?.milliseconds
        else { return false }
        return stored.isMultiple(of: 1_000)
            ? local >= stored && local < stored + 1_000 : local == stored
    }

    func isStamp(ofFile status: FileStatus?) -> Bool {
        guard let status, !status.isDirectory else { return false }
        return self.isStamp(
            ofFile: FileStamp(sizeBytes: status.sizeBytes, modified: status.modified))
    }
}

extension PlannedUpload {
    var stamp: FileStamp { FileStamp(sizeBytes: self.sizeBytes, modified: self.modified) }
}

extension ObjectFacts {
    var stamp: FileStamp { FileStamp(sizeBytes: self.sizeBytes, modified: self.modified) }
}

extension ListedObject {
    var stamp: FileStamp { FileStamp(sizeBytes: self.sizeBytes, modified: self.modified) }
}
