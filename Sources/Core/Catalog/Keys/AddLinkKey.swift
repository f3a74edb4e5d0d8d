import OrderedStorage
import Primitives
import Wire

/// Adds a key for signing links, if its ID is available.
@Wire package struct AddLinkKey: Command {
    package static let rules = CommandRules(
        tag: 38, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Label("_") package let key: LinkKey

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case linkKeyAdded = 74
        /// A different key has this ID.
        case linkKeyTaken = 75
        case wrongMasterKey = 192
        /// The limit of `CatalogLimits.linkKeys` or `CatalogLimits.masterKeys` was reached.
        case limitReached = 5
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let keys = try entry.view.linkKeys()
        if let present = keys.first(where: { $0.id == self.key.id }) {
            return present == self.key ? .linkKeyAdded : .linkKeyTaken
        }
        guard keys.count < CatalogLimits.linkKeys else { return .limitReached }
        let envelope = self.key.wrappedPrivateKey
        if let refusal: Outcome = try entry.secrets.refusal(of: envelope) { return refusal }
        entry.put(Tables.linkKeys[Array(self.key.id.utf8)], self.key)
        try entry.secrets.count(envelope, isAdded: true)
        return .linkKeyAdded
    }
}
