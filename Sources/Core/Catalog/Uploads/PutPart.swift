import OrderedStorage
import Primitives
import Wire

/// Stores a part of an upload, replacing any part with the same number.
package struct PutPart: Command {
    package static let rules = CommandRules(
        tag: 18, scope: .dataGroups, proposer: .edge, grows: true)

    package let upload: UploadName
    package let number: PartNumber
    package let size: UInt64
    package let etag: ObjectETag
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let source: PartSource

    package init(
        upload: UploadName, number: PartNumber, size: UInt64, etag: ObjectETag,
        sha256: [UInt8]? = nil, checksums: [ObjectChecksum] = [], source: PartSource
    ) {
        self.upload = upload
        self.number = number
        self.size = size
        self.etag = etag
        self.sha256 = sha256
        self.checksums = checksums
        self.source = source
    }

    package enum Outcome: CommandOutcome {
        case partStored(revision: UInt64, at: Timestamp)
        case noSuchBucket
        case quotaExceeded
        /// The upload or the nested upload isn't open, or the nested upload isn't implicit.
        case noSuchUpload
        /// The bucket was deleted and recreated with a different key.
        case bucketReplaced
        /// The nested upload received a part after `revision`. Read its parts again and retry.
        case uploadChanged(revision: UInt64)
        /// See `PutObject.Outcome.chunkMarkedForDeletion`.
        case chunkMarkedForDeletion(ChunkName)
        /// The upload is itself implicit, so it can't contain another.
        case malformed
    }

    package var slot: Slot? { self.upload.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let bucket = self.upload.bucket
        guard let open = try entry.anyBucket(bucket) else { return .noSuchBucket }
        guard var progress = try entry.view.progress(of: self.upload) else { return .noSuchUpload }
        let held = try entry.view.heldBytes(of: self.upload)
        let willHold = try self.heldBytes(after: held, entry.view)
        let growth = Int64(clamping: willHold) - Int64(clamping: held)
        guard try entry.quotas.hasQuota(for: growth, in: open) else { return .quotaExceeded }
        let content: PartContent
        switch self.source {
        case .content(let new):
            guard new.sealedFor == open.version else { return .bucketReplaced }
            if let chunk = try entry.chunks.markedChunk(in: new, of: bucket.slot) {
                return .chunkMarkedForDeletion(chunk)
            }
            guard let chunks = new.manifest.chunks else { return .malformed }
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
            entry.put(
                CatalogFamilies.manifests, CatalogKeys.manifest(id.manifest, in: bucket),
                Manifest.parts(parts).row)
            content = .manifest(id.manifest)
        }
        try self.write(content, to: entry)

        try entry.quotas.addUsage(growth, to: bucket)
        progress.heldBytes = willHold
        progress.revision += 1
        entry.uploads.touch(self.upload, &progress)
        entry.uploads.setProgress(of: self.upload, progress)
        if open.isDrive { try entry.uploads.received(self.number, of: self.upload) }
        return .partStored(revision: progress.revision, at: entry.now)
    }

    /// Returns the bytes that the upload will count against the quota with this part.
    private func heldBytes(after held: UInt64, _ view: CatalogView) throws(StoreError) -> UInt64 {
        // An implicit upload is completed by its own request, and its quota is checked then.
        guard try view.upload(self.upload)?.isImplicit == false else { return held }
        let key = CatalogKeys.part(self.number, of: self.upload.id.manifest, in: self.upload.bucket)
        let replaced = try view.row(CatalogFamilies.manifests, key, as: ManifestPart.self)
        let sum = held.adding(-Int64(clamping: replaced?.size ?? 0))
            .adding(Int64(clamping: self.size))
        guard let file = try view.fileUpload(self.upload) else { return sum }
        return min(max(sum, held), file.plan.sizeBytes)
    }

    private func write(_ content: PartContent, to entry: OpenEntry) throws(StoreError) {
        let bucket = self.upload.bucket
        let key = CatalogKeys.part(self.number, of: self.upload.id.manifest, in: bucket)
        let replaced = try entry.view.row(CatalogFamilies.manifests, key, as: ManifestPart.self)
        let part = ManifestPart(
            number: self.number, size: self.size, etag: self.etag, sha256: self.sha256,
            checksums: self.checksums, modified: entry.now, content: content)
        entry.put(CatalogFamilies.manifests, key, part.row)
        if let replaced { try entry.manifests.release(replaced.content, in: bucket) }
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
}

/// The source of a part's data.
package enum PartSource: Equatable, Sendable {
    /// At most `CatalogLimits.chunksPerRow` chunks, encrypted with the bucket's key.
    case content(ObjectContent)
    /// All parts of an implicit upload in the same bucket, which the command consumes. Edges use
    /// this for a part with too many chunks for one row.
    case upload(UploadID, revision: UInt64, PartTable)
}

extension PutPart: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.upload)
        writer.write(self.number)
        writer.write(self.size)
        writer.write(self.etag)
        writer.writeOptional(self.sha256) { $0.writeBytes($1) }
        writer.writeMessages(self.checksums)
        writer.write(self.source)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let upload = try UploadName(from: &reader)
        let number = try PartNumber(from: &reader)
        let sizeOffset = reader.offset
        let size = try reader.read(UInt64.self)
        let etag = try ObjectETag(from: &reader)
        let sha256 = try reader.readSHA256()
        let checksums = try reader.readMessages(
            ObjectChecksum.self, field: "checksums", limit: CatalogLimits.checksumsPerObject)
        let source = try PartSource(from: &reader)
        guard source.allows(size: size) else { throw .invalid(field: "size", offset: sizeOffset) }
        self.init(
            upload: upload, number: number, size: size, etag: etag, sha256: sha256,
            checksums: checksums, source: source)
    }
}

