import OrderedStorage
import Primitives

extension Tables {
    static let drives = Table<InBucket, Drive>(
        0x49, section: 17, paidBy: .each(buckets), restore: .withoutDroppedCharges)

    // MARK: Items

    /// The files and folders of drives, keyed by parent and `ItemName.key`. A folder's children
    /// form one key range, and renaming a folder doesn't touch its descendants.
    static let items = Table<ItemKey, Item>(
        0x4a, section: 18, paidBy: [.items, .history], restore: .withUnlistedGrants,
        matches: { $0.1 == $1.location },
        indexes: { IndexEntries(keys: $1.index(in: $0.0)) },
        lifespan: { $0.expires }, expire: Item.expire)
    typealias ItemKey = Key2<InBucket, ItemLocation>

    /// Returns a folder's children, including those in the trash.
    static func contents(of folder: ItemNumber, in drive: BucketName) -> RowRange<ItemKey, Item> {
        Self.items.prefix(drive).narrowed { $0.write(folder.rawValue) }
    }

    static func children(of folder: ItemNumber, in drive: BucketName) -> RowRange<ItemKey, Item> {
        Self.items.prefix(drive, .child(of: folder, key: []))
    }

    static let itemLocations = Table<Key2<InBucket, ItemNumber>, ItemLocation>(
        0x4b, section: 19, paidBy: .each(items), restore: .unchanged)
    /// See `SpellingIndex`. It moves with its slot instead of being derived from the items, because
    /// an item's row doesn't tell whether it has an entry.
    static let spellings = Table<SpellingKey, ItemLocation>(
        0xf6, section: 81, paidBy: .each(items), restore: .unchanged)
    /// A folder, and the `Item.spelling` of a child.
    typealias SpellingKey = Key3<InBucket, ItemNumber, TrailingBytes>
    /// Each folder's subfolders by `ItemName.key`. The `SpellingIndex` maintains it.
    static let subfolders = IndexTable<Key3<InBucket, ItemNumber, TrailingBytes>>(
        0xf9, section: 83, paidBy: .each(items), restore: .unchanged)
    /// See `ContentIndex`. Newest first, because old copies are more often inside deleted folders.
    static let filesByContent = IndexTable<
        Key3<InBucket, HashBytes, Key2<Descending<UInt64>, ItemNumber>>
    >(0x78, paidBy: .each(items, 2))

    // MARK: Editing

    static let editing: Table<Key2<InBucket, ItemNumber>, EditingRow> = Table(
        0xe5, section: 74, paidBy: .each(items), restore: .unchanged,
        lifespan: { $0.lifespan }, expire: EditingRow.expire, restamp: EditingRow.restamp)
    /// The replaced saves of each file by their content hash, with which sync clients ask for them.
    static let replacedSaves = Table<Key3<InBucket, ItemNumber, HashBytes>, ReplacedSave>(
        0xe6, section: 75, paidBy: .changes, restore: .unchanged,
        lifespan: { Lifespan(from: $0.replaced, for: CatalogLimits.itemTombstoneLifetime) })
    typealias SaveKey = Key3<InBucket, ItemNumber, Descending<VersionID>>
    static let retainedSaves: Table<SaveKey, RetainedSave> = Table(
        0x93, section: 77, paidBy: .changes, restore: .unchanged,
        indexes: { IndexEntries(keys: $1.isUnscanned ? [Self.unscannedSaves[$0]] : []) },
        lifespan: { Lifespan(from: $0.version.replaced, for: RetainedSave.lifetime) },
        expire: RetainedSave.expire)
    static let unscannedSaves: IndexTable<SaveKey> = Table(0x94, paidBy: .each(retainedSaves))

    // MARK: History

