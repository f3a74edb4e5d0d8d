import Primitives

/// An error (RFC 9457). Its `type` ends with the error code.
@Memberwise public struct ProblemDocument: APIDocument {
    public let type: String
    public let title: String
    public let status: Int
    public let detail: String
    public let requestID: String
    @Omittable public var field: String?
    /// The files between which the client must decide, by their IDs.
    @Omittable public var choices: [Choice]?

    @Memberwise public struct Choice: APIDocument {
        public let id: String
        public let path: String
    }
}

/// A drive and the space that it uses.
@Memberwise public struct DriveDocument: ListedDocument {
    public static let listName = "drives"
    public let name: String
    public let id: String
    public let role: String
    public let owner: String
    public let memberLinks: Bool
    public let quotaBytes: UInt64?
    public let fileBytes: UInt64
    public let versionBytes: UInt64
    public let trashBytes: UInt64
    public let uploadBytes: UInt64
    public let bucketBytes: UInt64
    public let files: UInt64
    public let folders: UInt64
    public let change: String
}

/// A page of a folder's children.
@Memberwise public struct ChildrenDocument: PagedDocument {
    public let files: [FileDocument]
    public let nextCursor: String?
    public let change: String
}

/// A page of everything below a folder, or the digest of that page.
@Memberwise public struct TreeDocument: PagedDocument {
    public let folder: FileDocument
    @Omittable public var files: [FileDocument]?
    @Omittable public var digest: String?
    public let interrupted: [String]
    public let nextCursor: String?
    @Omittable public var snapshot: String?
}

/// A page of the change feed.
@Memberwise public struct ChangesDocument: APIDocument {
    public let reset: Bool
    public let changes: [Entry]
    public let cursor: String
    public let hasMore: Bool
    public let role: String
    public let folder: FileDocument
    public let restoreGeneration: String
    public let time: String
    @Omittable public var snapshot: String?
    @Omittable public var lockState: String?
    /// The IDs of the items in the folder that its viewer may edit.
    @Omittable public var editable: [String]?

    @Memberwise public struct Entry: APIDocument {
        public let kind: String
        @Omittable public var file: FileDocument?
        @Omittable public var id: String?
        @Omittable public var parentID: String?
    }
}

/// The last change of each drive and share that the user can see.
@Memberwise public struct FolderChangesDocument: APIDocument {
    public let state: String
    public let folders: [Folder]

    @Memberwise public struct Folder: APIDocument {
        public let id: String
        public let change: String
    }
}

/// A page of search results, and the drives that are missing from them.
@Memberwise public struct SearchDocument: PagedDocument {
    public let files: [FileDocument]
    public let total: Int
    public let nextCursor: String?
    public let unavailable: [String]
    public let indexing: [String]
    @Omittable public var content: Content?

    /// What a search in contents has left out.
    @Memberwise public struct Content: APIDocument {
        public let searched: Bool
        public let unindexed: Int
        public let truncated: Int
        public let limited: Bool
    }

    /// A part of a result's snippet.
    @Memberwise public struct Piece: APIDocument {
        public let text: String
        public let match: Bool
    }
}

/// The number of photos in each month, newest first.
@Memberwise public struct PhotoMonthsDocument: APIDocument {
    @Memberwise public struct Month: APIDocument {
        public let month: String
        public let count: Int
    }

    public let months: [Month]
    public let unavailable: [String]
    public let indexing: [String]
}

@Memberwise public struct PhotoFoldersDocument: APIDocument {
    public let folders: [FileDocument]
}

/// A user's favorites, and the drives that didn't answer.
@Memberwise public struct FavoritesDocument: APIDocument {
    public let files: [FileDocument]
    public let unavailable: [String]
}

/// A lock that a WebDAV client holds on a file or folder.
@Memberwise public struct LockDocument: ListedDocument {
    public static let listName = "locks"
    public let id: String
    public let fileID: String
    public let lockedBy: String
    public let expiresAt: String
}

/// A copy, move or rewind that runs in the background.
@Memberwise public struct JobDocument: ListedDocument {
    public static let listName = "jobs"
    public let id: String
    public let status: String
    public let kind: String
    public let undoTo: String?
    public let name: String
    public let selected: UInt64?
    public let sourceID: String
    public let parentID: String
    public let fileID: String?
    public let detail: String?
    public let items: UInt64
    public let totalItems: UInt64
    public let bytes: UInt64
    public let totalBytes: UInt64
    public let createdAt: String
    public let updatedAt: String
}
