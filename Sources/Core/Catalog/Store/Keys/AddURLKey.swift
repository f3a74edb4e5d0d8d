import OrderedStorage
import Primitives
import Wire

/// Adds a key for signing URLs, if its ID is available.
@Wire public struct AddURLKey: Command {
    public static let rules = CommandRules(
        tag: 38, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Label("_") public let key: URLKey

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case urlKeyAdded = 74
        /// A different key has this ID.
        case urlKeyTaken = 75
        case wrongMasterKey = 192
        /// The limit of `CatalogLimits.urlKeys` or `CatalogLimits.masterKeys` was reached.
        case limitReached = 5
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let keys = try entry.view.urlKeys()
        if let present = keys.first(where: { $0.id == self.key.id }) {
            return present == self.key ? .urlKeyAdded : .urlKeyTaken
        }
        guard keys.count < CatalogLimits.urlKeys else { return .limitReached }
        let envelope = self.key.wrappedPrivateKey
        if let refusal: Outcome = try entry.secrets.refusal(of: envelope) { return refusal }
        entry.put(Tables.urlKeys[Array(self.key.id.utf8)], self.key)
        try entry.secrets.count(envelope, isAdded: true)
        return .urlKeyAdded
    }
}
