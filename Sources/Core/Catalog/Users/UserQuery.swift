import OrderedStorage
import Primitives
import Wire

/// Returns a user. Edges don't receive the password verifier, only its salt and cost, so that they
/// can do the expensive part of checking a password.
package struct UserQuery: Query {
    package static let rules = QueryRules(tag: 48, answerTag: 48, mayAnswerFromMemory: true)

    package let name: UserName
    package init(_ name: UserName) { self.name = name }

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

extension UserQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UserName(from: &reader))
    }
}
