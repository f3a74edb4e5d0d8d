import OrderedStorage
import Primitives
import Wire

/// Looks up a session and its user by token. The result is absent if the session has expired or was
/// revoked, or the user is disabled.
@Wire public struct UserSessionQuery: Query {
    public static let rules = QueryRules(tag: 50, mayAnswerFromMemory: true)

    @Label("_") public let token: TokenHash
    /// The slot that is encoded in the bearer token.
    @Label("in") public let tokenSlot: Slot

    public var slot: Slot? { self.tokenSlot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<SignedInUser> {
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        guard let found = try view.users.session(self.token, in: self.tokenSlot, at: now) else {
            return .absent
        }
        return .found(
            SignedInUser(
                session: found.session, user: found.user,
                hasTwoFactor: try view.users.twoFactor(of: found.user.name) != nil))
    }

    public static func withoutSecrets(_ answer: SignedInUser) -> SignedInUser {
        SignedInUser(
            session: answer.session, user: answer.user.withoutSecrets,
            hasTwoFactor: answer.hasTwoFactor)
    }
}

/// A session and its user.
@Wire public struct SignedInUser: WireMessage, Equatable {
    public let session: UserSession
    public let user: User
    /// Whether the user has two-factor authentication turned on.
    public private(set) var hasTwoFactor = false
    /// Always `false`, but release 0.3.0 expects it. An edge derives it from the `AccountPolicy`.
    public private(set) var needsTwoFactor = false
}
