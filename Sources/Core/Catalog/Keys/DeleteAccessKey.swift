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
        if let present = try entry.view.accessKey(self.id) {
            try entry.secrets.count(present.wrappedSecret, isAdded: false)
        }
        entry.delete(CatalogFamilies.rows, CatalogKeys.accessKey(self.id))
        return .accessKeyDeleted
    }
}
