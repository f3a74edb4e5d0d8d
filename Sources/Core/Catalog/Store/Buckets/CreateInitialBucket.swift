import OrderedStorage
import Primitives
import Wire

/// Creates a bucket of a new cluster, but only in the entry in which its slot gets its first owner.
/// So repeating that entry can't bring back a bucket that was deleted since.
@Wire public struct CreateInitialBucket: Command {
    public static let rules = CommandRules(
        tag: 147, scope: .dataGroups, proposer: .leader, isIdempotent: true, grows: true)

    @Label("_") public let creation: CreateBucket

    public typealias Outcome = CreateBucket.Outcome

    public var slot: Slot? { self.creation.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let ownership = try entry.viewBefore.ownership(of: self.creation.name.slot)
        guard ownership == nil else { return .bucketAlreadyOwned }
        return try self.creation.apply(to: entry)
    }
}
