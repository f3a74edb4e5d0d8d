import Primitives

/// An old version of a file.
@Memberwise package struct VersionDocument: ListedDocument {
    package static let listName = "versions"
    package let versionID: String
    package let size: UInt64
    package let contentHash: String?
    package let uploadedBy: String
    package let uploadedAt: String
    package let replacedAt: String
    @Omittable package var sentBy: String?
}

/// A page of deleted items, newest first.
@Memberwise package struct TrashDocument: PagedDocument {
    package let files: [FileDocument]
    package let nextCursor: String?
}

/// A burst of deletions that may have been a mistake.
@Memberwise package struct MassDeletionDocument: ListedDocument {
    package static let listName = "deletions"
    package let drive: String
    package let items: UInt64
    package let since: String
    package let until: String
    package let deletedBy: [String]
}

/// The result of undoing a mass deletion.
@Memberwise package struct RestorationDocument: APIDocument {
    package let restored: Int
    package let failed: Int
    package let truncated: Bool
}

/// A page of the changes that a rewind would make.
@Memberwise package struct RewindDocument: PagedDocument {
    package let counts: NamedValues<Int>
    package let mayEvictHistory: Bool
    package let total: Int
    package let changes: [Change]
    package let nextCursor: String?

    @Memberwise package struct Change: APIDocument {
        package let action: String
        package let id: String
        package let path: String?
        package let pastPath: String?
    }
}

/// The bursts of changes in a folder, oldest first.
@Memberwise package struct RewindActivityDocument: APIDocument {
    package let earliest: String
    package let activity: [Burst]

    @Memberwise package struct Burst: APIDocument {
        package let firstAt: String
        package let lastAt: String
        package let changes: UInt64
    }
}

/// Who changed an item, and when.
@Memberwise package struct ActivityDocument: ListedDocument {
    package static let listName = "entries"
    package let time: String
    package let action: String
    package let username: String
}

/// A page of the audit log, newest first.
@Memberwise package struct AuditDocument: PagedDocument {
    package let entries: [Entry]
    package let nextCursor: String?

    @Memberwise package struct Entry: APIDocument {
        package let time: String
        package let action: String
        package let username: String
        package let name: String
        package let description: String
        package let changes: [String]
        package let details: NamedValues<String>
        package let fileID: String?
        package let count: Int
        package let address: String
        package let session: String
    }
}
