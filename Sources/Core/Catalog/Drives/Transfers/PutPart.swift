import OrderedStorage
import Primitives
import Wire

/// Stores a part of an upload, replacing any part with the same number.
@Wire public struct PutPart: Command {
    public static let rules = CommandRules(
        tag: 18, scope: .dataGroups, proposer: .edge, grows: true)

    public let upload: UploadName
    public let number: PartNumber
    public let size: UInt64
    public let etag: ObjectETag
    @Limit(32...32) public private(set) var sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject)
    public private(set) var checksums: [ObjectChecksum] = []
    public let source: PartSource
    /// See `ManifestPart.label`.
    public var label: UInt64?
    /// What the drive's uploads may hold together even if that exceeds its quota.
    public var creditBytes: UInt64 = 0
    /// If set, the data is the range at this offset of a `FileUpload`'s part, and doesn't complete
    /// it. It either extends the stored part, or begins at 0 and replaces a shorter one.
    public var offset: UInt64?

    @Wire public enum Outcome: CommandOutcome {
        @Tag(42) case partStored(revision: UInt64, at: Timestamp)
        @Tag(21) case noSuchBucket
        @Tag(238) case tooManyFiles
        @Tag(237) case quotaExceeded
        /// The upload or the nested upload isn't open, or the nested upload isn't implicit.
        @Tag(41) case noSuchUpload
        /// The bucket was deleted and recreated with a different key.
        @Tag(30) case bucketReplaced
        /// The nested upload received a part after `revision`. Read its parts again and retry.
        @Tag(43) case uploadChanged(revision: UInt64)
        /// See `PutObject.Outcome.chunkMarkedForDeletion`.
        @Tag(128) case chunkMarkedForDeletion(ChunkName)
        /// The upload is itself implicit, so it can't contain another, or plans another size.
        /// Or the part would replace the data of one with another label, or not extend it.
        @Tag(1) case malformed
    }

    public var slot: Slot? { self.upload.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let bucket = self.upload.bucket
        guard let open = try entry.anyBucket(bucket) else { return .noSuchBucket }
        guard var progress = try entry.view.progress(of: self.upload) else { return .noSuchUpload }
        let file = try entry.view.fileUpload(self.upload)
        let old = try entry.view.get(
            Tables.parts[bucket, self.upload.id.manifest, self.number.rawValue])
        guard self.fits(file, after: old) else { return .malformed }
        let held = progress.heldBytes
        let willHold = try self.heldBytes(after: held, of: file, replacing: old, entry.view)
        let growth = Int64(clamping: willHold) - Int64(clamping: held)
        let replaced = file?.isNewItem == false ? file?.item : nil
        if try !entry.quotas.hasQuota(for: growth, in: open, replacing: replaced),
            try !self.hasCredit(for: growth, entry)
        {
            return .quotaExceeded
        }
        let content: PartContent
        switch self.source {
        case .content(let new):
            guard new.sealedFor == open.version else { return .bucketReplaced }
            if let chunk = try entry.chunks.markedChunk(in: new, of: bucket.slot) {
                return .chunkMarkedForDeletion(chunk)
            }
            let kept = old.map { self.appends ? ManifestRow.part($0).chunks : [] } ?? []
            guard let chunks = new.manifest.chunks.map({ kept + $0 }),
                chunks.count <= CatalogLimits.chunksPerRow
            else { return .malformed }
            // Retain before releasing the replaced part, since a retry may reference the same
            // chunks.
            try entry.chunks.retain(new, in: bucket.slot)
            content = .chunks(chunks)
        case .upload(let id, let revision, let parts):
            let inner = UploadName(bucket: bucket, id: id)
            if let refusal = try self.refusal(of: inner, at: revision, entry.view) {
                return refusal
            }
            try entry.uploads.deleteRows(of: inner)
            entry.put(Tables.manifests[bucket, id.manifest], Manifest.parts(parts))
            content = .manifest(id.manifest)
        }
        try self.write(content, replacing: old, of: file, to: entry)

        try entry.quotas.addUsage(growth, to: bucket)
        progress.heldBytes = willHold
        progress.revision += 1
        entry.uploads.touch(self.upload, &progress)
        entry.put(Tables.uploadProgress[bucket, self.upload.id], progress)
        if open.isDrive, self.offset == nil {
            let growth = Int64(clamping: self.size) - Int64(clamping: old?.size ?? 0)
            try entry.uploads.received(self.number, of: self.upload, growthBytes: growth)
        }
        return .partStored(revision: progress.revision, at: entry.now)
    }

    private var appends: Bool { self.offset ?? 0 > 0 }
    /// The size of the part after the command.
    private var end: UInt64 { self.size.adding(Int64(clamping: self.offset ?? 0)) }

    private func fits(_ file: FileUpload?, after old: ManifestPart?) -> Bool {
        if let label, let old, old.size > 0, old.label != label { return false }
        guard let offset else {
            guard let file, file.plan.mode != .openEnded else { return true }
            // Otherwise 10,000 parts could each have the size that was reserved for all.
            let others = file.unevenBytes.adding(-Int64(clamping: old?.size ?? 0))
            return file.plan.sizes(of: self.number)?.contains(self.size) == true
                && others + self.size <= file.plan.sizeBytes
        }
        let planned = file?.plan.size(of: self.number)
        guard old?.size ?? 0 < self.end, self.end < planned ?? 0 else { return false }
        guard case .chunks = old?.content, case .content = self.source else { return offset == 0 }
        return offset == 0 || offset == old?.size
    }

    private func hasCredit(for growth: Int64, _ entry: OpenEntry) throws(StoreError) -> Bool {
        guard self.creditBytes > 0, let tree = try entry.tree(of: self.upload.bucket) else {
            return false
        }
        let buckets = try entry.view.bucketCharges(of: tree.name).totalBytes
        return tree.drive.reservedBytes.adding(-Int64(clamping: buckets)).adding(growth)
            <= self.creditBytes
    }

    /// Returns the bytes that the upload will count against the quota with this part.
    private func heldBytes(
        after held: UInt64, of file: FileUpload?, replacing replaced: ManifestPart?,
        _ view: CatalogView
    )
        throws(StoreError) -> UInt64
    {
        // An implicit upload is completed by its own request, and its quota is checked then.
        guard try view.upload(self.upload)?.isImplicit == false else { return held }
        let sum = held.adding(-Int64(clamping: replaced?.size ?? 0))
            .adding(Int64(clamping: self.end))
        guard let file, file.plan.mode != .openEnded else { return sum }
        return max(min(sum, file.plan.sizeBytes), held)
    }

    private func write(
        _ content: PartContent, replacing replaced: ManifestPart?, of file: FileUpload?,
        to entry: OpenEntry
    ) throws(StoreError) {
        let bucket = self.upload.bucket
        let key = Tables.parts[bucket, self.upload.id.manifest, self.number.rawValue]
        let payer = try entry.view.upload(self.upload)?.payer
        let part = ManifestPart(
            number: self.number, size: self.end, etag: self.etag,
            sha256: self.offset == nil ? self.sha256 : nil,
            checksums: self.checksums, modified: entry.now, content: content, label: self.label,
            payer: payer)
        // A file's short last part is never refused.
        var isTail = false
        if part.weight > 0, replaced == nil {
            let previous = Tables.parts[bucket, self.upload.id.manifest, self.number.rawValue - 1]
            isTail = try entry.view.get(previous)?.size ?? 0 >= ItemWeight.bytesPerItem
        }
        try entry.quotas.addUsage(
            0, items: part.weight - (replaced?.weight ?? 0), paidBy: payer, to: bucket,
            mayExceed: isTail)
        entry.put(key, part)
        if let file {
            let index = AnnouncedParts(entry: entry, drive: bucket)
            if let replaced { try index.remove(replaced, of: file.id.manifest) }
            try index.add(part, of: file)
        }
        if let replaced, !self.appends { try entry.manifests.release(replaced.content, in: bucket) }
    }

    /// Returns the reason why `inner` can't become a part of this upload, if any.
    private func refusal(
        of inner: UploadName, at revision: UInt64, _ view: CatalogView
    ) throws(StoreError) -> Outcome? {
        guard let progress = try view.progress(of: inner),
            try view.upload(inner)?.isImplicit == true
        else { return .noSuchUpload }
        // Parts nest only one level deep, which bounds the work of readers.
        guard try view.upload(self.upload)?.isImplicit == false else { return .malformed }
        return progress.revision == revision
            ? nil : .uploadChanged(revision: progress.revision)
    }

    private var isWellFormed: Bool {
        switch self.source {
        case .content(let content):
            content.manifest.chunks != nil && content.allows(size: self.size)
        case .upload(_, _, let parts): parts.sizeBytes == self.size
        }
    }
}

/// The source of a part's data.
@Wire public enum PartSource: WireMessage, Equatable {
    /// At most `CatalogLimits.chunksPerRow` chunks, encrypted with the bucket's key.
    @Tag(1) case content(ObjectContent)
    /// All parts of an implicit upload in the same bucket, which the command consumes. Edges use
    /// this for a part with too many chunks for one row.
    @Tag(2) case upload(UploadID, revision: UInt64, PartTable)
}
