import Primitives
import Wire

/// Why a synced file is hashed again although nothing shows that it was written.
///
/// If its content then differs, with the same size and modification time, either the disk has
/// corrupted it, or a program has written it without a trace, as taggers and VeraCrypt do. Nobody
/// can tell which, so it counts as an edit unless there is a reason to doubt the file.
///
/// Raw values are stored, and never change.
public enum Recheck: UInt8, WireMessage {
    /// A difference is uploaded, with a notice. The former content stays as a version.
    case routine = 1
    /// The whole folder is a copy, which may be cut off or out of date. A difference is a conflict
    /// in which the server's content keeps the name.
    case copied = 2
    /// The user has asked to verify the file. The outcome is the same, with a notice.
    case requested = 3
}

extension SyncEntry {
    /// Whether the last known content of the local file is the synced one.
    var wasUnedited: Bool {
        let content = self.local?.content
        return self.recheck != nil || (content?.hash != nil && content == self.synced?.content)
    }

    /// Has the file hashed again, for a reason other than a write.
    mutating func hashAgain(_ reason: Recheck = .routine) {
        if self.wasUnedited, reason != .routine || self.recheck == nil { self.recheck = reason }
        self.local?.content?.hash = nil
    }

    /// Returns why a file whose stamp or place has changed is hashed again, or `nil` if it may well
    /// have been written.
    func recheck(finding item: LocalItem) -> Recheck? {
        guard !item.wasWritten, self.wasUnedited, let old = self.localStamp,
            let known = self.local ?? self.synced, old.modified == item.stamp.modified,
            known.content?.sizeBytes == item.content?.sizeBytes,
            known.content?.isLink == item.content?.isLink
        else { return nil }
        // Another inode is another file, unless a remount has only renumbered it, which changes no
        // time. A new change time may show a write.
        guard old.changed != item.stamp.changed || old.created != item.stamp.created else {
            return self.recheck ?? .routine
        }
        return old.inode != item.stamp.inode ? nil : self.recheck == .copied ? .copied : .routine
    }
}
