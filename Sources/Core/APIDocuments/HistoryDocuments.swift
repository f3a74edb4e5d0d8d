import Primitives

/// An old version of a file.
@Memberwise public struct VersionDocument: ListedDocument {
    public static let listName = "versions"
    public let versionID: String
    public let size: UInt64
    public let contentHash: String?
    public let uploadedBy: String
    public let uploadedAt: String
    public let replacedAt: String
    @Omittable public var sentBy: String?
    @Omittable public var damaged: Bool?
    @Omittable public var unchecked: Bool?
    @Omittable public var scan: ScanDocument?
}

/// A page of deleted items, newest first.
@Memberwise public struct TrashDocument: PagedDocument {
    public let files: [FileDocument]
    public let nextCursor: String?
}

/// The background work that remains in a drive.
@Memberwise public struct BacklogDocument: APIDocument {
    public let thumbnails: UInt64
    public let blocked: UInt64
    public let scanning: Bool
}

/// A page of the changes that a rewind would make.
@Memberwise public struct RewindDocument: PagedDocument {
    public let counts: NamedValues<Int>
    public let mayEvictHistory: Bool
    public let total: Int
    public let changes: [Change]
    public let nextCursor: String?

    @Memberwise public struct Change: APIDocument {
        public let action: String
        public let id: String
        public let path: String?
        public let pastPath: String?
    }
}

/// The bursts of changes in a folder, oldest first.
@Memberwise public struct RewindActivityDocument: APIDocument {
    public let earliest: String
    public let activity: [Burst]

    @Memberwise public struct Burst: APIDocument {
        public let firstAt: String
        public let lastAt: String
        public let changes: UInt64
        public let actions: [Action]
    }

    @Memberwise public struct Action: APIDocument {
        public let action: String
        public let username: String
        public let device: String
        public let count: UInt64
        public let name: String
    }
}

/// The latest changes to an item. Unless it is `complete`, there may have been earlier ones.
@Memberwise public struct ItemActivityDocument: APIDocument {
    public let entries: [ActivityDocument]
    public let complete: Bool
}

/// Who changed an item, and when.
@Memberwise public struct ActivityDocument: APIDocument {
    public let time: String
    public let action: String
    public let username: String
}

/// A page of the audit log, newest first.
@Memberwise public struct AuditDocument: PagedDocument {
    public let entries: [Entry]
    public let nextCursor: String?

    @Memberwise public struct Entry: APIDocument {
        public let time: String
        public let action: String
        public let username: String
        public let name: String
        public let description: String
        public let changes: [String]
        public let details: NamedValues<String>
        public let fileID: String?
        public let count: Int
        public let address: String
        public let session: String
    }
}
