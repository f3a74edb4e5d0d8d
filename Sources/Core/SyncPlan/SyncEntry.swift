import Primitives

/// The ID of an entry on this device. It stays the same when the file or folder moves.
package struct EntryID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The synced folder itself.
    package static let root = EntryID(rawValue: 1)
    /// The parent of local entries that a scan has missed at their place, but may find elsewhere.
    package static let detached = EntryID(rawValue: 0)

    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}

/// One of the two copies of a synced folder.
package enum Side: Hashable, Sendable {
    case local, remote

    package var other: Side { self == .local ? .remote : .local }
}

/// A name in a folder. Names are equal if they differ only in Unicode normalization.
@Memberwise package struct Place: Equatable, Sendable {
    @Label("_") package var parent: EntryID
    @Label("_") package var name: String
}

/// The content of a file, or the target of a symbolic link.
@Memberwise package struct Content: Equatable, Sendable {
    /// The files API's `content_hash`, or `nil` if it has not been computed.
    package var hash: [UInt8]?
    package var sizeBytes: UInt64
    package var isLink: Bool = false
}

/// The state of a file or folder in one tree.
@Memberwise package struct TreeNode: Equatable, Sendable {
    @Label("_") package var place: Place
    /// The content, or `nil` for a folder.
    package var content: Content?
    package var isExecutable: Bool = false
}

/// What the file system reported about an entry. A different stamp means that the content must be
/// hashed again; it never decides by itself that the content has changed.
@Memberwise package struct LocalStamp: Equatable, Sendable {
    package var inode: UInt64
    /// The birth time in nanoseconds, or 0 if the file system doesn't record it.
    package var created: Int64
    /// The modification time in nanoseconds.
    package var modified: Int64
    /// The inode's change time in nanoseconds.
    package var changed: Int64

    /// Returns whether `other` describes the same file, rather than a new one that reuses the
    /// inode. A mistake would give the new file the old one's shares.
    package func isSameFile(as other: LocalStamp) -> Bool {
        self.inode == other.inode && self.created == other.created
            && (self.created != 0 || self.modified == other.modified)
    }
}

/// What the server reported about an entry.
@Memberwise package struct RemoteStamp: Equatable, Sendable {
    /// The item's number in its drive.
    package var number: UInt64
    /// A file's version ID. It is empty for a folder.
    package var version: String
    /// The change number, which for a folder covers everything below it.
    package var change: ChangeNumber
    /// The modification time in nanoseconds, as the writer declared it.
    package var modified: Int64
    /// The server's time of the last change.
    package var updated: Timestamp
    package var updatedBy: String
}

/// A change that was sent to the server, and may have been applied even if no response came. What
/// it doesn't change is `nil`.
package struct SentChange: Equatable, Sendable {
    package var place: Place?
    var content: Content?
    var isExecutable: Bool?
    /// The version that the content replaces, or `nil` for a new item.
    var baseVersion: String?

    /// Returns whether `node` has everything that this change sets.
    func isApplied(to node: TreeNode) -> Bool {
        (self.place ?? node.place) == node.place && (self.content ?? node.content) == node.content
            && (self.content != nil || self.isExecutable ?? node.isExecutable == node.isExecutable)
    }
}

/// A file or folder in all three trees.
@Memberwise package struct SyncEntry: Equatable, Sendable {
    package let id: EntryID
    package let isFolder: Bool
    /// The last state that both sides agreed on. A side that differs from it has changed.
    package var synced: TreeNode?
    package var local: TreeNode?
    package var remote: TreeNode?
    /// It outlasts `local` until the deletion is approved, so that a file that returns is
    /// recognized.
    package var localStamp: LocalStamp?
    package var remoteStamp: RemoteStamp?
    /// Unconfirmed changes, oldest first. They keep the agent's own writes from looking like
    /// another user's.
    package var sent: [SentChange] = []
    /// Whether the entry stays on one side: a remote item that the rules exclude, or a local folder
    /// that was deleted on the server but still contains ignored files.
    package var isExcluded = false
    /// Whether the local copy was excluded, so that its absence may be the agent's own work, which
    /// a crash kept from being recorded. It isn't stored: scan and plan before the first commit.
    var wasExcluded = false
    /// Whether the local file may be a download from before the state was dropped. It isn't stored.
    /// After a crash, this is not assumed: the user may have moved the only copy of a file here.
    var mayBeDownloaded = false

    package subscript(side: Side) -> TreeNode? { side == .local ? self.local : self.remote }

    /// Whether the entry needs no work. A settled entry always exists on the server.
    package var isSettled: Bool { self.sent.isEmpty && self.agrees }

    /// Whether the three trees agree. A change that is on its way can still end that.
    var agrees: Bool {
        guard let remote else { return false }
        if self.isExcluded { return self.local == nil && self.synced == nil }
        return self.local == remote && self.synced == remote
            && (self.isFolder || remote.content?.hash != nil)
    }

    /// Whether nothing is left of the entry.
    var isEmpty: Bool { self.local == nil && self.remote == nil && self.sent.isEmpty }

    /// Whether this is a folder that is kept only for the ignored files in it.
    package var isLeftover: Bool { self.isExcluded && self.remote == nil && self.synced == nil }

    /// Whether the entry was deleted locally, and the deletion may not be sent yet.
    package var awaitsApproval: Bool {
        self.local == nil && self.localStamp != nil && self.synced != nil && self.remote != nil
            && !self.isExcluded && !self.wasExcluded
    }

    /// Returns whether the entry was synced and has since been deleted on `side`.
    func isDeleted(on side: Side) -> Bool { self.synced != nil && self[side] == nil }

    /// Returns whether the entry was synced and has since been moved or renamed on `side`.
    func isMoved(on side: Side) -> Bool {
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
        guard var node = self.synced ?? change.place.map({ TreeNode($0) }) else { return }
        node.place = change.place ?? node.place
        node.content = change.content ?? node.content
        node.isExecutable = change.isExecutable ?? node.isExecutable
        self.synced = node
    }

    /// Forgets that the entry was synced, so that it is new on the side that still has it.
    mutating func unsync() {
        (self.synced, self.sent, self.wasExcluded) = (nil, [], false)
        if self.local == nil { self.localStamp = nil }
        if self.remote == nil { (self.remoteStamp, self.isExcluded) = (nil, false) }
    }
}
