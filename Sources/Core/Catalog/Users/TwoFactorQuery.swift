import OrderedStorage
import Primitives
import Wire

/// Returns a user's two-factor authentication settings. The result is absent if it is disabled.
@Wire package struct TwoFactorQuery: Query {
    package static let rules = QueryRules(tag: 52, mayAnswerFromMemory: true)

    @Label("of") package let user: UserName

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TwoFactor> {
        try view.users.twoFactor(of: self.user).map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: TwoFactor) -> TwoFactor {
        answer.withoutSecrets
    }
}
