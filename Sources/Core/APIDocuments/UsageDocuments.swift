import Primitives

/// The storage at the end of a day in UTC, and the traffic during it.
@Memberwise public struct UsageDayDocument: APIDocument {
    public let date: String
    public let fileBytes: UInt64
    public let versionBytes: UInt64
    public let trashBytes: UInt64
    public let bucketBytes: UInt64
    /// This and the next two are `nil` in the report of a drive that isn't the caller's own.
    public let uploadedBytes: UInt64?
    public let downloadedBytes: UInt64?
    public let activeUsers: UInt64?
}

/// What takes a drive's space. Unless it is `complete`, older files are still being counted.
@Memberwise public struct DriveUsageDocument: APIDocument {
    public let complete: Bool
    public let quotaBytes: UInt64?
    public let types: [FileType]
    public let days: [UsageDayDocument]

    @Memberwise public struct FileType: APIDocument {
        public let type: String
        public let files: UInt64
        public let bytes: UInt64
    }
}

/// A page of a drive's largest files, folders or old versions.
@Memberwise public struct LargestItemsDocument: PagedDocument {
    public let items: [Entry]
    public let nextCursor: String?

    @Memberwise public struct Entry: APIDocument {
        public let id: String
        public let path: String
        public let bytes: UInt64
        public let modifiedAt: String
        public let versionID: String?
    }
}

/// A page of a drive's links, with how often each was used.
@Memberwise public struct LinkUsageDocument: PagedDocument {
    public let links: [Entry]
    public let nextCursor: String?

    @Memberwise public struct Entry: APIDocument {
        public let id: String
        public let fileID: String
        public let path: String
        public let label: String
        public let createdBy: String
        public let views: UInt64
        public let downloads: UInt64
    }
}

/// The history of the cluster, a user or a team, for administrators.
@Memberwise public struct ClusterUsageDocument: APIDocument {
    public let complete: Bool
    public let capacity: ClusterDocument.Capacity?
    public let days: [UsageDayDocument]
}

/// A page of users or teams, with their storage and this month's traffic.
@Memberwise public struct AccountUsageDocument: PagedDocument {
    public let accounts: [Entry]
    public let nextCursor: String?

    @Memberwise public struct Entry: APIDocument {
        public let name: String
        public let owner: String
        public let quotaBytes: UInt64?
        public let fileBytes: UInt64
        public let versionBytes: UInt64
        public let trashBytes: UInt64
        public let bucketBytes: UInt64
        public let uploadedBytes: UInt64
        public let downloadedBytes: UInt64
        public let lastActive: String?
    }
}
