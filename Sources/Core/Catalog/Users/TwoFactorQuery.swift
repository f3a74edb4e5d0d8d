import OrderedStorage
import Primitives
import Wire

/// Returns a user's two-factor authentication settings. The result is absent if it is disabled.
package struct TwoFactorQuery: Query {
    package static let rules = QueryRules(tag: 52, answerTag: 52, mayAnswerFromMemory: true)

    package let user: UserName
    package init(of user: UserName) { self.user = user }

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TwoFactor> {
        try view.users.twoFactor(of: self.user).map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: TwoFactor) -> TwoFactor {
        answer.withoutSecrets
    }
}

extension TwoFactorQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.user) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try UserName(from: &reader))
    }
}
