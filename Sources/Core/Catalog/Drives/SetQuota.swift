package import OrderedStorage
package import Primitives
internal import Wire

/// Sets how much the files of a drive may take. What is there stays, even if it is more.
package struct SetQuota: Command {
    package static let rules = CommandRules(
        tag: 70, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let drive: BucketName
    /// Nil: no bound.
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

    package func isAllowed(to proof: PersonalProof) -> Bool { proof.isOfAdministrator }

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
