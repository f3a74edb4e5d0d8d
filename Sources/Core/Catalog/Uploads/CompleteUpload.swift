import OrderedStorage
import Primitives
import Wire

/// Assembles an upload's parts into the object's current version. The number of rows written is
/// independent of the number of parts.
///
/// The edge first reads all parts at one revision and validates the client's list against them. If
/// another part has arrived since, the command is refused with `.uploadChanged`, and the edge
/// starts over.
package struct CompleteUpload: Command {
    package static let rules = CommandRules(
        tag: 19, scope: .dataGroups, proposer: .edge, grows: true)

    package let upload: UploadName
    package let key: ObjectKey
    package let revision: UInt64
    /// The parts that make up the object.
    package let parts: PartTable
    /// The upload's remaining parts, which the sweep releases. Decoding fails if they overlap with
    /// `parts`.
    package let leftOut: PartSet
    package let etag: ObjectETag
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let precondition: ObjectPrecondition

    package init(
        upload: UploadName, key: ObjectKey, revision: UInt64, parts: PartTable,
        leftOut: PartSet = PartSet(), etag: ObjectETag, sha256: [UInt8]? = nil,
        checksums: [ObjectChecksum] = [], precondition: ObjectPrecondition = .none
    ) {
        self.upload = upload
        self.key = key
        self.revision = revision
        self.parts = parts
        self.leftOut = leftOut
        self.etag = etag
        self.sha256 = sha256
        self.checksums = checksums
        self.precondition = precondition
    }

    package enum Outcome: CommandOutcome, ConditionalOutcome {
        case stored(VersionID, at: Timestamp)
        case noSuchBucket
        case quotaExceeded
        /// The upload doesn't exist, was aborted, was completed more than
        /// `CatalogLimits.completedUploadLifetime` ago, or belongs to another key.
        case noSuchUpload
        /// A part arrived after `revision`. Read the parts again and retry.
        case uploadChanged(revision: UInt64)
        /// The upload was already completed, as this version.
        case uploadAlreadyCompleted(VersionID, at: Timestamp)
        case preconditionFailed
        case noSuchKey
    }

    package var slot: Slot? { self.upload.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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
                heldBytes: progress.heldBytes ?? 0)
        else { return .quotaExceeded }

        try entry.uploads.deleteRows(of: name)
        let manifest = name.id.manifest
        entry.put(
            CatalogFamilies.manifests, CatalogKeys.manifest(manifest, in: name.bucket),
            Manifest.parts(self.parts).row)
        entry.manifests.queueForSweep(self.leftOut, of: manifest, in: name.bucket)
        try entry.objects.supersede(current, of: self.key, in: bucket)

        let head = ObjectHead(
            version: entry.version(in: bucket), manifest: manifest, isInline: false,
            sealedFor: bucket.version, size: self.parts.sizeBytes, modified: entry.now,
            etag: self.etag, sha256: self.sha256, checksums: self.checksums,
            attributes: upload.attributes)
        if !upload.isImplicit { try entry.uploads.recordCompletion(head, of: upload, in: name) }
        try entry.objects.makeCurrent(head, of: self.key, in: name.bucket)
        return .stored(head.version, at: head.modified)
    }
}

extension CompleteUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.upload)
        writer.write(self.key)
        writer.write(self.revision)
        writer.write(self.parts)
        writer.write(self.leftOut)
        writer.write(self.etag)
        writer.writeOptional(self.sha256) { $0.writeBytes($1) }
        writer.writeMessages(self.checksums)
        writer.write(self.precondition)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let upload = try UploadName(from: &reader)
        let key = try ObjectKey(from: &reader)
        let revision = try reader.read(UInt64.self)
        let parts = try PartTable(from: &reader)
        let at = reader.offset
        let leftOut = try PartSet(from: &reader)
        guard leftOut.isDisjoint(with: parts) else {
            throw .invalid(field: "parts left out", offset: at)
        }
        self.init(
            upload: upload, key: key, revision: revision, parts: parts, leftOut: leftOut,
            etag: try ObjectETag(from: &reader),
            sha256: try reader.readSHA256(),
            checksums: try reader.readMessages(
                field: "checksums", limit: CatalogLimits.checksumsPerObject),
            precondition: try ObjectPrecondition(from: &reader))
    }
}

extension CompleteUpload.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .stored(let version, let time): writer.write(tag: 22, version, time)
        case .noSuchBucket: writer.write(UInt8(21))
        case .quotaExceeded: writer.write(UInt8(237))
        case .noSuchUpload: writer.write(UInt8(41))
        case .uploadChanged(let revision): writer.write(tag: 43) { $0.write(revision) }
        case .uploadAlreadyCompleted(let version, let time): writer.write(tag: 44, version, time)
        case .preconditionFailed: writer.write(UInt8(23))
        case .noSuchKey: writer.write(UInt8(24))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 22:
            self = .stored(VersionID(rawValue: try reader.read()), at: try reader.readTimestamp())
        case 21: self = .noSuchBucket
        case 237: self = .quotaExceeded
        case 41: self = .noSuchUpload
        case 43: self = .uploadChanged(revision: try reader.read())
        case 44:
            self = .uploadAlreadyCompleted(
                VersionID(rawValue: try reader.read()), at: try reader.readTimestamp())
        case 23: self = .preconditionFailed
        case 24: self = .noSuchKey
        default: throw reader.unknownOutcome
        }
    }
}
