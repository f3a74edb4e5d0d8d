package import OrderedStorage
package import Primitives
internal import Wire

/// The users of a group and their sessions.
package struct UsersView {
    private let view: CatalogView

    init(_ view: CatalogView) { self.view = view }

    package func user(_ name: UserName) throws(StoreError) -> User? {
        try self.view.row(CatalogFamilies.rows, CatalogKeys.user(name))
    }

    package func team(_ name: UserName) throws(StoreError) -> Team? {
        try self.view.row(CatalogFamilies.rows, CatalogKeys.team(name))
    }

    /// Whether a user or a team has the name, or had it.
    func has(_ name: UserName) throws(StoreError) -> Bool {
        if try self.user(name) != nil { return true }
        return try self.team(name) != nil
    }

    package func twoFactor(of name: UserName) throws(StoreError) -> TwoFactor? {
        try self.view.row(CatalogFamilies.rows, CatalogKeys.twoFactor(of: name))
    }

    /// A session that has not ended; nil where its user is disabled, or has ended all sessions since.
    ///
    /// - Parameter time: the latest log time that the reader knows.
    package func session(
        _ token: SessionToken, in slot: Slot, at time: Timestamp
    ) throws(StoreError) -> (session: UserSession, user: User)? {
        let key = CatalogKeys.userSession(token, of: slot)
        guard let session = try self.view.row(CatalogFamilies.rows, key, as: UserSession.self),
            session.ends > time, let user = try self.user(session.user),
            !user.isDisabled, user.sessionEpoch == session.epoch
        else { return nil }
        return (session, user)
    }

    /// All sessions of a user, whether they still open anything or not.
    package func sessions(of user: UserName) throws(StoreError) -> [UserSession] {
        let prefix = CatalogKeys.sessions(of: user)
        let cursor = self.view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        var sessions: [UserSession] = []
        while let pair = try cursor.next() {
            guard let token = SessionToken(sha256: Array(pair.key.dropFirst(prefix.count))),
                let session = try self.view.row(
                    CatalogFamilies.rows, CatalogKeys.userSession(token, of: user.slot),
                    as: UserSession.self)
            else { throw .corrupt("a session of \(user) is indexed and not there") }
            sessions.append(session)
        }
        return sessions
    }

    /// The teams of slots that the group owns, in the order of slot and name.
    func teams(after: UserName?, limit: Int) throws(StoreError) -> [Team] {
        let cursor = self.view.scan(CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.teams))
        if let after { cursor.seek(CatalogKeys.team(after) + [0]) }
        var teams: [Team] = []
        while teams.count < limit, let pair = try cursor.next() {
            let team: Team = try CatalogView.decode(pair.value, of: CatalogFamilies.rows, pair.key)
            if case .owned = try self.view.ownership(of: team.name.slot) { teams.append(team) }
        }
        return teams
    }

    /// The users of slots that the group owns, in the order of slot and name.
    func page(after: UserName?, limit: Int) throws(StoreError) -> [User] {
        let cursor = self.view.scan(CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.users))
        if let after { cursor.seek(CatalogKeys.user(after) + [0]) }
        var users: [User] = []
        while users.count < limit, let pair = try cursor.next() {
            let user: User = try CatalogView.decode(
                pair.value, of: CatalogFamilies.rows, pair.key)
            if case .owned = try self.view.ownership(of: user.name.slot) { users.append(user) }
        }
        return users
    }
}
