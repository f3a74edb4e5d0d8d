import OrderedStorage
import Primitives
import Wire

/// Looks up a session and its user by token. The result is absent if the session has expired or was
/// revoked, or the user is disabled.
package struct UserSessionQuery: Query {
    package static let rules = QueryRules(tag: 50, answerTag: 50, mayAnswerFromMemory: true)

    package let token: TokenHash
    /// The slot that is encoded in the bearer token.
    package let tokenSlot: Slot

    package init(_ token: TokenHash, in slot: Slot) {
        self.token = token
        self.tokenSlot = slot
    }

    package var slot: Slot? { self.tokenSlot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<SignedInUser> {
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        guard let found = try view.users.session(self.token, in: self.tokenSlot, at: now) else {
            return .absent
        }
        return .found(
            SignedInUser(
                session: found.session, user: found.user,
                hasTwoFactor: try view.users.twoFactor(of: found.user.name) != nil))
    }

    package static func withoutSecrets(_ answer: SignedInUser) -> SignedInUser {
        SignedInUser(
            session: answer.session, user: answer.user.withoutSecrets,
            hasTwoFactor: answer.hasTwoFactor)
    }
}

/// A session and its user.
package struct SignedInUser: Equatable, Sendable {
    package let session: UserSession
    package let user: User
    /// Whether the user has two-factor authentication turned on.
    package let hasTwoFactor: Bool
    /// Whether the session may only set up two-factor authentication. The edge derives it from the
    /// `AccountPolicy`, so it isn't encoded.
    package var needsTwoFactor = false

    package init(session: UserSession, user: User, hasTwoFactor: Bool = false) {
        self.hasTwoFactor = hasTwoFactor
        self.session = session
        self.user = user
    }

    /// Returns whether the user is an administrator and has recently entered the password.
    package func actsAsAdministrator(at now: Timestamp) -> Bool {
        self.user.isAdministrator && self.session.isRecentlyAuthenticated(at: now)
    }
}

extension UserSessionQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.tokenSlot.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let token = try TokenHash(from: &reader)
        self.init(token, in: Slot(rawValue: try reader.read()))
    }
}

extension SignedInUser: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.session)
        writer.write(self.user)
        writer.write(self.hasTwoFactor)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            session: try UserSession(from: &reader), user: try User(from: &reader),
            hasTwoFactor: try reader.readBool())
    }
}
