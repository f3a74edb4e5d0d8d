import OrderedStorage
import Primitives
import Wire

/// Sets a drive's quota. Existing files are kept even if they exceed it.
@Wire package struct SetQuota: Command {
    package static let rules = CommandRules(
        tag: 70, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    /// The quota in bytes, or `nil` for unlimited.
    @Label("_") package let quotaBytes: UInt64?
    @Label("of") package let drive: BucketName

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
