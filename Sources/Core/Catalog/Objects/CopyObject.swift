import OrderedStorage
import Primitives
import Wire

/// Copies an object within its bucket by sharing its manifest. No data is moved.
package struct CopyObject: Command {
    package static let rules = CommandRules(
        tag: 16, scope: .dataGroups, proposer: .edge, grows: true)

    package let bucket: BucketName
    package let source: ObjectKey
    /// The source version against which the edge checked the client's conditions. If it no longer
    /// exists, the command is refused with `.sourceChanged`.
    package let version: VersionID
    package let key: ObjectKey
    /// The new object's attributes, or `nil` to copy the source's.
    package let attributes: ObjectAttributes?
    package let precondition: ObjectPrecondition

    package init(
        bucket: BucketName, source: ObjectKey, version: VersionID, key: ObjectKey,
        attributes: ObjectAttributes? = nil, precondition: ObjectPrecondition = .none
    ) {
        self.bucket = bucket
        self.source = source
        self.version = version
        self.key = key
        self.attributes = attributes
        self.precondition = precondition
    }

    package enum Outcome: CommandOutcome, ConditionalOutcome {
        case stored(VersionID, at: Timestamp)
        case noSuchBucket
        case quotaExceeded
        /// The source version no longer exists.
        case sourceChanged
        case preconditionFailed
        case noSuchKey
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        guard
            let source = try entry.view.object(
                self.source, in: self.bucket, version: self.version)
        else { return .sourceChanged }
        let current = try entry.view.head(self.key, in: self.bucket)
        if let refusal: Outcome = self.precondition.refusal(for: current) { return refusal }
        guard try entry.objects.hasQuota(for: source.size, replacing: current, in: bucket) else {
            return .quotaExceeded
        }

        try entry.manifests.retain(source.manifest, in: self.bucket)
        // This must follow `retain`, or copying an object onto itself would drop its manifest's
        // last reference.
        try entry.objects.supersede(current, of: self.key, in: bucket)

        let head = ObjectHead(
            version: entry.version(in: bucket), manifest: source.manifest,
            isInline: source.isInline, sealedFor: source.sealedFor, size: source.size,
            modified: entry.now, etag: source.etag, sha256: source.sha256,
            checksums: source.checksums, attributes: self.attributes ?? source.attributes)
        try entry.objects.makeCurrent(head, of: self.key, in: self.bucket)
        return .stored(head.version, at: head.modified)
    }
}

extension CopyObject: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.source)
        writer.write(self.version.rawValue)
        writer.write(self.key)
        writer.writeOptionalMessage(self.attributes)
        writer.write(self.precondition)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            bucket: try BucketName(from: &reader), source: try ObjectKey(from: &reader),
            version: VersionID(rawValue: try reader.read()), key: try ObjectKey(from: &reader),
            attributes: try reader.readOptionalMessage(),
            precondition: try ObjectPrecondition(from: &reader))
    }
}

extension CopyObject.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .stored(let version, let time): writer.write(tag: 22, version, time)
        case .noSuchBucket: writer.write(UInt8(21))
        case .quotaExceeded: writer.write(UInt8(237))
        case .sourceChanged: writer.write(UInt8(25))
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
        case 25: self = .sourceChanged
        case 23: self = .preconditionFailed
        case 24: self = .noSuchKey
        default: throw reader.unknownOutcome
        }
    }
}
