/// What a request asks of a folder tree, whichever API carries it.
indirect enum FileAction: Hashable {
    /// An item or a place for one: names below an item with a known ID.
    struct Place: Hashable, CustomStringConvertible {
        let start: String
        var names: [String] = []

        var description: String { ([self.start] + self.names).joined(separator: "/") }
    }

    /// What a write requires of the file that it would replace.
    enum Condition: Hashable {
        case none, absent
        case content(HashedContent)
    }

    case createFolder(Place)
    case write(Place, HashedContent, if: Condition)
    /// The last part of an upload, which may be sent more than once.
    case completeUpload(Place, HashedContent)
    case move(Place, to: Place, replaces: Bool)
    case copy(Place, to: Place, replaces: Bool)
    case delete(Place)
    /// Looks an item up in the trash, and continues with `moveFromTrash`.
    case restore(Place)
    case moveFromTrash(Place, folder: Int, name: String)
    case purge(Place)
    case restoreVersion(Place, HashedContent)
    /// Creates an empty file if the place is vacant, and continues with `lockExisting`.
    case lock(Place)
    case lockExisting(Place)
    /// A lock is named by the number of the operation that took it.
    case unlock(Place, lock: Int)
    case expire(lock: Int)
    /// Checks that a lock covers a place, and continues with an action that presents its token.
    case requireLock(Int, on: Place, then: FileAction)
    case presenting(lock: Int, FileAction)

    case read(Place)
    case listTree, listRoot, listTrash, listLocks
    case listVersions(Place)

    /// The content that it writes for the first time.
    var newContent: HashedContent? {
        if case .requireLock(_, _, let next) = self { return next.newContent }
        if case .completeUpload(_, let content) = self { return content }
        return if case .write(_, let content, _) = self { content } else { nil }
    }

    var createsLock: Bool {
        if case .lock = self { true } else if case .lockExisting = self { true } else { false }
    }

    var isRead: Bool {
        switch self {
        case .read, .listTree, .listRoot, .listTrash, .listLocks, .listVersions: true
        case .createFolder, .write, .completeUpload, .move, .copy, .delete, .restore,
            .moveFromTrash, .purge, .restoreVersion, .lock, .lockExisting, .unlock, .expire,
            .requireLock, .presenting:
            false
        }
    }
}

/// What a client learned from a response.
enum FileOutcome: Hashable {
    enum Reason: Hashable { case missing, conflict, locked }

    /// A change was made, to the item with this ID if the response named it.
    case changed(id: String?)
    /// A read returned these lines. A listing of the tree also gives the ID of each line's item.
    case saw([String], ids: [String] = [])
    /// Nothing was changed, for one of these reasons.
    case refused([Reason])
    /// Nothing was changed, because of a fault or of a concurrent change.
    case failed
    /// The change may have been made, and may still be.
    case unknown
}
