import OrderedStorage
import Primitives
import Wire

/// Returns a user. Edges don't receive the password verifier, only its salt and cost, so that they
/// can do the expensive part of checking a password.
@Wire public struct UserQuery: Query {
    public static let rules = QueryRules(tag: 48, mayAnswerFromMemory: true)

    @Label("_") public let name: UserName

    public var slot: Slot? { self.name.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<User> {
        QueryResult(try view.users.user(self.name))
    }

    public static func withoutSecrets(_ answer: User) -> User {
        var user = answer
        user.invitation = nil
        user.networks = []
        user.password = user.password.map {
            PasswordRecord(
                salt: $0.salt, costBits: $0.costBits, sha256: Array(repeating: 0, count: 32))
        }
        return user
    }
}
