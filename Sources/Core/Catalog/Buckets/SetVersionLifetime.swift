import OrderedStorage
import Primitives
import Wire

/// The form of `SetVersionExpiry` from release 0.1, which doesn't queue the bucket. Old logs may
/// contain it.
package struct SetVersionLifetime: Command {
    package static let rules = CommandRules(tag: 115, scope: .dataGroups, proposer: .edge)

    package let bucket: BucketName
    /// The log time for which a noncurrent version is kept, or `nil` to keep it indefinitely.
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
        return .versioningSet
    }
}

extension SetVersionLifetime: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(versionLifetime: self.lifetime)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(bucket: try BucketName(from: &reader), lifetime: try reader.readVersionLifetime())
    }
}
