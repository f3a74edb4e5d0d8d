import Primitives
import Wire

/// Why a synced file is hashed again although nothing proves that it was written.
///
/// If its content then differs, with the same size and modification time, either the disk has
/// corrupted it, or a program has written it without a trace, as VeraCrypt and memory maps do. The
/// agent can't tell which. So it discards neither content, and always tells the user.
///
/// Raw values are stored, and never change.
public enum Recheck: UInt8, WireMessage {
    /// A difference is probably an edit: the change time has moved, or the disk has none, as on
    /// exFAT. The content is uploaded, and the former one stays as a version.
    case routine = 1
    /// The file was renamed, copied or given another mode, so its change time proves nothing. The
    /// server's content keeps the name, and the local one becomes a conflict copy.
    case suspicious = 2
    /// The user has asked to verify the file. The outcome is the same, but a new change time still
    /// shows a write.
    case requested = 3
}

extension SyncEntry {
    /// Whether the last known content of the local file is the synced one.
    var wasUnedited: Bool {
        let content = self.local?.content
        return self.recheck != nil || (content?.hash != nil && content == self.synced?.content)
    }

    /// Has the file hashed again, for a reason other than a write.
    mutating func hashAgain(_ reason: Recheck) {
        if self.wasUnedited, self.recheck != .suspicious, reason != .routine || self.recheck == nil
        {
            self.recheck = reason
        }
        self.local?.content?.hash = nil
    }

    /// Returns why a file whose stamp or place has changed is hashed again, or `nil` if it may well
    /// have been written.
    ///
    /// - Parameters:
    ///   - wasRenamed: Whether the file itself has been renamed or moved, not just its folder.
    ///   - isCopy: Whether the whole folder has been copied, as to a new disk.
    ///   - isKnownInode: Whether any entry has the item's inode.
    func recheck(
        finding item: LocalItem, wasRenamed: Bool, isCopy: Bool, isKnownInode: () -> Bool
    ) -> Recheck? {
        guard !item.wasWritten, self.wasUnedited, let old = self.localStamp,
            let known = self.local ?? self.synced, old.modified == item.stamp.modified,
            known.content?.sizeBytes == item.content?.sizeBytes,
            known.content?.isLink == item.content?.isLink
        else { return nil }
        if isCopy { return .suspicious }
        let hasChangeTimeMoved = old.changed != item.stamp.changed
        // Another inode is another file, unless a remount has only renumbered it, which changes
        // no time. But where times are coarse, two files may have the same ones. So another entry's
        // inode is taken for a move from there, and no longer suggests corruption.
        guard old.inode == item.stamp.inode else {
            guard !hasChangeTimeMoved, old.created == item.stamp.created else { return nil }
            return self.recheck == .suspicious && isKnownInode()
                ? .routine : self.recheck ?? .routine
        }
        // A rename and a chmod set the change time too, so it shows no write then. The agent's own
        // have made the entry suspicious already.
        let isExplained =
            wasRenamed || old.isOwnerOnly != item.stamp.isOwnerOnly
            || known.attributes.isExecutable != item.isExecutable || self.recheck == .suspicious
        // Otherwise it may show a write, or only a `chown` or a new hard link.
        return isExplained ? .suspicious : hasChangeTimeMoved ? .routine : self.recheck
    }
}