    /// A folder, a change number, and the child that changed.
    typealias ChangeKey = Key3<InBucket, ItemNumber, Key2<VersionID, ItemNumber>>
    static let itemChanges = IndexTable<ChangeKey>(0x64, paidBy: .each(items))
    static let tombstones = Table<ChangeKey, ItemTombstone>(
        0x4c, section: 20, paidBy: .changes, restore: .unchanged,
        lifespan: { Lifespan(from: $0.time, for: CatalogLimits.itemTombstoneLifetime) },
        expire: ItemTombstone.expire)

    /// The old versions of files.
    static let fileVersions = Table<Key3<InBucket, ItemNumber, Descending<VersionID>>, FileVersion>(
        0x4d, section: 21, paidBy: .history, restore: .unchanged,
        indexes: { IndexEntries(keys: [$1.indexKey(at: $0)]) },
        lifespan: { Lifespan(from: $0.replaced, for: .days($0.retentionDays)) },
        expire: FileVersion.expire)
    static let trash = IndexTable<Key3<InBucket, Descending<Timestamp>, ItemNumber>>(
        0x65, paidBy: .each(items))
    /// The rows of a drive's trash and old versions, oldest first.
    static let history = IndexTable<Key3<InBucket, Timestamp, SlotRowName>>(0x68, paidBy: .history)

    /// The history IDs of the log entries that changed a drive, which prove that a cursor is from
    /// the drive's history and not from one that a restored snapshot has undone.
    ///
    /// A folder's own row has its newest ID. A row is written here when that is replaced, so a
    /// cursor lasts as long as the tombstones after it, however long its folder was quiet. IDs in
    /// the drive's newest `ChangeRun` need none.
    static let historyIDs = Table<Key2<InBucket, VersionID>, Timestamp>(
        0x76, section: 47, paidBy: .changes, restore: .unchanged,
        lifespan: { Lifespan(from: $0, for: CatalogLimits.itemTombstoneLifetime) })
    /// The `VersionID.entry` of each change to a drive, or of the first in each `ChangeRun`. It
    /// turns a time into a change number. The value is the period in which that can be undone.
    static let changeTimes: Table<Key3<InBucket, Timestamp, UInt64>, Range<Timestamp>> = Table(
        0x9a, section: 48, paidBy: .changes, restore: .unchanged,
        lifespan: { Lifespan(start: $0.lowerBound, end: $0.upperBound) },
        expire: ChangeRun.expireTime)
    /// The runs that have ended, by their first `VersionID.entry`.
    static let changeRuns: Table<Key2<InBucket, Descending<UInt64>>, ChangeRun> = Table(
        0x9b, section: 82, paidBy: .changes, restore: .unchanged,
        matches: { $0.1 == $1.first.id.entry && $1.ended != nil },
        lifespan: { $0.lifespan }, expire: ChangeRun.expire)

    static let audit = Table<AuditKey, AuditEntry>(
        0x6a, section: 29, paidBy: [.audit, .changes, .perUser(AuditEntry.maxSummariesPerUser)],
        restore: .unchanged,
        lifespan: { Lifespan(from: $0.time, for: CatalogLimits.auditLifetime) })
    /// A time, the `VersionID.position` of a command, and an ordinal among that command's entries.
    typealias AuditKey = Key3<InBucket, Descending<Timestamp>, Key2<Descending<UInt64>, UInt16>>
    /// The entries that drives' audit logs may not have yet. See `AuditQueue`.
    static let queuedAudit = Table<
        Key3<Slot, Escaped<BucketName>, Key2<UInt64, UInt8>>, QueuedAudit
    >(0xb7, section: 63, paidBy: .each(drives, AuditQueue.maxEntries), restore: .unchanged)
    static let auditBacklogs = Table<Key2<Slot, Escaped<BucketName>>, AuditQueue.Backlog>(
        0xba, section: 64, paidBy: .each(queuedAudit), restore: .unchanged,
        indexes: { IndexEntries(keys: [Self.auditBacklogsByDrive[$0.1, $0.0, $1.sizeBytes]]) })
    static let auditBacklogsByDrive: IndexTable<Key3<Escaped<BucketName>, Slot, UInt64>> = Table(
        0xbb, paidBy: .each(auditBacklogs))

