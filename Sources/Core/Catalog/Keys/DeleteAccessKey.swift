import OrderedStorage
import Primitives
import Wire

/// Deletes an access key, if it exists.
@Wire package struct DeleteAccessKey: Command {
    package static let rules = CommandRules(
        tag: 9, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") package let id: AccessKeyID

    package enum Outcome: UInt8, CommandOutcome {
        case accessKeyDeleted = 29
    }

    package var slot: Slot? { self.id.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.set(Tables.accessKeys[self.id], to: nil)
        return .accessKeyDeleted
    }
}
