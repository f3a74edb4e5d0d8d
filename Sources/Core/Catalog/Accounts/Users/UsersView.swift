import OrderedStorage
import Primitives
import Wire

/// Read-only access to the users, teams and user sessions in a Raft group.
///
/// Reads throw a `StoreError` if the store fails or a row is corrupt.
public struct UsersView {
    let view: CatalogView

    init(_ view: CatalogView) { self.view = view }

    public func user(_ name: UserName) throws(StoreError) -> User? {
        try self.view.get(Tables.users[name])
    }

    public func team(_ name: UserName) throws(StoreError) -> Team? {
        try self.view.get(Tables.teams[name])
    }

    /// Returns whether a user or team has this name, even a deleted one.
    func exists(_ name: UserName) throws(StoreError) -> Bool {
        if try self.user(name) != nil { return true }
        return try self.team(name) != nil
    }

    public func twoFactor(of name: UserName) throws(StoreError) -> TwoFactor? {
        try self.view.get(Tables.twoFactors[name])
    }

    /// Returns a session and its user, or `nil` if it has expired or was revoked, or the user is
    /// not active.
    ///
    /// - Parameters:
    ///   - time: The latest log time that the caller knows.
    ///   - isPending: Whether to look for a pending session instead of a usable one.
    public func session(
        _ token: TokenHash, in slot: Slot, at time: Timestamp, isPending: Bool = false
    ) throws(StoreError) -> (session: UserSession, user: User)? {
        guard let session = try self.view.get(Tables.userSessions[slot, token.sha256]),
            let user = try self.user(session.user),
            session.end(for: user, at: time, isPending: isPending) == nil
        else { return nil }
        return (session, user)
    }

    /// Returns all stored sessions of a user, including expired ones and those of earlier epochs.
    public func sessions(of user: UserName) throws(StoreError) -> [UserSession] {
        try self.view.collect(Tables.sessionsByUser.prefix(user.drive)) {
            (row) throws(StoreError) in
            guard let session = try self.view.get(Tables.userSessions[user.slot, row.fields().1])
            else { throw .corrupt("the session index of \(user) refers to a missing session") }
            return session
        }
    }
}