extension PartSource: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .content(let content): writer.write(tag: 1) { $0.write(content) }
        case .upload(let id, let revision, let parts):
            writer.write(tag: 2) {
                $0.write(id.rawValue)
                $0.write(revision)
                $0.write(parts)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            let content = try ObjectContent(from: &reader)
            guard content.manifest.chunks != nil else {
                throw .invalid(field: "part content", offset: at)
            }
            self = .content(content)
        case 2:
            self = .upload(
                UploadID(rawValue: try reader.read()), revision: try reader.read(),
                try PartTable(from: &reader))
        default: throw .invalid(field: "part source", offset: at)
        }
    }

    /// Returns whether the source is consistent with a part of `size` bytes.
    fileprivate func allows(size: UInt64) -> Bool {
        switch self {
        case .content(let content): content.allows(size: size)
        case .upload(_, _, let parts): parts.sizeBytes == size
        }
    }
}

extension PutPart.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .partStored(let revision, let time):
            writer.write(tag: 42) {
                $0.write(revision)
                $0.write(time)
            }
        case .noSuchBucket: writer.write(UInt8(21))
        case .quotaExceeded: writer.write(UInt8(237))
        case .noSuchUpload: writer.write(UInt8(41))
        case .bucketReplaced: writer.write(UInt8(30))
        case .uploadChanged(let revision): writer.write(tag: 43) { $0.write(revision) }
        case .chunkMarkedForDeletion(let name): writer.write(tag: 128) { $0.write(name) }
        case .malformed: writer.write(UInt8(1))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 42: self = .partStored(revision: try reader.read(), at: try reader.readTimestamp())
        case 21: self = .noSuchBucket
        case 237: self = .quotaExceeded
        case 41: self = .noSuchUpload
        case 30: self = .bucketReplaced
        case 43: self = .uploadChanged(revision: try reader.read())
        case 128: self = .chunkMarkedForDeletion(try ChunkName(from: &reader))
        case 1: self = .malformed
        default: throw reader.unknownOutcome
        }
    }
}
