package import OrderedStorage
package import Primitives
internal import Wire

/// Chooses how long a bucket keeps versions that were replaced, and queues the bucket for the leader, which looks for
/// such versions regularly. Release 0.1 had `SetVersionLifetime`, which queues nothing.
package struct SetVersionExpiry: Command {
    package static let rules = CommandRules(
        tag: 117, scope: .dataGroups, proposer: .anyNode, mayRepeat: true)

    package let bucket: BucketName
    /// Log time since another version took their place; nil: no limit.
    package let lifetime: Duration?

    package init(bucket: BucketName, lifetime: Duration?) {
        self.bucket = bucket
        self.lifetime = lifetime
    }

    package enum Outcome: UInt8, CommandOutcome {
        case versioningSet = 113
        case noSuchBucket = 21
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        entry.setBucket(self.bucket, bucket.with(versionLifetime: self.lifetime))
        try entry.queueExpiry(of: self.bucket, after: .zero)
        return .versioningSet
    }
}

extension SetVersionExpiry: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(versionLifetime: self.lifetime)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(bucket: try BucketName(from: &reader), lifetime: try reader.readVersionLifetime())
    }
}
