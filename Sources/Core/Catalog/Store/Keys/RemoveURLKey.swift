import OrderedStorage
import Primitives
import Wire

/// Removes a key for signing URLs, if it exists.
@Wire public struct RemoveURLKey: Command {
    public static let rules = CommandRules(
        tag: 39, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Limit(CatalogLimits.urlKeyIDBytes) public let id: String

    public enum Outcome: UInt8, CommandOutcome {
        case urlKeyRemoved = 76
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.view.urlKeys().first(where: { $0.id == self.id }) {
            try entry.secrets.count(present.wrappedPrivateKey, isAdded: false)
        }
        entry.delete(Tables.urlKeys[Array(self.id.utf8)])
        entry.invalidate(.urlKeys)
        return .urlKeyRemoved
    }
}
