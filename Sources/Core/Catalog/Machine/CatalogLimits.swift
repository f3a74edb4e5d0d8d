/// The limits of the catalog, each with its unit. Decoders refuse values beyond them, so no entry,
/// row or answer can be larger.
package enum CatalogLimits {
    /// Commands in one Raft entry. The limit also keeps ordinals within the 16 bits that a version
    /// has for them.
    package static let commandsPerEntry = 4_096
    /// Rows that a command may read and write, cached rows included, before it is rolled back. The
    /// most expensive command, adopting all 65,536 slots, needs three for each slot.
    package static let rowsPerCommand = 250_000
    /// Rows after which deletion and expiry leave the rest to a later command.
    package static let rowsPerResumablePiece = 10_000
    /// Log entries for which a folder keeps its place in the order of changes while more changes follow. A reader
    /// looks this much further back.
    package static let changeDelay: UInt64 = 16
    /// Files that one command stores.
    package static let filesPerCommand = 128
    /// Results that a session keeps. A client sends no command that is this far after its oldest
    /// unanswered one.
    package static let sessionWindow: UInt64 = 1_024
    /// Sessions that a group keeps. If a client opens another, the group removes the one that was
    /// silent longest.
    package static let sessionsPerGroup: UInt64 = 16_384
    /// Log time after which a silent session expires.
    package static let sessionLifetime: Duration = .seconds(3_600)
    /// How precisely a group records a session's last use. So not every command has to change the
    /// session's place in the order of last use.
    package static let sessionTouchInterval: Duration = .seconds(60)
    /// A session that was opened at log index i numbers its commands from i << this. No earlier
    /// session of the same client can have reached that number.
    package static let sequenceBitsPerIndex: UInt64 = 20
    /// Expired sessions that one `OpenSession` removes.
    package static let sessionsSweptPerOpening = 16

    /// The length of a bucket's name, in bytes (Amazon S3, "Bucket naming rules").
    package static let bucketNameBytes = 3...63
    /// The length of an object's key, in bytes of UTF-8 (Amazon S3, "Object key names").
    package static let objectKeyBytes = 1...1_024
    package static let ownerBytes = 1...64
    package static let accessKeyIDBytes = 3...128
    package static let etagBytes = 1...64
    /// Amazon S3 limits all headers of a PUT together to 8 KB.
    package static let contentTypeBytes = 8 << 10
    /// Names and values of the user's metadata together (Amazon S3 allows 2 KB).
    package static let userMetadataBytes = 2 << 10
    /// Names and values of the stored response headers together.
    package static let storedHeadersBytes = 8 << 10
    /// More fields than fit into the headers that Amazon S3 accepts.
    package static let headersPerObject = 1_024
    package static let checksumsPerObject = 8
    package static let checksumBytes = 64
    /// Anything sealed under the master key: secrets, bucket keys, private keys.
    package static let wrappedBytes = 4_096
    /// Master keys under which a group has secrets. Also the former keys that it remembers.
    package static let masterKeys = 64
    /// Secrets that one command replaces by the same secrets under another master key.
    package static let secretsPerCommand = 64
    package static let publicKeyBytes = 1_024
    package static let linkKeyIDBytes = 1...64
    /// Buckets and folders that one link key may be bound to.
    package static let linkKeyPrefixes = 32
    /// A bucket's name, a slash, and an object's key.
    package static let linkKeyPrefixBytes = 63 + 1 + 1_024
    package static let accessKeyPage = 1_000
    /// Links of one bucket that can be revoked one by one. An owner who has to revoke more raises
    /// the bucket's epoch. An edge that asks for the list receives 16 bytes for each link.
    package static let revokedLinksPerBucket = 4_096
    /// Revoked links that one command removes after they have expired.
    package static let revokedLinksSwept = 16
    /// How long a group remembers a revoked link after the link has expired. An edge that answers
    /// links can't be nearly as far behind log time.
    package static let revokedLinkMargin: Duration = .seconds(60)
    /// CORS rules that one bucket may have (Amazon S3, "CORSConfiguration").
    package static let crossOriginRules = 100
    /// The size of all CORS rules of a bucket, in the bucket's row (Amazon S3, PutBucketCors: 64
    /// KB).
    package static let crossOriginBytes = 64 << 10
    /// The size of one setting of a bucket that has a row of its own. The longest setting that
    /// Amazon S3 allows is a policy, of 20 KB.
    package static let bucketSettingBytes = 64 << 10
    /// The size of a group's configuration, as Raft encodes it.
    package static let configurationBytes = 4 << 10

    package static let userNameBytes = 3...40
    /// A display name, an e-mail address, or the label of a session, in bytes of UTF-8.
    package static let userLabelBytes = 256
    /// Sessions that a user may have at once. A new one then replaces the one that would expire
    /// first.
    package static let sessionsPerUser = 200
    package static let usersPage = 1_000
    /// How precisely a group records the last use of a user's session.
    package static let sessionUseInterval: Duration = .seconds(3_600)
    package static let teamsPerUser = 100
    package static let usersPerTeam = 1_000
    package static let recoveryCodes = 16
    /// Jobs of the last day that a user may have.
    package static let jobsPerUser = 100
    /// Log time for which a group remembers a job after its last step.
    package static let jobLifetime: Duration = .seconds(86_400)
    package static let jobReasonBytes = 1_024
    /// How long a group remembers what users did.
    package static let auditLifetime: Duration = .seconds(90 * 86_400)
    package static let auditEntriesPerCommand = 1_024

    /// The name of a file or folder, in bytes of UTF-8: as much as Linux, macOS and Windows take.
    package static let itemNameBytes = 1...255
    /// The same name after case folding, in bytes of UTF-8 (`ItemName.key`).
    package static let itemKeyBytes = 1...1_024
    /// Folders above an item, including the drive's root.
    package static let itemDepth = 64
    /// Items in one answer.
    package static let itemPage = 10_000
    /// How long deleted items and replaced versions of files can be restored.
    package static let remainsLifetime: Duration = .seconds(30 * 86_400)
    /// How long a folder remembers which items left it.
    package static let itemTombstoneLifetime: Duration = .seconds(90 * 86_400)
    /// Expired rows that one command handles.
    package static let endingsPerCommand = 64
    /// Users who may have a role on one item.
    package static let grantsPerItem = 1_000
    package static let linksPerItem = 100
    /// Shared items and drives of teams that sync clients see in a user's own drive.
    package static let mountsPerUser = 1_000
    /// Names that a user's mounts no longer have, and that no other mount gets. 8 bytes each.
    package static let formerMountNames = 1_000
    /// Of what clients say of a folder.
    package static let folderPropertyBytes = 4 << 10
    /// The greatest limit that a link may have, since its row has every download that was counted.
    package static let downloadsPerLink = 1_000
    /// How long a download may go on without being counted again.
    package static let downloadLifetime: Duration = .seconds(86_400)
    /// Files of one drive that may come in chunks at the same time.
    package static let fileUploadsPerDrive = 1_000
    /// Items below a deleted folder, and versions of a deleted file, that one command deletes
    /// permanently.
    package static let itemsPurgedPerCommand = 128

    /// Plain bytes of an object that a manifest can contain instead of naming chunks.
    package static let inlineBytes = 16 << 10
    /// Bytes that sealing may add to them.
    package static let inlineSealBytes = 256
    /// The media type of a small picture.
    package static let thumbnailTypeBytes = 64
    package static let chunkBytes: UInt32 = 16 << 20
    /// Chunks in one row of a manifest, and therefore in one command. A longer body is stored in
    /// parts.
    package static let chunksPerRow = 64
    /// The greatest number of a part (Amazon S3, "Multipart upload limits").
    package static let partsPerUpload: UInt16 = 10_000
    /// Bytes of one object: more than 10,000 parts of 5 GiB.
    package static let objectBytes: UInt64 = 64 << 40
    /// Rows of parts in one answer, and their bytes. The answer ends with the row that reaches this
    /// size.
    package static let partRowsPerPage = 64
    package static let partRowsPageBytes = 128 << 10
    /// Rows of parts that one command releases, each with at most `chunksPerRow` chunks.
    package static let partsPerSweep = 16
    /// How precisely a group records when an upload last received a part.
    package static let uploadTouchInterval: Duration = .seconds(3_600)
    /// Log time for which a group remembers a completed upload.
    package static let completedUploadLifetime: Duration = .seconds(86_400)
    /// Completed uploads that one command removes after this time.
    package static let completedUploadsSwept = 4
    /// Open uploads that are aborted when their bucket is deleted. A bucket with more counts as not
    /// empty.
    package static let uploadsEndedWithBucket = 1_000
    /// Abandoned uploads, or doomed manifests, in one answer.
    package static let sweepPage = 256
    /// Fingerprints in one query.
    package static let fingerprintsPerQuery = 256
    /// Bytes that compression headers and seals may add to a chunk.
    package static let chunkSealBytes: UInt32 = 64 << 10
    /// Nodes that a manifest may name as holders of a chunk.
    package static let holdersPerReference = 8
    /// Homes that a command may name for a chunk (`Layout.replicaLimit`).
    package static let homesPerChunk = 7
    /// Nodes that the row of a living chunk may name: holders, nodes that owe a copy, and nodes
    /// that were told to delete one.
    package static let nodesPerChunk = 24
    /// Nodes that may be told to delete a chunk.
    package static let holdersPerChunk = homesPerChunk + nodesPerChunk
    /// Chunks in one command, query or page about chunks.
    package static let chunksPerSweep = 1_024
    /// Old versions of a key that one command deletes.
    package static let versionsPerExpiry = 64
    /// Log time for which a group remembers a deleted chunk. An upload takes far less time.
    package static let tombstoneLifetime: Duration = .seconds(86_400)
    /// How long after a chunk was sealed a command may create the chunk's row.
    ///
    /// A chunk without a row is new, or the group condemned it as an orphan, had it deleted and
    /// forgot it. A forgotten chunk is always older than this limit:
    ///
    /// 1. A store proposes an orphan only after its grace, by the store's clock (6 hours unless set
    ///    otherwise).
    /// 2. The group has the orphan deleted after a grace of log time (6 more hours).
    /// 3. The group forgets the chunk `tombstoneLifetime` after the last store confirmed the
    ///    deletion.
    ///
    /// Even if both graces are zero, `tombstoneLifetime` is 18 hours longer than this limit. So the
    /// clock of an edge may be up to 18 hours ahead of log time. If the clock is behind, the group
    /// refuses the command earlier than necessary.
    package static let newChunkLifetime: Duration = .seconds(6 * 3_600)

    /// Objects and common prefixes of one page of a listing (Amazon S3, `max-keys`).
    package static let listPage = 1_000
    package static let delimiterBytes = 1_024
    package static let bucketPage = 1_000

    /// Rows of slots in one command that imports them.
    package static let rowsPerPiece = 2_048
    /// Rows of slots that one command erases, together with the rows that are derived from them.
    package static let rowsErasedPerCommand = 512
    package static let rowKeyBytes = 4 << 10
    /// The largest row of a slot is the root of a manifest in parts if no two consecutive parts
    /// have the same size: `partsPerUpload` runs of 12 bytes.
    package static let rowValueBytes = 128 << 10
    /// The largest row of a slot, as a command imports it.
    package static let importedRowBytes = rowKeyBytes + rowValueBytes + ImportedRow.frameBytes
    /// Moves of slots at the same time.
    package static let slotMoves = 64

    package static let nodes = 65_536
    package static let addressBytes = 255
    package static let groups = 65_536
    package static let votersPerGroup = 7
    package static let linkKeys = 64
}
