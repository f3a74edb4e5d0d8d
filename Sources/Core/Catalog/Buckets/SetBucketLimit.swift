import OrderedStorage
import Primitives
import Wire

/// Sets how much of its owner's quota a bucket may use. See `BucketUsage`.
///
/// For a deleted bucket, a `nil` limit removes the usage row.
package struct SetBucketLimit: Command {
    package static let rules = CommandRules(
        tag: 235, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    package let bucket: BucketName
    package let owner: OwnerID
    package let limitBytes: UInt64?
    /// The result of a `BucketCount`. It is ignored if the bucket has already been counted.
    package let correctionBytes: Int64?

    package init(
        _ limitBytes: UInt64?, of bucket: BucketName, ownedBy owner: OwnerID,
        correctionBytes: Int64? = nil
    ) {
        self.bucket = bucket
        self.owner = owner
        self.limitBytes = limitBytes
        self.correctionBytes = correctionBytes
    }

    package enum Outcome: UInt8, CommandOutcome {
        case bucketLimitSet = 235
        case noSuchBucket = 21
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.bucket(self.bucket)?.owner == self.owner else {
            if self.limitBytes == nil {
                entry.quotas.deleteUsage(of: self.bucket, ownedBy: self.owner)
            }
            return .noSuchBucket
        }
        var usage = try entry.view.usage(of: self.bucket, ownedBy: self.owner)
        usage.limitBytes = self.limitBytes
        if let correctionBytes, !usage.isCounted {
            usage.balance &+= correctionBytes
            usage.isCounted = true
        }
        entry.quotas.set(usage)
        return .bucketLimitSet
    }
}

extension SetBucketLimit: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.owner)
        writer.writeOptional(self.limitBytes) { $0.write($1) }
        writer.writeOptional(self.correctionBytes) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.bucket = try BucketName(from: &reader)
        self.owner = try OwnerID(from: &reader)
        self.limitBytes = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
        self.correctionBytes = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
    }
}
