import OrderedStorage
import Primitives

extension Tables {
    static let drives = Table<InBucket, Drive>(0x49, section: 17, paidBy: .each(buckets))

    // MARK: Items

    /// The files and folders of drives, keyed by parent and `ItemName.key`. A folder's children
    /// form one key range, and renaming a folder doesn't touch its descendants.
    static let items = Table<ItemKey, Item>(
        0x4a, section: 18, paidBy: [.items, .history], matches: { $0.1 == $1.location },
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
        0x4b, section: 19, paidBy: .each(items))
    /// See `ContentIndex`. Newest first, because old copies are more often inside deleted folders.
    static let filesByContent = IndexTable<
        Key3<InBucket, HashBytes, Key2<Descending<UInt64>, ItemNumber>>
    >(0x78, paidBy: .each(items, 2))
    /// The thumbnails of files. Versions and copies with the same content share them, and they are
    /// deleted with the content.
    static let thumbnails = Table<Key2<InBucket, ManifestID>, ThumbnailRow>(
        0x6f, section: 35, paidBy: .each(manifests))
    /// The converted PDFs and the texts of files, which are shared and deleted likewise.
    static let derived: Table<Key3<InBucket, ManifestID, DerivedKind>, DerivedRow> = Table(
        0xbe, section: 65, paidBy: .each(manifests, DerivedKind.allCases.count),
        indexes: {
            IndexEntries(keys: $0.2 == .text ? [Self.textsByAge[$0.0, $1.stored, $0.1]] : [])
        })
    /// The texts in the order in which they were stored, since that changes no item.
    static let textsByAge: IndexTable<Key3<InBucket, VersionID, ManifestID>> = Table(
        0xbf, paidBy: .each(derived))

    // MARK: Editing

    static let editing: Table<Key2<InBucket, ItemNumber>, EditingRow> = Table(
        0xe5, section: 74, paidBy: .each(items),
        lifespan: { $0.lifespan }, expire: EditingRow.expire)
    /// The replaced saves of each file by their content hash, with which sync clients ask for them.
    static let replacedSaves = Table<Key3<InBucket, ItemNumber, HashBytes>, ReplacedSave>(
        0xe6, section: 75, paidBy: .changes,
        lifespan: { Lifespan(from: $0.replaced, for: CatalogLimits.itemTombstoneLifetime) })

    // MARK: History

    /// A folder, a change number, and the child that changed.
    typealias ChangeKey = Key3<InBucket, ItemNumber, Key2<VersionID, ItemNumber>>
    static let itemChanges = IndexTable<ChangeKey>(0x64, paidBy: .each(items))
    static let tombstones = Table<ChangeKey, ItemTombstone>(
        0x4c, section: 20, paidBy: .changes,
        lifespan: { Lifespan(from: $0.time, for: CatalogLimits.itemTombstoneLifetime) },
        expire: ItemTombstone.expire)