    // MARK: Background work

    /// The coverage with which new drives begin.
    static let coverage = Table<NoKey, Coverage>(0x36, paidBy: .cluster)
    static let workCursors = Table<Key2<InBucket, WorkKind>, WorkCursor>(
        0xb0, section: 49, paidBy: .each(drives, WorkKind.allCases.count), restore: .unchanged,
        indexes: { IndexEntries(keys: $1.isActive ? [Self.activeWork[$0]] : []) })
    static let activeWork: IndexTable<Key2<InBucket, WorkKind>> = Table(
        0xb1, paidBy: .each(workCursors))
    static let workTasks: Table<Key3<InBucket, WorkKind, ItemNumber>, WorkTask> = Table(
        0xb2, section: 50, paidBy: [.each(items, WorkKind.allCases.count), .changes],
        restore: .unchanged,
        matches: { $0.2 == $1.item },
        indexes: { IndexEntries(keys: $1.indexKeys(in: $0.0, $0.1)) },
        lifespan: { $0.pause }, expire: WorkTask.resume)
    /// The tasks that aren't postponed, by their retries, and their last turn or revision.
    static let readyTasks = IndexTable<
        Key3<InBucket, WorkKind, Key3<UInt8, VersionID, ItemNumber>>
    >(0xb3, paidBy: .each(workTasks))

    // MARK: Virus scanning

    static let scans: Table<Key2<InBucket, ManifestID>, ScanRow> = Table(
        0xa6, section: 76, paidBy: .each(manifests), restore: .unchanged,
        indexes: { IndexEntries(keys: $1.indexKeys(in: $0.0, $0.1)) })
    /// The content that wasn't scanned (0), and that is infected (1).
    static let findings: IndexTable<Key3<UInt8, InBucket, ManifestID>> = Table(
        0xa7, paidBy: .each(scans))

    // MARK: Fingerprints

    /// See `FingerprintIndex`. Both list the newest first.
    static let filesByFingerprint = IndexTable<
        Key3<InBucket, Key2<HashBytes, EscapedBytes>, Key2<Descending<UInt64>, ItemNumber>>
    >(0xb4, paidBy: .each(items, 2))
    static let uploadsByFingerprint = IndexTable<
        Key3<InBucket, Key2<HashBytes, Escaped<UserName>>, Descending<UploadID>>
    >(0xb5, paidBy: .each(uploads))
    static let partIDs = Table<Key3<InBucket, UploadID, UInt8>, ChunkIDs>(
        0xb6, section: 62, paidBy: [.auxiliary, .bytes], restore: .unchanged)

    // MARK: The lists in a user's or team's slot

    /// The items shared with each user or team.
    static let shares = Table<Key3<InBucket, Escaped<BucketName>, ItemNumber>, Share>(
        0x5b, section: 26, paidBy: [.auxiliary, .audit], restore: .ifStillGranted,
        indexes: { IndexEntries(keys: $1.indexKeys(in: $0.0)) },
        lifespan: {
            $0.revoked.map { Lifespan(from: $0, for: CatalogLimits.itemTombstoneLifetime) }
        })
    static let sharesBySender = IndexTable<
        Key3<InBucket, Key2<Share.Stage, Escaped<UserName>>, NewestItem>
    >(0x92, paidBy: .each(shares))
    static let sharesByFingerprint = IndexTable<Key3<InBucket, HashBytes, NewestItem>>(
        0x9f, paidBy: .each(shares))
    typealias NewestItem = Key3<Descending<Timestamp>, Escaped<BucketName>, ItemNumber>
    static let mounts = Table<ByName<UserName>, MountTable>(
        0x6e, section: 34, paidBy: .perUser(1), restore: .unchanged)
    static let favorites = Table<ByName<UserName>, Favorites>(
        0x87, section: 42, paidBy: .perUser(1), restore: .unchanged)
    /// The running and recent jobs. Correcting a stamp lets a stalled job be resumed.
    static let jobs = Table<Key2<InBucket, UInt64>, DriveJob>(
        0x6d, section: 33, paidBy: .perUser(CatalogLimits.jobsPerUser), restore: .failedIfRunning,
        lifespan: { Lifespan(from: $0.updated, for: CatalogLimits.jobLifetime).stamped() },
        restamp: { (job, key, entry) throws(StoreError) in
            try entry.set(key, to: job.recorded(at: entry.now))
        })
    static let inboxes = Table<InBucket, Inbox>(
        0x81, section: 44, paidBy: .perUser(1), restore: .unchanged)

