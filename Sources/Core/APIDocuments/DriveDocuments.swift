import Primitives

/// An error (RFC 9457). Its `type` ends with the error code.
@Memberwise package struct ProblemDocument: APIDocument {
    package let type: String
    package let title: String
    package let status: Int
    package let detail: String
    package let requestID: String
    @Omittable package var field: String?
}

/// A drive and the space that it uses.
@Memberwise package struct DriveDocument: ListedDocument {
    package static let listName = "drives"
    package let name: String
    package let id: String
    package let role: String
    package let quotaBytes: UInt64?
    package let fileBytes: UInt64
    package let versionBytes: UInt64
    package let trashBytes: UInt64
    package let uploadBytes: UInt64
    package let bucketBytes: UInt64
    package let files: UInt64
    package let folders: UInt64
    package let change: String
}

/// A page of a folder's children.
@Memberwise package struct ChildrenDocument: PagedDocument {
    package let files: [FileDocument]
    package let nextCursor: String?
    package let change: String
}

/// A page of everything below a folder, or the digest of that page.
@Memberwise package struct TreeDocument: PagedDocument {
    package let folder: FileDocument
    @Omittable package var files: [FileDocument]?
    @Omittable package var digest: String?
    package let interrupted: [String]
    package let nextCursor: String?
    @Omittable package var snapshot: String?
}

/// A page of the change feed.
@Memberwise package struct ChangesDocument: APIDocument {
    package let reset: Bool
    package let changes: [Entry]
    package let cursor: String
    package let hasMore: Bool
    package let role: String
    package let folder: FileDocument
    package let restoreGeneration: String
    package let time: String
    @Omittable package var snapshot: String?

    @Memberwise package struct Entry: APIDocument {
        package let kind: String
        @Omittable package var file: FileDocument?
        @Omittable package var id: String?
        @Omittable package var parentID: String?
    }
}

/// The last change of each drive and share that the user can see.
@Memberwise package struct FolderChangesDocument: APIDocument {
    package let state: String
    package let folders: [Folder]

    @Memberwise package struct Folder: APIDocument {
        package let id: String
        package let change: String
    }
}

/// A page of search results, and the drives that are missing from them.
@Memberwise package struct SearchDocument: PagedDocument {
    package let files: [FileDocument]
    package let total: Int
    package let nextCursor: String?
    package let unavailable: [String]
    package let indexing: [String]
}

/// A user's favorites, and the drives that didn't answer.
@Memberwise package struct FavoritesDocument: APIDocument {
    package let files: [FileDocument]
    package let unavailable: [String]
}

/// A lock that a WebDAV client holds on a file or folder.
@Memberwise package struct LockDocument: ListedDocument {
    package static let listName = "locks"
    package let id: String
    package let fileID: String
    package let lockedBy: String
    package let expiresAt: String
}

/// A copy, move or rewind that runs in the background.
@Memberwise package struct JobDocument: ListedDocument {
    package static let listName = "jobs"
    package let id: String
    package let status: String
    package let kind: String
    package let undoTo: String?
    package let name: String
    package let sourceID: String
    package let parentID: String
    package let fileID: String?
    package let detail: String?
    package let items: UInt64
    package let totalItems: UInt64
    package let bytes: UInt64
    package let totalBytes: UInt64
    package let createdAt: String
    package let updatedAt: String
}
