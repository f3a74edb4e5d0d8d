import Primitives
import Wire

/// The ID of an entry on this device. It stays the same when the file or folder moves.
@Wire public struct EntryID: WireMessage, Hashable, Comparable {
    public let rawValue: UInt64

    /// The synced folder itself.
    public static let root = EntryID(rawValue: 1)
    /// The parent of local entries that a scan has missed at their place, but may find elsewhere.
    public static let detached = EntryID(rawValue: 0)

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}

/// One of the two copies of a synced folder.
public enum Side: Hashable, Sendable {
    case local, remote

    public var other: Side { self == .local ? .remote : .local }
}

/// A name in a folder. Names are equal if they differ only in Unicode normalization.
@Wire public struct Place: WireMessage, Equatable {
    @Label("_") public var parent: EntryID
    @Label("_") @Limit(SyncStateFormat.maxFieldBytes) public var name: String
}

/// The content of a file, or the target of a symbolic link.
@Wire public struct Content: WireMessage, Hashable {
    /// The files API's `content_hash`, or `nil` if it has not been computed.
    @Limit(SyncStateFormat.maxFieldBytes) public var hash: [UInt8]?
    public var sizeBytes: UInt64
    public var isLink: Bool = false
}

/// The state of a file or folder in one tree.
@Wire public struct TreeNode: WireMessage, Equatable {
    @Label("_") public var place: Place
    /// The content, or `nil` for a folder.
    public var content: Content?
    public var attributes: NodeAttributes = NodeAttributes()
}

/// What the file system reported about an entry. A different stamp means that the content must be
/// hashed again; it never decides by itself that the content has changed.
@Wire public struct LocalStamp: WireMessage, Equatable {
    /// The inode number plus the birth time, since each subvolume uses the same numbers.
    public var inode: UInt64
    /// The birth time in nanoseconds, or 0 if the file system doesn't record it.
    public var created: Int64
    /// The modification time in nanoseconds.
    public var modified: Int64
    /// The inode's change time in nanoseconds.
    public var changed: Int64
    public var isOwnerOnly: Bool = false

    /// A folder's `changed`. Release 0.1.0 stored 0, and didn't record `isOwnerOnly` for folders.
    public static let folderWithMode: Int64 = 1

    /// Returns whether `other` describes the same file, rather than a new one that reuses the
    /// inode. A mistake would give the new file the old one's shares.
    public func isSameFile(as other: LocalStamp) -> Bool {
        self.inode == other.inode && self.created == other.created
            && (self.created != 0 || self.modified == other.modified)
    }
}

/// What the server reported about an entry.
@Wire public struct RemoteStamp: WireMessage, Equatable {
    /// The item's number in its drive.
    public var number: UInt64
    /// A file's version ID. It is empty for a folder.
    @Limit(SyncStateFormat.maxFieldBytes) public var version: String
    /// The change number, which for a folder covers everything below it.
    public var change: ChangeNumber
    /// The modification time in nanoseconds, as the writer declared it.
    public var modified: Int64
    /// The server's time of the last change.
    public var updated: Timestamp
    @Limit(SyncStateFormat.maxFieldBytes) public var updatedBy: String

    /// The `version` of a file or folder that left the share during the last pass. The server has
    /// withheld all but its parent and size.
    public static let placeholderVersion = "withheld"
    var isPlaceholder: Bool { self.version == Self.placeholderVersion }
}

/// A change that was sent to the server, and may have been applied even if no response came. What
/// it doesn't change is `nil`.
@Wire public struct SentChange: WireMessage, Equatable {
    public var place: Place?
    var content: Content?
    var attributes: NodeAttributes?
    /// The version that the content replaces, or `nil` for a new item.
    @Limit(SyncStateFormat.maxFieldBytes) public internal(set) var baseVersion: String?

    /// Whether it deletes a file that the disk still has, which is then uploaded as a new one.
    var isDeletion: Bool { self.place == nil && self.content == nil && self.attributes == nil }

    /// Returns whether `node` has everything that this change sets.
    func isApplied(to node: TreeNode) -> Bool {
        !self.isDeletion && (self.place ?? node.place) == node.place
            && (self.content ?? node.content) == node.content
            && (self.content != nil || self.attributes ?? node.attributes == node.attributes)
    }
}

