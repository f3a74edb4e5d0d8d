import OrderedStorage
import Primitives
import Wire

/// Replaces the CORS rules of a bucket. The first rule that matches a request applies.
package struct SetCrossOrigin: Command {
    package static let rules = CommandRules(tag: 112, scope: .dataGroups, proposer: .edge)

    package let bucket: BucketName
    /// The new rules. An empty list denies all cross-origin access.
    package let rules: [CrossOriginRule]

    package init(bucket: BucketName, rules: [CrossOriginRule]) {
        self.bucket = bucket
        self.rules = rules
    }

    package enum Outcome: UInt8, CommandOutcome {
        case crossOriginSet = 112
        case noSuchBucket = 21
    }

    package var slot: Slot? { self.bucket.slot }
    package var grows: Bool { !self.rules.isEmpty }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        entry.setBucket(self.bucket, bucket.with(crossOrigin: self.rules))
        entry.invalidateAccess(to: self.bucket)
        return .crossOriginSet
    }
}

extension SetCrossOrigin: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.writeMessages(self.rules)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            bucket: try BucketName(from: &reader), rules: try reader.readCrossOriginRules())
    }
}
