import Primitives

/// What the shell has seen or done. `SyncCore.observe` decides what it means for the trees.
public enum Observation {
    /// The run has begun. A remount keeps the folder's identity, and a copy has another.
    case opened(identity: UInt64, randomNumber: () -> UInt64)
    /// A clone uses the agent's writer number too, so the agent has drawn a new one.
    case cloned(writer: UInt64, tag: String)
    case digestMatched(at: Timestamp)
    case rulesChanged(IgnoreRules, in: EntryID)
    case outerRulesChanged(FolderRules.Layer)

    /// A scan has matched an item with an entry, or with none if it is new.
    case found(LocalItem, at: Place, as: SyncEntry?)
    case foundEmpty(EntryID)
    /// An entry is not at its place, but the scan may still find it elsewhere.
    case missing(EntryID)
    /// The scan has ended without finding a missing entry.
    case deleted(EntryID)
    /// An entry is now ignored, a mount point or a share, or the agent has removed it.
    case untracked(EntryID)
    /// A file may have been written, although its stamp is the same.
    case mayHaveChanged(EntryID)
    /// An event has named a file. `isWritten` means that a program has closed it after writing.
    case notified(EntryID, isWritten: Bool)
    /// All items that can't be read.
    case unreadable(Set<EntryID>)

    // The agent's own changes.
    case wrote(EntryID, TreeNode, LocalStamp)
    case moved(EntryID, to: Place, isAside: Bool)
    case failedToMove(EntryID)
    case keptFolder(EntryID)
    /// `modified` is the time that the disk has stored, if the agent has set one.
    case setAttributes(EntryID, NodeAttributes, modified: Int64?)
}

/// A file, link or folder as it is on disk.
@Memberwise public struct LocalItem {
    public var stamp: LocalStamp
    /// It is `nil` for a folder. A scan doesn't know the hash.
    public var content: Content?
    public var isExecutable = false
    public var hasHardLinks = false
    /// Whether an event since the last scan says that a program has written a file of this name.
    public var wasWritten = false
}
