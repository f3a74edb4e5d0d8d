import OrderedStorage
import Primitives
import Wire

/// Why a credential that still has its row no longer works.
public enum CredentialEnd: UInt8, Error, CaseIterable, WireMessage {
    case expired = 1
    /// A sign-in waits for its approval, or has had it already.
    case wrongStage = 2
    case userDisabled = 3
    /// The user hasn't signed in at the identity provider for too long.
    case userSuspended = 4
    case userDeleted = 5
    /// The user's password was changed or reset, or their linked identity removed, since.
    case passwordChanged = 6
}

extension User {
    /// Why the user's credentials don't work, or `nil` if they do.
    public var inactivity: CredentialEnd? {
        if self.isActive { return nil }
        return self.isRemoved ? .userDeleted : self.isDisabled ? .userDisabled : .userSuspended
    }
}

extension UserSession {
    /// Returns why the session doesn't work, or `nil` if it does.
    func end(for user: User?, at time: Timestamp, isPending: Bool = false) -> CredentialEnd? {
        guard let user else { return .userDeleted }
        if let inactivity = user.inactivity { return inactivity }
        guard user.sessionEpoch == self.epoch else { return .passwordChanged }
        guard self.expires > time else { return .expired }
        return self.isPending == isPending ? nil : .wrongStage
    }
}

/// Finds out why a `UserSessionQuery` has no answer. The result is absent if the session works, or
/// has no row.
@Wire public struct EndedSessionQuery: Query {
    public static let rules = QueryRules(tag: 56, mayAnswerFromMemory: true)

    @Label("_") public let token: TokenHash
    /// The slot that is encoded in the bearer token.
    @Label("in") public let tokenSlot: Slot

    public var slot: Slot? { self.tokenSlot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<EndedSession> {
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        guard let session = try view.get(Tables.userSessions[self.tokenSlot, self.token.sha256]),
            let end = session.end(for: try view.users.user(session.user), at: now)
        else { return .absent }
        return .found(EndedSession(user: session.user, end: end))
    }
}

/// The result of an `EndedSessionQuery`.
@Wire public struct EndedSession: WireMessage, Equatable {
    public let user: UserName
    public let end: CredentialEnd
}
