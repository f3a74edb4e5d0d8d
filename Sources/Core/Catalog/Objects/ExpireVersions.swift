import OrderedStorage
import Primitives
import Wire

/// Deletes a bounded number of an object's versions that have outlived the bucket's version
/// lifetime.
package struct ExpireVersions: Command {
    package static let rules = CommandRules(
        tag: 137, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    package let bucket: BucketName
    package let key: ObjectKey

    package init(bucket: BucketName, key: ObjectKey) {
        self.bucket = bucket
        self.key = key
    }

    package enum Outcome: CommandOutcome {
        /// `isDone` is true once no expired versions remain.
        case versionsExpired(isDone: Bool)

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .versionsExpired(let isDone): writer.write(tag: 116) { $0.write(isDone) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            guard try reader.read(UInt8.self) == 116 else { throw reader.unknownOutcome }
            self = .versionsExpired(isDone: try reader.readBool())
        }
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let lifetime = try entry.bucket(self.bucket)?.versionLifetime else {
            return .versionsExpired(isDone: true)
        }
        let limit = CatalogLimits.versionsPerExpiry
        let expired = try entry.view.expiredVersions(
            of: self.key, in: self.bucket, by: entry.clock.date(aged: lifetime), limit: limit)
        for version in expired {
            guard entry.hasSpareRows else { return .versionsExpired(isDone: false) }
            try entry.objects.delete(version, of: self.key, in: self.bucket)
        }
        return .versionsExpired(isDone: expired.count < limit)
    }
}

extension ExpireVersions: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.key)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(bucket: try BucketName(from: &reader), key: try ObjectKey(from: &reader))
    }
}
