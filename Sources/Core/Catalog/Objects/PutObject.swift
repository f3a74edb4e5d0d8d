import OrderedStorage
import Primitives
import Wire

/// Stores a new current version of an object. A plain PUT consists of this one command.
package struct PutObject: Command {
    package static let rules = CommandRules(
        tag: 6, scope: .dataGroups, proposer: .edge, grows: true)

    package let bucket: BucketName
    package let key: ObjectKey
    package let size: UInt64
    package let etag: ObjectETag
    /// The 32-byte digest of the whole object, or `nil` if it is unknown.
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let attributes: ObjectAttributes
    package let content: ObjectContent
    package let precondition: ObjectPrecondition

    package init(
        bucket: BucketName, key: ObjectKey, size: UInt64, etag: ObjectETag,
        sha256: [UInt8]? = nil, checksums: [ObjectChecksum] = [],
        attributes: ObjectAttributes = ObjectAttributes(), content: ObjectContent,
        precondition: ObjectPrecondition = .none
    ) {
        self.bucket = bucket
        self.key = key
        self.size = size
        self.etag = etag
        self.sha256 = sha256
        self.checksums = checksums
        self.attributes = attributes
        self.content = content
        self.precondition = precondition
    }

    package enum Outcome: CommandOutcome, ConditionalOutcome {
        case stored(VersionID, at: Timestamp)
        case noSuchBucket
        case quotaExceeded
        /// The bucket was deleted and recreated with a different key after the data was encrypted.
        case bucketReplaced
        case preconditionFailed
        case noSuchKey
        /// This chunk is being deleted, or already was. The edge must store its data again under a
        /// new name.
        case chunkMarkedForDeletion(ChunkName)
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        // Check this before the precondition, which refers to the bucket that the client meant.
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
        try entry.objects.makeCurrent(head, of: self.key, in: self.bucket)
        return .stored(head.version, at: head.modified)
    }
}

extension PutObject: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.key)
        writer.write(self.size)
        writer.write(self.etag)
        writer.writeOptional(self.sha256) { $0.writeBytes($1) }
        writer.writeMessages(self.checksums)
        writer.write(self.attributes)
        writer.write(self.content)
        writer.write(self.precondition)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        let key = try ObjectKey(from: &reader)
        let sizeOffset = reader.offset
        let size = try reader.read(UInt64.self)
        let etag = try ObjectETag(from: &reader)
        let sha256 = try reader.readSHA256()
        let checksums = try reader.readMessages(
            ObjectChecksum.self, field: "checksums", limit: CatalogLimits.checksumsPerObject)
        let attributes = try ObjectAttributes(from: &reader)
        let content = try ObjectContent(from: &reader)
        guard content.allows(size: size) else { throw .invalid(field: "size", offset: sizeOffset) }
        self.init(
            bucket: bucket, key: key, size: size, etag: etag, sha256: sha256,
            checksums: checksums, attributes: attributes, content: content,
            precondition: try ObjectPrecondition(from: &reader))
    }
}

extension PutObject.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .stored(let version, let time): writer.write(tag: 22, version, time)
        case .noSuchBucket: writer.write(UInt8(21))
        case .quotaExceeded: writer.write(UInt8(237))
        case .bucketReplaced: writer.write(UInt8(30))
        case .preconditionFailed: writer.write(UInt8(23))
        case .noSuchKey: writer.write(UInt8(24))
        case .chunkMarkedForDeletion(let name): writer.write(tag: 128) { $0.write(name) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 22:
            self = .stored(VersionID(rawValue: try reader.read()), at: try reader.readTimestamp())
        case 21: self = .noSuchBucket
        case 237: self = .quotaExceeded
        case 30: self = .bucketReplaced
        case 23: self = .preconditionFailed
        case 24: self = .noSuchKey
        case 128: self = .chunkMarkedForDeletion(try ChunkName(from: &reader))
        default: throw reader.unknownOutcome
        }
    }
}
