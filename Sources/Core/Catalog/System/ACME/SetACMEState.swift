import OrderedStorage
import Primitives
import Wire

/// Replaces the `ACMEState` with its next revision, so that only one leader can advance an order.
@Wire public struct SetACMEState: Command {
    public static let rules = CommandRules(
        tag: 209, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    @Label("_") public let state: ACMEState

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case acmeStateSet = 223
        case acmeStateChanged = 224
        case wrongMasterKey = 192
        case limitReached = 5
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let old = try entry.view.acmeState()
        guard self.state.revision == old.revision &+ 1 else { return .acmeStateChanged }
        let envelope = self.state.wrappedKeys
        if let refusal: Outcome = try entry.secrets.refusal(of: envelope) { return refusal }
        entry.put(Tables.acme.key, self.state)
        try entry.secrets.count(old.wrappedKeys, isAdded: false)
        try entry.secrets.count(envelope, isAdded: true)
        return .acmeStateSet
    }
}

/// Returns group 0's `ACMEState`. The result is never absent.
@Wire public struct ACMEStateQuery: Query {
    public static let rules = QueryRules(tag: 222, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ACMEState> {
        .found(try view.acmeState())
    }

    public static func withoutSecrets(_ answer: ACMEState) -> ACMEState {
        answer.with(\.wrappedKeys, [])
    }
}

extension SystemRows {
    /// Marks the ACME keys that a removed node may have, so that the leader replaces them.
    func exposeACMEKeys(to roles: NodeRoles) throws(StoreError) {
        // Edges have the certificate's key. Only meta nodes can also read the account's key.
        guard !roles.isDisjoint(with: [.edge, .meta]),
            var state = try self.entry.view.get(Tables.acme.key)
        else { return }
        // The new revision keeps a `SetACMEState` that is under way from erasing the mark.
        (state.revision, state.isKeyExposed) = (state.revision &+ 1, true)
        if roles.contains(.meta) { state.isAccountExposed = true }
        self.entry.put(Tables.acme.key, state)
    }
}
