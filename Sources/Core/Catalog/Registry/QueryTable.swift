import Primitives
import Wire

/// The registry of all query types that a group answers.
public enum QueryTable {
    public static let queries: [any Query.Type] = [
        // Buckets and signed URLs.
        BucketQuery.self,
        BucketsQuery.self,
        BucketTagsQuery.self,
        BucketUsageQuery.self,
        RevokedURLsQuery.self,

        // Objects and manifests.
        ObjectQuery.self,
        ObjectsQuery.self,
        VersionQuery.self,
        VersionsQuery.self,
        ManifestQuery.self,
        ManifestPartsQuery.self,

        // Users.
        UserQuery.self,
        UsersQuery.self,
        ListedUserQuery.self,
        EmailClaimQuery.self,
        AccountPolicyQuery.self,
        BrandingQuery.self,
        ConfigQuery.self,
        UserSessionQuery.self,
        EndedSessionQuery.self,
        UserSessionsQuery.self,
        LoginApprovalQuery.self,
        MailTokenQuery.self,
        InvitationQuery.self,
        IdentityClaimQuery.self,
        TwoFactorQuery.self,
        TeamQuery.self,
        TeamsQuery.self,
        JobsQuery.self,

        // Drives.
        DriveQuery.self,
        ItemQuery.self,
        ItemRoleQuery.self,
        ItemAccessQuery.self,
        ItemWatchQuery.self,
        ChildrenQuery.self,
        TreeQuery.self,
        FilesQuery.self,
        MovedItemsQuery.self,
        ContentsQuery.self,
        UploadPreflightQuery.self,
        BatchPreflightQuery.self,
        UploadReceiptQuery.self,
        EditingQuery.self,
        ReplacedSaveQuery.self,
        CopyAudienceQuery.self,
        PathsQuery.self,
        ItemChangesQuery.self,
        TrashQuery.self,
        HistoryQuery.self,
        FileVersionsQuery.self,
        SearchQuery.self,
        FavoritesQuery.self,
        ActivityQuery.self,
        LocksQuery.self,
        FileUploadQuery.self,
        FileUploadsQuery.self,
        FingerprintQuery.self,
        ChunkIDsQuery.self,
        CancellationsQuery.self,
        SharedFingerprintQuery.self,
        SharedCopiesQuery.self,
        AnnouncedPartsQuery.self,
        AuditQuery.self,
        ThumbnailQuery.self,
        DerivedQuery.self,
        AwaitedPackagesQuery.self,
        DueContentQuery.self,
        VerdictQuery.self,
        FindingsQuery.self,
        WebhookQuery.self,
        WebhooksQuery.self,
        MediaDetailsQuery.self,

        // Sharing.
        GrantsQuery.self,
        SharesQuery.self,
        ItemSharesQuery.self,
        InboxQuery.self,
        MountsQuery.self,
        ShareLinkQuery.self,
        ShareLinksQuery.self,
        AllShareLinksQuery.self,
        NestedShareLinksQuery.self,
        ClusterShareLinksQuery.self,
        NamedShareLinkQuery.self,
        DriveRulesQuery.self,
        RetentionQuery.self,

        // Usage.
        SpaceQuery.self,
        LargestItemsQuery.self,
        LinkVisitsQuery.self,
        UsageHistoryQuery.self,
        AccountUsageQuery.self,

        // Uploads.
        UploadQuery.self,
        UploadsQuery.self,
        UploadPartsQuery.self,

        // Chunks.
        ChunkStatesQuery.self,
        DeletionsQuery.self,
        PendingCopiesQuery.self,
        HoldingsQuery.self,
        RepairLedgerQuery.self,
        ChunkSizesQuery.self,

        // Keys.
        AccessKeyQuery.self,
        AccessKeysQuery.self,
        URLKeysQuery.self,
        MasterKeysQuery.self,

        // The global index.
        IndexQuery.self,
        DirectoryQuery.self,
        IndexBuildQuery.self,

        // The group itself.
        BatchQuery.self,
        SlotQuery.self,
        AppliedQuery.self,
        ConfigurationQuery.self,

        // Restoring a backup.
        RestoreQuery.self,
        VacancyQuery.self,

        // The system group.
        ClusterQuery.self,
        TablesQuery.self,
        NodesQuery.self,
        EnrollmentQuery.self,
        GroupTableQuery.self,
        FormerLayoutQuery.self,
        ACMEStateQuery.self,
    ]

    /// Returns the query type with this tag, or `nil` if this release has none.
    static func type(of tag: UInt8) -> (any Query.Type)? { Self.types[Int(tag)] }

    private static let types: [(any Query.Type)?] = {
        var types = [(any Query.Type)?](repeating: nil, count: Int(UInt8.max) + 1)
        for type in Self.queries {
            let tag = type.rules.tag
            invariant(types[Int(tag)] == nil, "query tag \(tag) is not unique")
            types[Int(tag)] = type
        }
        return types
    }()
}

extension AnyQuery: WireMessage {
    public func encode(into writer: inout ByteWriter) {
        writer.write(self.rules.tag)
        self.query.encode(into: &writer)
    }

    public func measure(into tally: inout WireTally) {
        tally.add(bytes: 1)
        tally.require(QueryTable.type(of: self.rules.tag) != nil)
        self.query.measure(into: &tally)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let type = QueryTable.type(of: try reader.read()) else {
            throw .invalid(field: "query", offset: at)
        }
        self.init(try type.init(from: &reader))
    }
}