    // MARK: The global index

    static let indexBuild = Table<NoKey, IndexBuild>(0x35, paidBy: .cluster)
    /// The slot, kind and owner of an `IndexList`, and the key of an entry.
    typealias GlobalKey = Key3<Slot, Key2<UInt8, EscapedBytes>, TrailingBytes>
    // A backup's groups may disagree, so a restore rebuilds the index.
    static let globalIndex = Table<GlobalKey, IndexRow>(
        0xdc, section: 67, paidBy: .perAnyRow(20), restore: .omitted, lifespan: { $0.lifespan })
    /// The undelivered notices, by the slot of their row and the key of their entry.
    static let indexNotices = Table<Key2<Slot, TrailingBytes>, IndexNotice>(
        0xdd, section: 68, paidBy: .perAnyRow(20), restore: .omitted)

    // MARK: Webhooks

    static let webhooks: Table<Key2<InBucket, UInt64>, Webhook> = Table(
        0xd8, section: 53, paidBy: .each(drives, Webhook.maxPerDrive), restore: .withoutBacklog,
        matches: { $0 == ($1.id.drive, $1.id.number) },
        indexes: { IndexEntries(keys: $1.indexKeys()) },
        observer: .listed { [$0.id.globalEntry(of: $0.creator)] },
        secret: { StoredSecret(place: .webhook($1.id), envelope: $1.wrappedSecret) },
        lifespan: { $0.rest }, expire: Webhook.resume)
    /// The message that each webhook has yet to deliver.
    static let webhookMessages = Table<Key2<InBucket, UInt64>, WebhookMessage>(
        0xd9, section: 54, paidBy: .each(webhooks), restore: .omitted)
    /// The webhooks that wait for a change, by their folder.
    static let idleWebhooks = IndexTable<Key3<InBucket, ItemNumber, UInt64>>(
        0xda, paidBy: .each(webhooks))
    /// The webhooks that wait for the leader, by their creator.
    static let dueWebhooks = IndexTable<Key3<InBucket, Escaped<UserName>, UInt64>>(
        0xdb, paidBy: .each(webhooks))

    // MARK: Writers

