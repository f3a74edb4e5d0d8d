package import OrderedStorage
package import Primitives
internal import Wire

/// Asks who is signed in by a token; absent where the session has ended.
package struct PersonSessionQuery: Query {
    package static let rules = QueryRules(tag: 50, answerTag: 50, mayAnswerFromMemory: true)

    package let token: SessionToken
    /// The token begins with it.
    package let tokenSlot: Slot

    package init(_ token: SessionToken, in slot: Slot) {
        self.token = token
        self.tokenSlot = slot
    }

    package var slot: Slot? { self.tokenSlot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<SignedInPerson> {
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        guard let found = try view.people.session(self.token, in: self.tokenSlot, at: now) else {
            return .absent
        }
        return .found(
            SignedInPerson(
                session: found.session, person: found.person,
                hasTwoFactor: try view.people.secondFactor(of: found.person.name) != nil))
    }

    package static func withoutSecrets(_ answer: SignedInPerson) -> SignedInPerson {
        SignedInPerson(
            session: answer.session, person: answer.person.withoutSecrets,
            hasTwoFactor: answer.hasTwoFactor)
    }
}

package struct SignedInPerson: Equatable, Sendable {
    package let session: PersonSession
    package let person: Person
    /// Whether the user has two-factor authentication turned on.
    package let hasTwoFactor: Bool

    package init(session: PersonSession, person: Person, hasTwoFactor: Bool = false) {
        self.hasTwoFactor = hasTwoFactor
        self.session = session
        self.person = person
    }

    /// Whether the user is an administrator, and this session may act as one.
    package var actsAsAdministrator: Bool {
        self.person.isAdministrator && self.session.mayManageAccount
    }
}

extension PersonSessionQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.tokenSlot.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let token = try SessionToken(from: &reader)
        self.init(token, in: Slot(rawValue: try reader.read()))
    }
}

extension SignedInPerson: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.session)
        writer.write(self.person)
        writer.write(self.hasTwoFactor)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(
            session: try PersonSession(from: &reader), person: try Person(from: &reader),
            hasTwoFactor: try reader.readBool())
    }
}
