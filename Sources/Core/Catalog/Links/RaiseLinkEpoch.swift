import OrderedStorage
import Primitives
import Wire

/// Revokes all existing signed links to a bucket.
package struct RaiseLinkEpoch: Command {
    package static let rules = CommandRules(tag: 97, scope: .dataGroups, proposer: .edge)

    package let bucket: BucketName
    package init(of bucket: BucketName) { self.bucket = bucket }

    package enum Outcome: CommandOutcome {
        /// Carries the new epoch, which is greater than that of any existing link.
        case linkEpochRaised(VersionID)
        case noSuchBucket
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        // The list only has links from older epochs, which are all invalid from now on.
        try entry.links.deleteRevokedLinks(of: self.bucket)
        let epoch = entry.version
        entry.setBucket(self.bucket, bucket.with(links: BucketLinks(epoch: epoch)))
        entry.invalidateAccess(to: self.bucket)
        return .linkEpochRaised(epoch)
    }
}

extension RaiseLinkEpoch: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.bucket) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try BucketName(from: &reader))
    }
}

extension RaiseLinkEpoch.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .linkEpochRaised(let epoch): writer.write(tag: 97) { $0.write(epoch.rawValue) }
        case .noSuchBucket: writer.write(UInt8(21))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 97: self = .linkEpochRaised(VersionID(rawValue: try reader.read()))
        case 21: self = .noSuchBucket
        default: throw reader.unknownOutcome
        }
    }
}
