import OrderedStorage
import Primitives
import Wire

/// Sets a drive's quota. Existing files are kept even if they exceed it.
package struct SetQuota: Command {
    package static let rules = CommandRules(
        tag: 70, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let drive: BucketName
    /// The quota in bytes, or `nil` for unlimited.
    package let quotaBytes: UInt64?

    package init(_ quotaBytes: UInt64?, of drive: BucketName) {
        self.drive = drive
        self.quotaBytes = quotaBytes
    }

    package enum Outcome: UInt8, CommandOutcome {
        case quotaSet = 82
        case noSuchBucket = 21
    }

    package var slot: Slot? { self.drive.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .noSuchBucket }
        tree.drive.quotaBytes = self.quotaBytes
        return .quotaSet
    }
}

extension SetQuota: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.writeOptional(self.quotaBytes) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        self.init(
            try reader.readOptional { (reader) throws(FormatError) in try reader.read() },
            of: drive)
    }
}
