/// The catalog's limits. Decoders reject values that exceed them, which bounds every entry, row and
/// answer.
public enum CatalogLimits {
    /// The maximum number of commands in a Raft entry. It also keeps ordinals within their 16 bits
    /// of a `VersionID`.
    public static let commandsPerEntry = 4_096
    /// The maximum size of an encoded `RowEntry`. It fits into one message between nodes.
    public static let entryBytes = 7 << 20
    /// The number of rows, cached or not, that a command may read and write before it is rolled
    /// back. The most expensive command, adopting all 65,536 slots, needs three per slot.
    public static let rowsPerCommand = 250_000
    /// An entry takes no further proposal once its commands have read and written this many rows.
    public static let rowsPerEntry = 8_192
    /// What a rollback costs besides its rows: it rebuilds the entry twice, and drops its caches.
    static let rowsPerRollback = 48
    /// The number of rows at which a tenant's query fails.
    public static let rowsPerQuery = 500_000
    /// The number of rows after which deletion and expiry defer the rest to a later command.
    public static let rowsPerResumableStep = 10_000
    /// A page ends with the element that brings it to this size.
    public static let pageBytes = 2 << 20
    /// A page also ends once it has read this many rows, including those that it doesn't list.
    public static let rowsPerPage = 50_000
    /// The number of log entries for which a busy folder keeps its position in the change index.
    /// Readers look back this much further.
    public static let changeDelay: UInt64 = 16
    /// The maximum number of files that one command stores.
    public static let filesPerCommand = 128
    /// The number of results that a command stream keeps. A client must stay less than this far
    /// ahead of its oldest unanswered command.
    public static let streamWindow: UInt64 = 1_024
    /// The maximum number of command streams per group. Opening another evicts the least recently
    /// used.
    public static let streamsPerGroup: UInt64 = 16_384
    /// The log time after which an idle command stream expires.
    public static let streamLifetime: Duration = .seconds(3_600)
    /// The precision of a command stream's last use. It spares most commands from updating the
    /// index.
    public static let streamTouchInterval: Duration = .seconds(60)
    /// A command stream opened at log index i numbers its commands from i << this. No earlier
    /// stream of the same client can have reached that number.
    public static let sequenceBitsPerIndex: UInt64 = 20
    /// The maximum number of expired command streams that one `OpenCommandStream` removes.
    public static let streamsSweptPerOpening = 16

    /// The length of a bucket name in bytes (Amazon S3, "Bucket naming rules").
    public static let bucketNameBytes = 3...63
    /// The length of an object key in UTF-8 bytes (Amazon S3, "Object key names").
    public static let objectKeyBytes = 1...1_024
    public static let ownerBytes = 1...64
    public static let accessKeyIDBytes = 3...128
    public static let etagBytes = 1...64
    /// Amazon S3 limits the headers of a PUT to 8 KB in total.
    public static let contentTypeBytes = 8 << 10
    /// The maximum length of a file's media type in a drive, whose listings include it.
    public static let mediaTypeBytes = 255
    /// The total size of user metadata names and values (Amazon S3 allows 2 KB).
    public static let userMetadataBytes = 2 << 10
    /// The total size of stored response header names and values.
    public static let storedHeadersBytes = 8 << 10
    /// More headers than fit in any request that Amazon S3 accepts.
    public static let headersPerObject = 1_024
    public static let checksumsPerObject = 8
    public static let checksumBytes = 64
    /// The maximum size of a wrapped secret, bucket key or private key.
    public static let wrappedBytes = 4_096
    /// The maximum number of master keys that wrap a group's secrets, and of former keys that it
    /// tracks.
    public static let masterKeys = 64
    /// The maximum number of secrets that one command rewraps.
    public static let secretsPerCommand = 64
    public static let publicKeyBytes = 1_024
    public static let urlKeyIDBytes = 1...64
    /// The maximum number of buckets and folders that a URL signing key can be restricted to.
    public static let urlKeyPrefixes = 32
    /// A bucket name, a slash and an object key.
    public static let urlKeyPrefixBytes = 63 + 1 + 1_024
    /// The number of access keys at which edges refuse a user another.
    public static let accessKeysPerUser = 100
    public static let accessKeyPage = 1_000
    /// The maximum number of individually revoked URLs per bucket. To revoke more, the owner
    /// raises the bucket's URL epoch. Edges download the list at 16 bytes per URL.
    public static let revokedURLsPerBucket = 4_096
    /// The maximum number of expired revocations that one command removes.
    public static let revokedURLsSwept = 16
    /// How long a revocation is kept after its URL has expired. Log time may go back, and an
    /// edge's clock may lag behind it.
    public static let revokedURLMargin: Duration = GroupClock.maxSetback + .seconds(60)
    /// The maximum number of CORS rules per bucket (Amazon S3, "CORSConfiguration").
    public static let crossOriginRules = 100
    /// The total encoded size of a bucket's CORS rules (Amazon S3, PutBucketCors: 64 KB).
    public static let crossOriginBytes = 64 << 10
    /// The maximum size of `BucketTags`.
    public static let bucketTagsBytes = 64 << 10
    /// The maximum size of an encoded Raft configuration.
    public static let configurationBytes = 4 << 10

