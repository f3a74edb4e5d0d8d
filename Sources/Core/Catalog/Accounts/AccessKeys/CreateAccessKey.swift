import OrderedStorage
import Primitives
import Wire

/// Creates an access key, if its ID is available.
@Wire public struct CreateAccessKey: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 8, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    @Label("_") public let key: AccessKey

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case accessKeyCreated = 27
        /// A different key has this ID.
        case accessKeyTaken = 28
        case wrongMasterKey = 192
        case limitReached = 5
    }

    public var slot: Slot? { self.key.id.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isUser(self.key.owner) && !self.key.id.isFromOperator
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.view.accessKey(self.key.id) {
            return present == self.key ? .accessKeyCreated : .accessKeyTaken
        }
        let envelope = self.key.wrappedSecret
        if let refusal: Outcome = try entry.secrets.refusal(of: envelope) { return refusal }
        try entry.add(Tables.accessKeys[self.key.id], self.key)
        return .accessKeyCreated
    }
}
