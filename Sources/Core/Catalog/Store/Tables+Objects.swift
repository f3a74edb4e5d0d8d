import OrderedStorage
import Primitives

/// The tables of buckets, objects, manifests, uploads and chunks.
///
/// A declaration reads `Table<Key, Value>(byte, section:, paidBy:, restore:)`. The byte begins each
/// key in the shared `rows` family, and the section identifies the table in slot moves. Both are
/// stored formats, like the key's fields, and never change. `paidBy` names what keeps a user from
/// piling up rows. `Table.init` describes all arguments.
///
/// Rows refer to each other in this order: a head or version names a manifest, which lists chunks
/// or parts, and a part lists chunks or names another manifest. Manifests and chunks count their
/// references. The index tables without a section are derived from other rows, and are rebuilt when
/// a slot moves.
extension Tables {
    // MARK: Buckets

    static let buckets = Table<ByName<BucketName>, Bucket>(
        0x40, section: 1, paidBy: [.perUser(1), .items], restore: .withNewGeneration,
        matches: { $0 == $1.name },
        indexes: { IndexEntries(keys: [Self.bucketsByOwner[$1.owner, $0]]) },
        observer: .listed { $0.globalEntries },
        secret: { StoredSecret(place: .bucket($0), envelope: $1.wrappedKey) })
    static let bucketsByOwner: IndexTable<Key2<Escaped<OwnerID>, Trailing<BucketName>>> = Table(
        0x41, paidBy: .each(buckets))
    static let bucketTags = Table<InBucket, BucketTags>(
        0x48, section: 16, paidBy: .each(buckets), restore: .unchanged)
    /// The quota accounting of a bucket. A row outlives its bucket until its charge is removed.
    static let usages = Table<Key2<InBucket, Trailing<OwnerID>>, BucketUsage>(
        0x7b, section: 36, paidBy: .each(buckets, 2), restore: .unchanged)
    // A charge may be for a bucket that a backup lacks. The leaders charge the others again.
    static let charges = Table<InBucket, BucketCharges>(
        0x7c, section: 37, paidBy: .each(drives), restore: .omitted)
    /// The expiry and number of each `RevokedURL`, so that expired ones come first.
    static let revokedURLs = IndexTable<Key3<InBucket, Int64, UInt64>>(
        0x45, section: 13, paidBy: .each(buckets, CatalogLimits.revokedURLsPerBucket),
        restore: .unchanged)
    static let lifecycleScans: Table<InBucket, LifecycleScan> = Table(
        0x5d, section: 28, paidBy: .each(buckets), restore: .unchanged,
        lifespan: { Lifespan(from: $0.queued, for: .zero).stamped() },
        expire: LifecycleScan.advance, expiryWeight: CatalogLimits.expiredRowsPerCommand)
    static let objectExpiries: Table<Key2<InBucket, TrailingBytes>, ObjectExpiry> = Table(
        0x5e, section: 59, paidBy: .items, restore: .unchanged, lifespan: { $0.lifespan },
        expire: ObjectExpiry.expire)
    static let eventQueues: Table<Key3<InBucket, VersionID, Trailing<EventTarget>>, EventQueue> =
        Table(
            0xe0, section: 60, paidBy: .each(buckets, EventRule.maxPerBucket), restore: .omitted,
            matches: { $0 == $1.id.fields },
            lifespan: { $0.lifespan }, expire: EventQueue.trim)
    /// The events of each `EventQueue`, oldest first.
    static let events = Table<EventKey, BucketEvent>(
        0xe1, section: 61, paidBy: .each(eventQueues, Int(EventQueue.maxCount)), restore: .omitted)
    typealias EventKey = Key3<InBucket, Key2<VersionID, Escaped<EventTarget>>, VersionID>

    // MARK: Objects

    /// The current versions of objects.
    static let heads = Table<Key2<InBucket, TrailingBytes>, ObjectHead>(
        in: CatalogFamilies.heads, section: 11, paidBy: .items, restore: .unchanged)
    /// Noncurrent versions and delete markers, by object key and `VersionID.place`.
    static let versions = Table<VersionKey, ObjectVersion>(
        0x46, section: 14, paidBy: .items, restore: .unchanged)
    typealias VersionKey = Key3<InBucket, EscapedBytes, Descending<UInt64>>
    /// The position of each object's noncurrent `null` version.
    static let nullVersions = Table<Key2<InBucket, TrailingBytes>, StoredCount>(
        0x47, section: 15, paidBy: .each(versions), restore: .unchanged)

    // MARK: Manifests

    static let manifests = Table<Key2<InBucket, ManifestID>, Manifest>(
        in: CatalogFamilies.manifests, section: 12,
        paidBy: [.bytes, .items, .history, .auxiliary, .derived, .each(retainedSaves)],
        restore: .withoutHolders)
    /// The parts of manifests, by number. They follow their root, and move in its section.
    static let parts = Table<Key3<InBucket, ManifestID, UInt16>, ManifestPart>(
        in: CatalogFamilies.manifests,
        paidBy: [.bytes, .items, .history, .auxiliary, .uploadVolume])
    /// See `AnnouncedParts`. The newest upload comes first.
    static let announcedParts = Table<
        Key3<InBucket, HashBytes, Descending<UploadID>>, AnnouncedParts.Entry
    >(0xbc, section: 66, paidBy: .each(parts), restore: .unchanged)
    /// The reference counts of manifests that have more than one reference.
    static let manifestReferences = Table<Key2<InBucket, ManifestID>, StoredCount>(
        0x44, section: 4, paidBy: .each(manifests), restore: .unchanged)
    /// The parts that wait for `SweepManifest`, by the time at which they were queued.
    static let unreferenced = Table<Key3<InBucket, ManifestID, Timestamp>, UnreferencedParts>(
        0x56, section: 9, paidBy: .each(parts, 2), restore: .unchanged,
        indexes: { key, _ in IndexEntries(keys: [Self.unreferencedByAge[key.2, key.0, key.1]]) })
    static let unreferencedByAge: IndexTable<Key3<Timestamp, InBucket, ManifestID>> = Table(
        0x58, paidBy: .each(unreferenced))

