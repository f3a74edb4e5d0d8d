import OrderedStorage
import Primitives
import Wire

/// Removes a key for signing links, if it exists.
@Wire package struct RemoveLinkKey: Command {
    package static let rules = CommandRules(
        tag: 39, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Limit(CatalogLimits.linkKeyIDBytes) package let id: String

    package enum Outcome: UInt8, CommandOutcome {
        case linkKeyRemoved = 76
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.view.linkKeys().first(where: { $0.id == self.id }) {
            try entry.secrets.count(present.wrappedPrivateKey, isAdded: false)
        }
        entry.delete(Tables.linkKeys[Array(self.id.utf8)])
        entry.invalidate(.linkKeys)
        return .linkKeyRemoved
    }
}
