import OrderedStorage
import Primitives
import Wire

/// Creates a session for files only, on the authority of a session without a scope. It outlasts
/// that session.
package struct DeriveUserSession: Command {
    package static let rules = CommandRules(tag: 183, scope: .dataGroups, proposer: .edge)

    package let token: TokenHash
    package let parent: TokenHash
    package let user: UserName
    /// The client's address, and the new session's label.
    package let origin: RequestOrigin

    package init(
        _ token: TokenHash, from parent: TokenHash, of user: UserName, origin: RequestOrigin
    ) {
        (self.token, self.parent, self.user, self.origin) = (token, parent, user, origin)
    }

    package enum Outcome: UInt8, CommandOutcome {
        case signedIn = 53
        /// The parent has a scope, or is no longer valid.
        case signInRefused = 54
    }

    package var slot: Slot? { self.user.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard
            let parent = try entry.view.users.session(
                self.parent, in: self.user.slot, at: entry.now)?.session,
            parent.user == self.user, parent.mayManageAccount
        else { return .signInRefused }
        try CreateUserSession.evictIfFull(entry.view.users.sessions(of: self.user), in: entry)
        var session = UserSession(
            token: self.token, user: self.user, epoch: parent.epoch, label: self.origin.label,
            created: entry.now, expires: parent.expires)
        session.scope = .allFiles
        let key = CatalogKeys.userSession(self.token, of: self.user.slot)
        try entry.slotRows.set(UserSessionRows.self, key, to: session.encoded)
        var subject = Subject(self.user)
        subject.origin = self.origin
        try entry.audit(.signedIn, by: subject, name: self.user.text, in: self.user.drive)
        return .signedIn
    }
}

extension DeriveUserSession: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.parent)
        writer.write(self.user)
        writer.write(self.origin)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try self.init(
            TokenHash(from: &reader), from: TokenHash(from: &reader), of: UserName(from: &reader),
            origin: RequestOrigin(from: &reader))
    }
}