    // MARK: Uploads

    /// The open uploads, in the order in which they were opened.
    static let uploads = Table<Key2<InBucket, UploadID>, Upload>(
        0x50, section: 5, paidBy: [.auxiliary, .uploadVolume], restore: .unchanged)
    /// The mutable state of each upload.
    static let uploadProgress = Table<Key2<InBucket, UploadID>, UploadProgress>(
        0x51, section: 6, paidBy: .each(uploads), restore: .unchanged,
        indexes: { IndexEntries(keys: [Self.uploadsByAge[$1.touched, $0.0, $0.1]]) })
    /// The uploads by their last activity, so that abandoned ones come first.
    static let uploadsByAge: IndexTable<Key3<Timestamp, InBucket, UploadID>> = Table(
        0x53, paidBy: .each(uploads))
    /// The uploads that aren't implicit, by object key.
    static let listedUploads = Table<Key3<InBucket, EscapedBytes, UploadID>, ListedUpload>(
        0x52, section: 7, paidBy: .each(uploads), restore: .unchanged)
    /// The results of recent uploads, for clients that missed the response and retry.
    static let completedUploads = Table<Key2<InBucket, UploadID>, CompletedUpload>(
        0x54, section: 8, paidBy: [.items, .changes], restore: .unchanged,
        lifespan: { Lifespan(from: $0.completed, for: CatalogLimits.completedUploadLifetime) })

    // MARK: The system group's keys

    static let cluster = Table<NoKey, Cluster>(
        0x04, paidBy: .cluster,
        secret: { _, cluster in
            cluster.firstAccessKey.map {
                StoredSecret(place: .firstAccessKey($0.id), envelope: $0.wrappedSecret)
            }
        })
    static let urlKeys = Table<TrailingBytes, URLKey>(
        0x11, paidBy: .cluster,
        secret: { StoredSecret(place: .urlKey($1.id), envelope: $1.wrappedPrivateKey) })

    // MARK: Chunks

    static let repairLedger = Table<NoKey, RepairLedger>(0x0b, paidBy: .cluster)
    static let chunks = Table<ChunkByHash, ChunkRow>(
        0x43, section: 3, paidBy: [.bytes, .items, .history, .derived, .uploadVolume],
        restore: .withoutHolders,
        indexes: { IndexEntries(keys: $1.indexKeys(of: $0), tally: RepairCount($1).tally) })
    static let chunkQueues = IndexTable<Key3<ChunkQueue, Timestamp, ChunkKey>>(
        0x60, paidBy: .each(chunks, ChunkQueue.allCases.count))
    /// The chunks that each node must delete.
    static let deletions = IndexTable<Key2<NodeID, ChunkKey>>(
        0x61,
        paidBy: .each(chunks, CatalogLimits.holdersPerChunk + CatalogLimits.fragmentNodesPerChunk))
    /// The copies that each node must create, by `CopyPriority`.
    static let pendingCopies = IndexTable<Key3<NodeID, UInt8, ChunkKey>>(
        0x62,
        paidBy: .each(chunks, CatalogLimits.holdersPerChunk + CatalogLimits.fragmentNodesPerChunk))
    /// The chunk of each `ChunkFingerprint`. Buckets never share one, so the key has no bucket.
    static let chunksByMAC = Table<Key2<Slot, HashBytes>, ChunkReference>(
        0x57, section: 10, paidBy: .each(chunks), restore: .withoutHolders)
}

extension ChunkKey: KeyFormat {
    static func write(_ chunk: Self, to key: inout KeyWriter) {
        Key3<Slot, UInt64, UInt64>.write((chunk.slot, chunk.name.high, chunk.name.low), to: &key)
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> Self {
        let (slot, high, low) = try Key3<Slot, UInt64, UInt64>.read(from: &key)
        return Self(slot: slot, name: ChunkName(high: high, low: low))
    }
}

/// Slot ‖ first 20 bits of the name's hash ‖ name. No layout uses more partition bits, so within a
/// slot each partition's chunks form one key range under every layout.
enum ChunkByHash: KeyFormat {
    static func write(_ chunk: ChunkKey, to key: inout KeyWriter) {
        key.write(chunk.slot.rawValue)
        key.write(chunk.name.partition(partitionBits: 20).rawValue)
        Key2<UInt64, UInt64>.write((chunk.name.high, chunk.name.low), to: &key)
    }

    static func read(from key: inout KeyReader) throws(FormatError) -> ChunkKey {
        let (slot, _) = (try Slot.read(from: &key), try key.read(UInt32.self))
        return ChunkKey(slot: slot, name: ChunkName(high: try key.read(), low: try key.read()))
    }
}