    /// The old versions of files.
    static let fileVersions = Table<Key3<InBucket, ItemNumber, Descending<VersionID>>, FileVersion>(
        0x4d, section: 21, paidBy: .history, indexes: { IndexEntries(keys: [$1.indexKey(at: $0)]) },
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
    /// cursor lasts as long as the tombstones after it, however long its folder was quiet.
    static let historyIDs = Table<Key2<InBucket, VersionID>, Timestamp>(
        0x76, section: 47, paidBy: .changes,
        lifespan: { Lifespan(from: $0, for: CatalogLimits.itemTombstoneLifetime) })
    /// The `VersionID.entry` of each change to a drive. It turns a time into a change number.
    /// The value is the period in which the change can be undone.
    static let changeTimes: Table<Key3<InBucket, Timestamp, UInt64>, Range<Timestamp>> = Table(
        0x9a, section: 48, paidBy: .changes,
        lifespan: { Lifespan(start: $0.lowerBound, end: $0.upperBound) },
        expire: DriveTree.expireChange)

    static let audit = Table<AuditKey, AuditEntry>(
        0x6a, section: 29, paidBy: [.audit, .changes, .perUser(AuditEntry.maxSummariesPerUser)],
        lifespan: { Lifespan(from: $0.time, for: CatalogLimits.auditLifetime) })
    /// A time, the `VersionID.position` of a command, and an ordinal among that command's entries.
    typealias AuditKey = Key3<InBucket, Descending<Timestamp>, Key2<Descending<UInt64>, UInt16>>
    /// The entries that drives' audit logs may not have yet. See `AuditQueue`.
    static let queuedAudit = Table<
        Key3<Slot, Escaped<BucketName>, Key2<UInt64, UInt8>>, QueuedAudit
    >(0xb7, section: 63, paidBy: .each(drives, AuditQueue.maxEntries))
    static let auditBacklogs = Table<Key2<Slot, Escaped<BucketName>>, AuditQueue.Backlog>(
        0xba, section: 64, paidBy: .each(queuedAudit),
        indexes: { IndexEntries(keys: [Self.auditBacklogsByDrive[$0.1, $0.0, $1.sizeBytes]]) })
    static let auditBacklogsByDrive: IndexTable<Key3<Escaped<BucketName>, Slot, UInt64>> = Table(
        0xbb, paidBy: .each(auditBacklogs))

    // MARK: Background work

    static let workCursors = Table<Key2<InBucket, WorkKind>, WorkCursor>(
        0xb0, section: 49, paidBy: .each(drives, WorkKind.allCases.count),
        indexes: { IndexEntries(keys: $1.isActive ? [Self.activeWork[$0]] : []) })
    static let activeWork: IndexTable<Key2<InBucket, WorkKind>> = Table(
        0xb1, paidBy: .each(workCursors))
    static let workTasks: Table<Key3<InBucket, WorkKind, ItemNumber>, WorkTask> = Table(
        0xb2, section: 50, paidBy: [.each(items, WorkKind.allCases.count), .changes],
        matches: { $0.2 == $1.item },
        indexes: { IndexEntries(keys: $1.indexKeys(in: $0.0, $0.1)) },
        lifespan: { $0.pause }, expire: WorkTask.resume)
    /// The tasks that aren't postponed, by their retries, and their last turn or revision.
    static let readyTasks = IndexTable<
        Key3<InBucket, WorkKind, Key3<UInt8, VersionID, ItemNumber>>
    >(0xb3, paidBy: .each(workTasks))

    // MARK: Virus scanning

    static let scans: Table<Key2<InBucket, ManifestID>, ScanRow> = Table(
        0xa6, section: 76, paidBy: .each(manifests),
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
    static let chunkIDs = Table<Key3<InBucket, UploadID, UInt8>, ChunkIDs>(
        0xb6, section: 62, paidBy: [.auxiliary, .bytes])
    /// See `AnnouncedChunks`. The newest upload comes first.
    static let announcedChunks = Table<
        Key3<InBucket, HashBytes, Descending<UploadID>>, AnnouncedChunks.Entry
    >(0xbc, section: 66, paidBy: .each(parts))

    // MARK: Webhooks

    static let webhooks: Table<Key2<InBucket, UInt64>, Webhook> = Table(
        0xd8, section: 53, paidBy: .each(drives, Webhook.maxPerDrive),
        matches: { $0 == ($1.id.drive, $1.id.number) },
        indexes: { IndexEntries(keys: $1.indexKeys()) },
        listed: { [$0.id.globalEntry(of: $0.creator)] },
        secret: { StoredSecret(place: .webhook($1.id), envelope: $1.wrappedSecret) },
        lifespan: { $0.rest }, expire: Webhook.resume)
    /// The message that each webhook has yet to deliver.
    static let webhookMessages = Table<Key2<InBucket, UInt64>, WebhookMessage>(
        0xd9, section: 54, paidBy: .each(webhooks), isRestored: false)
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
        0x70, section: 40, paidBy: .each(drives, CatalogLimits.claimsPerDrive),
        indexes: { IndexEntries(keys: $1.indexKeys(in: $0.0)) },
        lifespan: { $0.lifespan }, expire: ItemLocks.expire)
    static let fences = Table<Key2<InBucket, Trailing<UserName>>, Fences>(
        0x75, section: 41, paidBy: [.perUser(1 + CatalogLimits.teamsPerUser), .auxiliary, .audit],
        lifespan: { Lifespan(until: $0.expires, for: Fences.lifetime) })
    // Only finished uploads expire here. The upload sweep aborts abandoned ones.
    static let fileUploads = Table<Key2<InBucket, UploadID>, FileUpload>(
        0x6b, section: 32, paidBy: [.auxiliary, .bytes, .changes],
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
    static let receipts = Table<ReceiptKey, UploadReceipt>(
        0x74, section: 39, paidBy: .changes,
        lifespan: { Lifespan(until: $0.expires, for: UploadReceipt.lifetime).stamped() })
    /// A folder, an uploader, and the `ItemName.key` that they requested.
    typealias ReceiptKey = Key3<InBucket, ItemNumber, Key2<Escaped<UserName>, TrailingBytes>>

    // MARK: Sharing

    /// An item, and the user or team that it is shared with.
    typealias GrantKey = Key3<InBucket, ItemNumber, Trailing<UserName>>
    /// The roles that users and teams have on items in drives that they don't own.
    static let grants = Table<GrantKey, Grant>(
        0x59, section: 24, paidBy: .auxiliary, lifespan: { $0.lifespan }, expire: Grant.expire)
    /// The notices that the recipient's group hasn't recorded yet.
    static let shareNotices = Table<GrantKey, ShareNotice>(
        0x5a, section: 25, paidBy: [.auxiliary, .audit])
    /// The share links, by the hash of their secret.
    static let links = Table<Key2<Slot, HashBytes>, ShareLink>(
        0x5c, section: 27, paidBy: .auxiliary,
        matches: { $0 == ($1.item.drive.slot, $1.token.sha256) },
        indexes: {
            IndexEntries(keys: [
                Self.linksByItem[$1.item.drive, $1.item.number, $0.1],
                Self.linksByCreator[$1.creator, $0.0, $0.1],
            ])
        },
        listed: { [ShareLink.globalEntry(of: $0.token, in: $0.item.drive, by: $0.creator)] },
        lifespan: { link in link.expires.map { Lifespan(start: link.created, end: $0) } },
        expire: { (link, _, entry) throws(StoreError) in try ShareLink.delete([link], in: entry) })
    static let linksByItem: IndexTable<Key3<InBucket, ItemNumber, HashBytes>> = Table(
        0x67, paidBy: .each(links))
    static let linksByCreator: IndexTable<Key3<Escaped<UserName>, Slot, HashBytes>> = Table(
        0xd0, paidBy: .each(links))
}
