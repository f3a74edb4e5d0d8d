internal import Primitives

/// All queries that a group answers, each with one line.
enum QueryTable {
    static let queries: [any Query.Type] = [
        // Buckets and links.
        BucketQuery.self,
        BucketsQuery.self,
        BucketSettingQuery.self,
        RevokedLinksQuery.self,

        // Objects and manifests.
        ObjectQuery.self,
        ObjectsQuery.self,
        VersionQuery.self,
        VersionsQuery.self,
        ManifestQuery.self,
        ManifestPartsQuery.self,
        UnreferencedManifestsQuery.self,

        // Users.
        UserQuery.self,
        UsersQuery.self,
        UserSessionQuery.self,
        UserSessionsQuery.self,
        TwoFactorQuery.self,
        TeamQuery.self,
        TeamsQuery.self,
        JobsQuery.self,

        // Drives.
        DriveQuery.self,
        ItemQuery.self,
        ChildrenQuery.self,
        FilesQuery.self,
        RoomQuery.self,
        PathsQuery.self,
        ItemChangesQuery.self,
        TrashQuery.self,
        FileVersionsQuery.self,
        SearchQuery.self,
        FileUploadQuery.self,
        FileUploadsQuery.self,
        AuditQuery.self,
        ThumbnailQuery.self,

        // Sharing.
        GrantsQuery.self,
        SharesQuery.self,
        MountsQuery.self,
        DriveLinkQuery.self,
        DriveLinksQuery.self,
        AllDriveLinksQuery.self,
        NestedLinksQuery.self,

        // Uploads.
        UploadQuery.self,
        UploadsQuery.self,
        UploadPartsQuery.self,
        AbandonedUploadsQuery.self,

        // Chunks.
        ChunkStatesQuery.self,
        DeduplicatedChunksQuery.self,
        DeletionsQuery.self,
        OwedCopiesQuery.self,
        HoldingsQuery.self,
        RepairLedgerQuery.self,

        // Keys.
        AccessKeyQuery.self,
        AccessKeysQuery.self,
        LinkKeysQuery.self,
        MasterKeysQuery.self,

        // The group itself.
        SlotQuery.self,
        SessionQuery.self,
        AppliedQuery.self,
        ConfigurationQuery.self,

        // The system group.
        ClusterQuery.self,
        TablesQuery.self,
        NodesQuery.self,
        GroupTableQuery.self,
        IncarnationQuery.self,
    ]

    /// Nil for a tag that no query of this release has.
    static func type(of tag: UInt8) -> (any Query.Type)? { Self.types[Int(tag)] }

    private static let types: [(any Query.Type)?] = {
        var types = [(any Query.Type)?](repeating: nil, count: Int(UInt8.max) + 1)
        for type in Self.queries {
            let tag = type.rules.tag
            invariant(types[Int(tag)] == nil, "tag \(tag) belongs to one query")
            types[Int(tag)] = type
        }
        return types
    }()
}
