import OrderedStorage
import Primitives
import Wire

/// Sets a drive's quota. Existing files are kept even if they exceed it.
@Wire public struct SetQuota: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 70, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    /// The quota in bytes, or `nil` for unlimited.
    @Label("_") public let quotaBytes: UInt64?
    @Label("of") public let drive: BucketName

    public enum Outcome: UInt8, CommandOutcome {
        case quotaSet = 82
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.drive.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .noSuchBucket }
        tree.drive.quotaBytes = self.quotaBytes
        return .quotaSet
    }
}