/// A file or folder in all three trees.
@Memberwise public struct SyncEntry: Equatable, Sendable {
    public let id: EntryID
    public let isFolder: Bool
    /// The last state that both sides agreed on. A side that differs from it has changed.
    public var synced: TreeNode?
    public var local: TreeNode?
    public var remote: TreeNode?
    /// It outlasts `local` until the deletion is approved, so that a file that returns is
    /// recognized.
    public var localStamp: LocalStamp?
    public var remoteStamp: RemoteStamp?
    /// Unconfirmed changes, oldest first. They keep the agent's own writes from looking like
    /// another user's.
    public var sent: [SentChange] = []
    /// The version that is being downloaded. A crash may have kept its installation from being
    /// recorded, and it must not look like the user's edit then. If the user has edited the file
    /// since, it stays until that conflict is resolved.
    public var incoming: TreeNode?
    /// Whether the entry stays on one side: a remote item that the rules exclude, or a local folder
    /// that was deleted on the server but still contains ignored files.
    public var isExcluded = false
    /// Set while the local file is hashed again, if nothing shows that it was written.
    var recheck: Recheck?
    /// Whether the local copy was excluded, so that its absence may be the agent's own work, which
    /// a crash kept from being recorded. It isn't stored: scan and plan before the first commit.
    var wasExcluded = false
    /// The local content that was last looked for among the remote versions. It isn't stored.
    var checkedContent: Content?

    public subscript(side: Side) -> TreeNode? { side == .local ? self.local : self.remote }

    /// Whether the entry needs no work. A settled entry always exists on the server.
    public var isSettled: Bool { self.sent.isEmpty && self.incoming == nil && self.agrees }

    var isPlaceholder: Bool { self.remote != nil && self.remoteStamp?.isPlaceholder == true }

    /// Whether the three trees agree. A change that is on its way can still end that.
    var agrees: Bool {
        guard let remote, !self.isPlaceholder else { return false }
        if self.isExcluded { return self.local == nil && self.synced == nil }
        return self.local == remote && self.synced == remote
            && (self.isFolder || remote.content?.hash != nil)
    }

    /// Whether the server has the content that a local edit has replaced. After an unrecorded
    /// download that isn't certain, even if the server has gone back to the synced content.
    var isBasedOnRemote: Bool {
        let theirs = self.remote?.content
        return self.synced?.content == theirs && (self.incoming ?? self.synced)?.content == theirs
    }

    /// Whether nothing is left of the entry.
    var isEmpty: Bool { self.local == nil && self.remote == nil && self.sent.isEmpty }

    /// Whether this is a folder that is kept only for the ignored files in it.
    public var isLeftover: Bool { self.isExcluded && self.remote == nil && self.synced == nil }

    /// Whether the entry was deleted locally, and the deletion may not be sent yet.
    public var awaitsApproval: Bool {
        self.local == nil && self.localStamp != nil && self.synced != nil && self.remote != nil
            && !self.isExcluded && !self.wasExcluded
    }

    /// Returns whether the entry was synced and has since been deleted on `side`.
    func isDeleted(on side: Side) -> Bool { self.synced != nil && self[side] == nil }

    /// Returns whether the entry was synced and has since been moved or renamed on `side`.
    public func isMoved(on side: Side) -> Bool {
        guard let synced, let node = self[side] else { return false }
        return node.place != synced.place
    }

    /// Records that the server has applied `change`, which makes earlier ones obsolete.
    mutating func confirm(_ change: SentChange) {
        guard let index = self.sent.lastIndex(of: change) else { return }
        // A later move or mode change says nothing about whether an upload has arrived.
        let uploads = self.sent[..<index].filter { $0.content != nil && change.content == nil }
        self.sent.replaceSubrange(
            ...index,
            with: uploads.map { SentChange(content: $0.content, baseVersion: $0.baseVersion) })
        if change.content != nil { self.incoming = nil }
        guard var node = self.synced ?? change.place.map({ TreeNode($0) }) else { return }
        node.place = change.place ?? node.place
        node.content = change.content ?? node.content
        node.attributes = change.attributes ?? node.attributes
        self.synced = node
    }

    /// Records that the local file is a download of `version`.
    mutating func receive(_ version: TreeNode) {
        let place = self.synced?.place ?? version.place
        (self.synced, self.incoming, self.recheck) = (version, nil, nil)
        self.synced?.place = place
        self.sent.removeAll { $0.content != nil }
    }

    /// Keeps a time or flags that the local file may have lost from counting as the user's change.
    public mutating func distrustAttributes() {
        guard let local, let synced else { return }
        self.synced?.attributes = TreeNode(mergeBaseOf: local, synced).attributes
    }

    /// Forgets that the entry was synced, so that it is new on the side that still has it.
    mutating func unsync() {
        (self.synced, self.sent, self.wasExcluded, self.recheck) = (nil, [], false, nil)
        if self.local == nil { self.localStamp = nil }
        if self.remote == nil { (self.remoteStamp, self.isExcluded) = (nil, false) }
    }
}
