import OrderedStorage
import Primitives
import Wire

/// Opens a multipart upload. Any edge may then store its parts, concurrently and in any order.
package struct OpenUpload: Command {
    package static let rules = CommandRules(
        tag: 17, scope: .dataGroups, proposer: .edge, grows: true)

    package let bucket: BucketName
    package let key: ObjectKey
    /// The version of the bucket whose key will encrypt the parts. If it isn't the current one, the
    /// command is refused with `.bucketReplaced`.
    package let sealedFor: VersionID
    package let attributes: ObjectAttributes
    package let checksum: UploadChecksum?
    /// See `Upload.isImplicit`.
    package let isImplicit: Bool

    package init(
        bucket: BucketName, key: ObjectKey, sealedFor: VersionID,
        attributes: ObjectAttributes = ObjectAttributes(), checksum: UploadChecksum? = nil,
        isImplicit: Bool = false
    ) {
        self.bucket = bucket
        self.key = key
        self.sealedFor = sealedFor
        self.attributes = attributes
        self.checksum = checksum
        self.isImplicit = isImplicit
    }

    package enum Outcome: CommandOutcome {
        case uploadOpened(UploadID)
        case noSuchBucket
        /// The bucket was deleted and recreated with a different key.
        case bucketReplaced
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.bucket) else { return .noSuchBucket }
        guard self.sealedFor == bucket.version else { return .bucketReplaced }
        let id = UploadID(entry.version)
        let upload = Upload(
            id: id, key: self.key, sealedFor: self.sealedFor, opened: entry.now,
            attributes: self.attributes, checksum: self.checksum, isImplicit: self.isImplicit)
        try entry.uploads.open(upload, in: self.bucket)
        if !self.isImplicit {
            let listed = ListedUpload(
                key: self.key, id: id, opened: entry.now, checksum: self.checksum)
            entry.put(
                CatalogFamilies.rows,
                CatalogKeys.uploadListing(of: self.bucket, key: self.key.utf8, id),
                listed.row)
        }
        return .uploadOpened(id)
    }
}

extension OpenUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.key)
        writer.write(self.sealedFor.rawValue)
        writer.write(self.attributes)
        writer.writeOptionalMessage(self.checksum)
        writer.write(self.isImplicit)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            bucket: try BucketName(from: &reader), key: try ObjectKey(from: &reader),
            sealedFor: VersionID(rawValue: try reader.read()),
            attributes: try ObjectAttributes(from: &reader),
            checksum: try reader.readOptionalMessage(), isImplicit: try reader.readBool())
    }
}

extension OpenUpload.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .uploadOpened(let id): writer.write(tag: 40) { $0.write(id.rawValue) }
        case .noSuchBucket: writer.write(UInt8(21))
        case .bucketReplaced: writer.write(UInt8(30))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 40: self = .uploadOpened(UploadID(rawValue: try reader.read()))
        case 21: self = .noSuchBucket
        case 30: self = .bucketReplaced
        default: throw reader.unknownOutcome
        }
    }
}
