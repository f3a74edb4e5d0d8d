import OrderedStorage
import Primitives
import Wire

/// Deletes an object's current version or, in a versioned bucket, hides it with a delete marker.
package struct DeleteObject: Command {
    package static let rules = CommandRules(tag: 7, scope: .dataGroups, proposer: .edge)

    package let bucket: BucketName
    package let key: ObjectKey
    package let precondition: ObjectPrecondition

    package init(bucket: BucketName, key: ObjectKey, precondition: ObjectPrecondition = .none) {
        self.bucket = bucket
        self.key = key
        self.precondition = precondition
    }

    package enum Outcome: CommandOutcome, ConditionalOutcome {
        /// `existed` is false if there was nothing to delete.
        case objectDeleted(existed: Bool)
        /// A delete marker with this version was created.
        case objectHidden(by: VersionID)
        case noSuchBucket
        case preconditionFailed
        case noSuchKey
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        let current = try entry.view.head(self.key, in: self.bucket)
        if let refusal: Outcome = self.precondition.refusal(for: current) { return refusal }
        if current != nil {
            entry.delete(CatalogFamilies.heads, CatalogKeys.head(self.key, in: self.bucket))
            entry.invalidate(.object(self.bucket, self.key))
        }
        try entry.objects.supersede(current, of: self.key, in: bucket)
        guard bucket.versioning != .never else { return .objectDeleted(existed: current != nil) }
        // Amazon S3 writes a delete marker even if there was no object.
        let marker = entry.version(in: bucket)
        entry.objects.keep(.deleteMarker(marker, at: entry.now), of: self.key, in: bucket.name)
        return .objectHidden(by: marker)
    }
}

extension DeleteObject: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.key)
        writer.write(self.precondition)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            bucket: try BucketName(from: &reader), key: try ObjectKey(from: &reader),
            precondition: try ObjectPrecondition(from: &reader))
    }
}

extension DeleteObject.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .objectDeleted(let existed): writer.write(tag: 26) { $0.write(existed) }
        case .objectHidden(let marker): writer.write(tag: 114) { $0.write(marker.rawValue) }
        case .noSuchBucket: writer.write(UInt8(21))
        case .preconditionFailed: writer.write(UInt8(23))
        case .noSuchKey: writer.write(UInt8(24))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 26: self = .objectDeleted(existed: try reader.readBool())
        case 114: self = .objectHidden(by: VersionID(rawValue: try reader.read()))
        case 21: self = .noSuchBucket
        case 23: self = .preconditionFailed
        case 24: self = .noSuchKey
        default: throw reader.unknownOutcome
        }
    }
}