    /// The locks of each locked item, keyed by the item numbers on its path.
    ///
    /// Moving or deleting an item releases the locks on it and below it (RFC 4918 §7.6), so a key
    /// never changes, and the locks of a subtree are one key range.
    static let locks = Table<Key2<InBucket, TrailingBytes>, ItemLocks>(
        0x70, section: 40, paidBy: .each(drives, CatalogLimits.claimsPerDrive), restore: .unchanged,
        indexes: { IndexEntries(keys: $1.indexKeys(in: $0.0)) },
        lifespan: { $0.lifespan }, expire: ItemLocks.expire)
    static let fences = Table<Key2<InBucket, Trailing<UserName>>, Fences>(
        0x75, section: 41, paidBy: [.perUser(1 + CatalogLimits.teamsPerUser), .auxiliary, .audit],
        restore: .unchanged,
        lifespan: { Lifespan(until: $0.expires, for: Fences.lifetime) })
    // Only finished uploads expire here. The upload sweep aborts abandoned ones.
    static let fileUploads = Table<Key2<InBucket, UploadID>, FileUpload>(
        0x6b, section: 32, paidBy: [.auxiliary, .bytes, .changes], restore: .unchanged,
        indexes: { IndexEntries(keys: $1.indexKeys(in: $0.0)) },
        lifespan: {
            $0.finished.map { Lifespan(from: $0.time, for: CatalogLimits.completedUploadLifetime) }
        })
    /// The locks and unfinished file uploads of each user. See `DriveClaims`.
    static let claims = IndexTable<ClaimKey>(
        0x90, paidBy: [.each(locks, CatalogLimits.locksPerItem), .each(uploads)])
    /// Ends with a lock's token and item, or with an upload's fingerprint and ID.
    typealias ClaimKey = Key3<InBucket, Escaped<UserName>, Key3<ClaimKind, EscapedBytes, UInt128>>
    /// The unfinished file uploads by their `ClaimBasis`.
    static let uploadsByBasis = IndexTable<
        Key3<InBucket, Key2<Escaped<UserName>, ItemNumber>, UploadID>
    >(0x91, paidBy: .each(uploads))
    static let cancellations = Table<Key2<InBucket, ItemNumber>, Cancellations>(
        0x9e, section: 78, paidBy: [.each(items), .changes], restore: .unchanged,
        lifespan: { Lifespan(until: $0.expires, for: Cancellations.lifetime).stamped() })
    static let receipts = Table<ReceiptKey, UploadReceipt>(
        0x74, section: 39, paidBy: .changes, restore: .unchanged,
        lifespan: { Lifespan(until: $0.expires, for: UploadReceipt.lifetime).stamped() })
    /// A folder, an uploader, and the `ItemName.key` that they requested.
    typealias ReceiptKey = Key3<InBucket, ItemNumber, Key2<Escaped<UserName>, TrailingBytes>>

    // MARK: Sharing

    /// An item, and the user or team that it is shared with.
    typealias GrantKey = Key3<InBucket, ItemNumber, Trailing<UserName>>
    /// The roles that users and teams have on items in drives that they don't own.
    static let grants = Table<GrantKey, Grant>(
        0x59, section: 24, paidBy: .auxiliary, restore: .ifRecipientExists,
        lifespan: { $0.lifespan }, expire: Grant.expire)
    /// The notices that the recipient's group hasn't recorded yet.
    static let shareNotices = Table<GrantKey, ShareNotice>(
        0x5a, section: 25, paidBy: [.auxiliary, .audit], restore: .unlessSuperseded)
    /// The share links, by the hash of their secret.
    static let links = Table<Key2<Slot, HashBytes>, ShareLink>(
        0x5c, section: 27, paidBy: .auxiliary, restore: .unchanged,
        matches: { $0 == ($1.item.drive.slot, $1.token.sha256) },
        indexes: {
            IndexEntries(keys: [
                Self.linksByItem[$1.item.drive, $1.item.number, $0.1],
                Self.linksByCreator[$1.creator, $0.0, $0.1],
            ])
        },
        observer: .listed {
            [ShareLink.globalEntry(of: $0.token, in: $0.item.drive, by: $0.creator)]
        },
        lifespan: { link in link.expires.map { Lifespan(start: link.created, end: $0) } },
        expire: { (link, _, entry) throws(StoreError) in try ShareLink.delete([link], in: entry) })
    static let linksByItem: IndexTable<Key3<InBucket, ItemNumber, HashBytes>> = Table(
        0x67, paidBy: .each(links))
    static let linksByCreator: IndexTable<Key3<Escaped<UserName>, Slot, HashBytes>> = Table(
        0xd0, paidBy: .each(links))
    /// The copies that Photos has shared. The row of a purged copy stays until the next sweep.
    static let sharedCopies = Table<Key2<InBucket, ItemNumber>, SharedCopy>(
        0x8d, section: 79, paidBy: [.each(items), .changes], restore: .unchanged)
    static let sharedCopySweeps: Table<InBucket, SharedCopySweep> = Table(
        0x8e, section: 80, paidBy: .each(drives), restore: .unchanged,
        lifespan: { $0.lifespan }, expire: SharedCopySweep.expire)
}
