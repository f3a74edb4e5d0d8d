import OrderedStorage
import Primitives
import Wire

/// Returns a user. Edges don't receive the password verifier, only its salt and cost, so that they
/// can do the expensive part of checking a password.
@Wire package struct UserQuery: Query {
    package static let rules = QueryRules(tag: 48, mayAnswerFromMemory: true)

    @Label("_") package let name: UserName

    package var slot: Slot? { self.name.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<User> {
        try view.users.user(self.name).map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: User) -> User {
        var user = answer
        user.invitation = nil
        user.password = user.password.map {
            PasswordRecord(
                salt: $0.salt, costBits: $0.costBits, sha256: Array(repeating: 0, count: 32))
        }
        return user
    }
}
