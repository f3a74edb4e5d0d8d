import OrderedStorage
import Primitives
import Wire

/// Claims an email address for a user, unless its claim has changed since the caller read it.
@Wire public struct ClaimEmail: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 119, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    @Label("_") public let address: EmailAddress
    @Label("for") public let user: UserName
    /// The previous claimant, who no longer has the address.
    @Label("replacing") public let previous: UserName?

    public enum Outcome: UInt8, CommandOutcome {
        case emailClaimed = 119
        case nameTaken = 49
    }

    public var slot: Slot? { self.address.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        guard case .confirmation(let token) = proof else { return proof.isAdministrator }
        return token.user == self.user && token.address == self.address
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let claimant = try EmailClaimQuery(self.address).answer(from: entry.view).found
        guard claimant == self.previous || claimant == self.user else { return .nameTaken }
        entry.put(Tables.emailClaims[self.address], self.user)
        return .emailClaimed
    }
}

/// Returns the user who last claimed an email address.
@Wire public struct EmailClaimQuery: Query {
    public static let rules = QueryRules(tag: 119, mayAnswerFromMemory: true)

    @Label("_") public let address: EmailAddress

    public var slot: Slot? { self.address.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UserName> {
        QueryResult(try view.get(Tables.emailClaims[self.address]))
    }
}
