import OrderedStorage
import Primitives
import Wire

/// Returns a user's two-factor authentication settings. The result is absent if it is disabled.
@Wire public struct TwoFactorQuery: Query {
    public static let rules = QueryRules(tag: 52, mayAnswerFromMemory: true)

    @Label("of") public let user: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TwoFactor> {
        QueryResult(try view.users.twoFactor(of: self.user))
    }

    public static func withoutSecrets(_ answer: TwoFactor) -> TwoFactor {
        answer.withoutSecrets
    }
}