    public static let userNameBytes = 3...40
    /// The maximum length of a display name, email address or session label, in UTF-8 bytes.
    public static let userLabelBytes = 256
    /// The maximum number of sessions per user. A new session then replaces the one closest to
    /// expiry.
    public static let sessionsPerUser = 200
    public static let usersPage = 1_000
    /// The precision with which the last use of a user's session is recorded.
    public static let sessionUseInterval: Duration = .seconds(3_600)
    public static let teamsPerUser = 100
    public static let usersPerTeam = 1_000
    public static let recoveryCodes = 16
    /// The maximum number of a user's running jobs. Finished ones are forgotten to stay within it.
    public static let jobsPerUser = 100
    /// The maximum number of items that one job is given. Their contents don't count.
    public static let itemsPerSelection = 2_500
    /// The log time for which a job is kept after its last step.
    public static let jobLifetime: Duration = .seconds(86_400)
    public static let jobReasonBytes = 1_024
    /// The retention period of the audit log.
    public static let auditLifetime: Duration = .seconds(90 * 86_400)
    public static let auditEntriesPerCommand = 1_024

    /// The length of a file or folder name in UTF-8 bytes, as allowed by Linux, macOS and Windows.
    public static let itemNameBytes = 1...255
    /// The length of the case-folded name in UTF-8 bytes (`ItemName.key`).
    public static let itemKeyBytes = 1...1_024
    /// The maximum number of an item's ancestors, including the drive's root.
    public static let itemDepth = 64
    /// The maximum number of items in one answer.
    public static let itemPage = 10_000
    /// How long deleted items and old file versions can be restored, unless it is configured.
    public static let defaultRetentionDays: UInt16 = 30
    public static let maxRetentionDays: UInt16 = 3_650
    /// How long a folder keeps tombstones of the items removed from it.
    public static let itemTombstoneLifetime: Duration = .seconds(90 * 86_400)
    /// The maximum number of rows that one command expires.
    public static let expiredRowsPerCommand = 64
    /// The maximum number of grants on one item.
    public static let grantsPerItem = 1_000
    public static let linksPerItem = 100
    /// The maximum number of shared items and team drives that sync clients see in a user's drive.
    public static let mountsPerUser = 1_000
    /// Their total encoded size. With the former names, it stays within `rowValueBytes`.
    public static let mountBytesPerUser = 112 << 10
    /// The maximum number of former mount names that stay reserved per user, at 8 bytes each.
    public static let formerMountNames = 1_000
    /// The total size of the properties that clients store on a folder.
    public static let folderPropertyBytes = 4 << 10
    /// The highest download limit of a link, whose row records every counted download.
    public static let downloadsPerLink = 1_000
    /// How long a download can be resumed without being counted again.
    public static let downloadLifetime: Duration = .seconds(86_400)
    /// The maximum number of locks, and of unfinished file uploads, in a drive. One log entry can
    /// release them all.
    public static let claimsPerDrive = 3_000
    /// How many of them the drive's owner may have, whatever other users do.
    public static let claimsPerOwner = 1_000
    /// How many any other user may have, and all links of one user. One link may have half.
    public static let claimsPerUser = 200
    /// The number of one sender's unanswered shares that their recipient sees at a time.
    public static let unansweredSharesPerSender = 100
    /// The size of the blocks whose hashes make up a file's content hash.
    public static let blockBytes: UInt64 = 4 << 20
    /// The maximum number of descendants and file versions that one command permanently deletes.
    public static let itemsPurgedPerCommand = 128
    /// The maximum number of shared locks on one item.
    public static let locksPerItem = 16
    /// The longest log time for which a lock lasts without being refreshed.
    public static let lockSeconds: UInt32 = 3_600
    /// The lifetime of a user lock, which the apps never refresh.
    public static let userLockSeconds: UInt32 = 86_400
    public static let lockOwnerBytes = 1_024
    public static let lockTokensPerRequest = 64

