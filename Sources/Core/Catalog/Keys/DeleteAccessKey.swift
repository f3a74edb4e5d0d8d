import OrderedStorage
import Primitives
import Wire

/// Deletes an access key, if it exists.
@Wire public struct DeleteAccessKey: Command {
    public static let rules = CommandRules(
        tag: 9, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let id: AccessKeyID

    public enum Outcome: UInt8, CommandOutcome {
        case accessKeyDeleted = 29
    }

    public var slot: Slot? { self.id.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.set(Tables.accessKeys[self.id], to: nil)
        return .accessKeyDeleted
    }
}
