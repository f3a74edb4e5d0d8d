import OrderedStorage
import Primitives
import Wire

/// Assembles an upload's parts into the object's current version. The number of rows written is
/// independent of the number of parts.
///
/// The edge first reads all parts at one revision and validates the client's list against them. If
/// another part has arrived since, the command is refused with `.uploadChanged`, and the edge
/// starts over.
@Wire public struct CompleteUpload: Command {
    public static let rules = CommandRules(
        tag: 19, scope: .dataGroups, proposer: .edge, grows: true)

    public let upload: UploadName
    public let key: ObjectKey
    public let revision: UInt64
    /// The parts that make up the object.
    public let parts: PartTable
    /// The upload's remaining parts, which the sweep releases. Decoding fails if they overlap with
    /// `parts`.
    public private(set) var leftOut = PartSet()
    public let etag: ObjectETag
    @Limit(32...32) public private(set) var sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject)
    public private(set) var checksums: [ObjectChecksum] = []
    public private(set) var precondition: ObjectPrecondition = .none
    /// The event if the upload is implicit.
    public private(set) var event: BucketEvent.Kind = .put

    @Wire public enum Outcome: CommandOutcome, ConditionalOutcome {
        @Tag(22) case stored(VersionID, at: Timestamp)
        @Tag(21) case noSuchBucket
        @Tag(112) case bucketRefused(BucketRefusal)
        @Tag(238) case tooManyFiles
        @Tag(237) case quotaExceeded
        /// The upload doesn't exist, was aborted, was completed more than
        /// `CatalogLimits.completedUploadLifetime` ago, or belongs to another key.
        @Tag(41) case noSuchUpload
        /// A part arrived after `revision`. Read the parts again and retry.
        @Tag(43) case uploadChanged(revision: UInt64)
        /// The upload was already completed, as this version.
        @Tag(44) case uploadAlreadyCompleted(VersionID, at: Timestamp)
        @Tag(23) case preconditionFailed
        @Tag(24) case noSuchKey
    }

    public var slot: Slot? { self.upload.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let name = self.upload
        guard let bucket = try entry.bucket(name.bucket) else { return .noSuchBucket }
        guard let upload = try entry.view.upload(name),
            let progress = try entry.view.progress(of: name)
        else {
            guard let done = try entry.view.completedUpload(name), done.key == self.key else {
                return .noSuchUpload
            }
            return .uploadAlreadyCompleted(done.version, at: done.completed)
        }
        guard upload.key == self.key else { return .noSuchUpload }
        guard progress.revision == self.revision else {
            return .uploadChanged(revision: progress.revision)
        }
        let current = try entry.view.head(self.key, in: name.bucket)
        if let refusal: Outcome = self.precondition.refusal(for: current) { return refusal }
        guard
            try entry.objects.hasQuota(
                for: self.parts.sizeBytes, replacing: current, in: bucket,
                heldBytes: progress.heldBytes)
        else { return .quotaExceeded }

        try entry.uploads.deleteRows(of: name)
        let manifest = name.id.manifest
        entry.put(Tables.manifests[name.bucket, manifest], Manifest.parts(self.parts))
        entry.manifests.queueForSweep(self.leftOut, of: manifest, in: name.bucket)
        try entry.objects.supersede(current, of: self.key, in: bucket)

        let head = ObjectHead(
            version: entry.version(in: bucket), manifest: manifest, isInline: false,
            sealedFor: bucket.version, size: self.parts.sizeBytes, modified: entry.now,
            etag: self.etag, sha256: self.sha256, checksums: self.checksums,
            attributes: upload.attributes)
        if !upload.isImplicit { try entry.uploads.recordCompletion(head, of: upload, in: name) }
        try entry.objects.makeCurrent(head, of: self.key, in: bucket)
        try entry.objects.queueEvent(
            upload.isImplicit ? self.event : .multipartUpload, head, of: self.key, in: bucket)
        return .stored(head.version, at: head.modified)
    }

    private var isWellFormed: Bool { self.leftOut.isDisjoint(with: self.parts) }
}