    /// The maximum plaintext size of an object that is stored inline in its manifest.
    public static let inlineBytes = 16 << 10
    /// The maximum encryption overhead of an inline object.
    public static let inlineSealBytes = 256
    /// The maximum length of a thumbnail's media type.
    public static let thumbnailTypeBytes = 64
    public static let chunkBytes: UInt32 = 16 << 20
    /// The maximum number of chunks in a manifest row, and therefore in a command. Longer bodies
    /// are stored in parts.
    public static let chunksPerRow = 64
    /// The highest part number (Amazon S3, "Multipart upload limits").
    public static let partsPerUpload: UInt16 = 10_000
    /// The maximum object size, which exceeds 10,000 parts of 5 GiB.
    public static let objectBytes: UInt64 = 64 << 40
    /// The maximum number of part rows in one answer. An answer also ends with the row that reaches
    /// `partRowsPageBytes`.
    public static let partRowsPerPage = 64
    public static let partRowsPageBytes = 128 << 10
    /// The maximum number of part rows that one command releases, each with up to `chunksPerRow`
    /// chunks.
    public static let partsPerSweep = 16
    /// The precision with which the time of an upload's last part is recorded.
    public static let uploadTouchInterval: Duration = .seconds(3_600)
    /// The log time for which the result of a completed upload is kept.
    public static let completedUploadLifetime: Duration = .seconds(86_400)
    /// The maximum number of open uploads that deleting a bucket aborts. A bucket with more is
    /// treated as not empty.
    public static let uploadsAbortedWithBucket = 1_000
    /// The maximum number of abandoned uploads or unreferenced manifests read at once.
    public static let sweepPage = 256
    /// The maximum compression and encryption overhead of a chunk.
    public static let chunkSealBytes: UInt32 = 64 << 10
    /// The maximum number of holders that a manifest lists for a chunk.
    public static let holdersPerReference = 8
    /// The maximum number of homes that a command lists for a chunk (`Layout.replicaLimit`).
    public static let homesPerChunk = 7
    /// The maximum number of nodes in a live chunk's row: holders, pending copies and pending
    /// deletions.
    public static let nodesPerChunk = 24
    /// The maximum number of fragments in a chunk's row, which is all fragments of all codes.
    public static let fragmentsPerChunk = 24
    /// The maximum number of nodes in a chunk's row, summed over its fragments.
    public static let fragmentNodesPerChunk = 64
    /// The maximum number of nodes that can be instructed to delete a chunk.
    public static let holdersPerChunk = homesPerChunk + nodesPerChunk
    /// The maximum number of chunks in one command, query or page.
    public static let chunksPerSweep = 1_024
    /// The log time for which a deleted chunk's tombstone is kept. Uploads take far less time.
    public static let tombstoneLifetime: Duration = .seconds(86_400)
    /// The maximum age at which a command may still create a chunk's row, counted from when the
    /// chunk was sealed.
    ///
    /// A chunk without a row is either new, or an orphan that was deleted and whose tombstone was
    /// purged. The latter is always older than this limit:
    ///
    /// 1. A store reports an orphan only after a grace period on its own clock (6 hours by
    ///    default).
    /// 2. The group authorizes the deletion after a grace period in log time (6 more hours).
    /// 3. The group purges the tombstone `tombstoneLifetime` after the last store confirms.
    ///
    /// Even if both grace periods are zero, `tombstoneLifetime` exceeds this limit by 18 hours, so
    /// an edge's clock may be up to 18 hours ahead of log time. If it is behind, the group refuses
    /// the command earlier than necessary.
    public static let newChunkLifetime: Duration = .seconds(6 * 3_600)

    /// The maximum number of objects and common prefixes per listing page (Amazon S3, `max-keys`).
    public static let listPage = 1_000
    public static let delimiterBytes = 1_024
    public static let bucketPage = 1_000

    /// The maximum number of rows in one `ImportRows` command.
    public static let rowsPerImport = 2_048
    /// The maximum number of slot rows that one command erases, not counting their index entries.
    public static let rowsErasedPerCommand = 512
    public static let rowKeyBytes = 4 << 10
    /// The largest slot row is the root of a multipart manifest in which no two consecutive parts
    /// have the same size: `partsPerUpload` runs of 13 bytes.
    public static let rowValueBytes = 128 << 10
    /// The maximum size of one row within an `ImportRows` command.
    public static let importedRowBytes = rowKeyBytes + rowValueBytes + ImportedRow.frameBytes
    /// The maximum number of concurrent slot moves.
    public static let slotMoves = 64

    public static let nodes = 65_536
    public static let addressBytes = 255
    public static let groups = 65_536
    public static let votersPerGroup = 7
    public static let urlKeys = 64
}
