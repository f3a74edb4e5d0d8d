import OrderedStorage
import Primitives
import Wire

/// Stores a new current version of an object. A plain PUT consists of this one command.
@Wire public struct PutObject: Command {
    public static let rules = CommandRules(tag: 6, scope: .dataGroups, proposer: .edge, grows: true)

    public let bucket: BucketName
    public let key: ObjectKey
    public let size: UInt64
    public let etag: ObjectETag
    /// The 32-byte digest of the whole object, or `nil` if it is unknown.
    @Limit(32...32) public private(set) var sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject)
    public private(set) var checksums: [ObjectChecksum] = []
    public private(set) var attributes = ObjectAttributes()
    public let content: ObjectContent
    public private(set) var precondition: ObjectPrecondition = .none
    /// Forms and copies between buckets are stored by this command too.
    public private(set) var event: BucketEvent.Kind = .put

    @Wire public enum Outcome: CommandOutcome, ConditionalOutcome {
        @Tag(22) case stored(VersionID, at: Timestamp)
        @Tag(21) case noSuchBucket
        @Tag(112) case bucketRefused(BucketRefusal)
        @Tag(238) case tooManyFiles
        @Tag(237) case quotaExceeded
        /// The bucket was deleted and recreated with a different key after the data was encrypted.
        @Tag(30) case bucketReplaced
        @Tag(23) case preconditionFailed
        @Tag(24) case noSuchKey
        /// This chunk is being deleted, or already was. The edge must store its data again under a
        /// new name.
        @Tag(128) case chunkMarkedForDeletion(ChunkName)
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        // Check this before the precondition, which refers to the bucket that the client meant.
        // The content is encrypted with the key of that bucket, so a successor couldn't read it.
        guard self.content.sealedFor == bucket.version else { return .bucketReplaced }
        let current = try entry.view.head(self.key, in: self.bucket)
        if let refusal: Outcome = self.precondition.refusal(for: current) { return refusal }
        guard try entry.objects.hasQuota(for: self.size, replacing: current, in: bucket) else {
            return .quotaExceeded
        }
        if let chunk = try entry.chunks.markedChunk(in: self.content, of: self.bucket.slot) {
            return .chunkMarkedForDeletion(chunk)
        }

        let version = entry.version(in: bucket)
        let manifest = ManifestID(version)
        try entry.manifests.add(self.content, as: manifest, in: self.bucket)
        try entry.objects.supersede(current, of: self.key, in: bucket)

        let head = ObjectHead(
            version: version, manifest: manifest, isInline: self.content.manifest.isInline,
            sealedFor: bucket.version, size: self.size, modified: entry.now,
            etag: self.etag, sha256: self.sha256, checksums: self.checksums,
            attributes: self.attributes)
        try entry.objects.makeCurrent(head, of: self.key, in: bucket)
        try entry.objects.queueEvent(self.event, head, of: self.key, in: bucket)
        return .stored(head.version, at: head.modified)
    }

    private var isWellFormed: Bool { self.content.allows(size: self.size) }
}
