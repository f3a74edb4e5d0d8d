import OrderedStorage
import Primitives
import Wire

/// Deletes an access key if it belongs to `owner`, which lets users revoke their own keys.
@Wire public struct DeleteOwnAccessKey: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 10, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let id: AccessKeyID
    @Label("of") public let owner: OwnerID

    public enum Outcome: UInt8, CommandOutcome {
        case accessKeyDeleted = 29
        case noSuchAccessKey = 32
    }

    public var slot: Slot? { self.id.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isUser(self.owner) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let key = try entry.view.accessKey(self.id), key.owner == self.owner else {
            return .noSuchAccessKey
        }
        _ = try DeleteAccessKey(self.id).apply(to: entry)
        return .accessKeyDeleted
    }
}
