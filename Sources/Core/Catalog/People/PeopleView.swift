package import OrderedStorage
package import Primitives
internal import Wire

/// The people of a group and their sessions.
package struct PeopleView {
    private let view: CatalogView

    init(_ view: CatalogView) { self.view = view }

    package func person(_ name: PersonName) throws(StoreFault) -> Person? {
        try self.view.row(CatalogFamilies.rows, CatalogKeys.person(name))
    }

    package func team(_ name: PersonName) throws(StoreFault) -> Team? {
        try self.view.row(CatalogFamilies.rows, CatalogKeys.team(name))
    }

    /// Whether a person or a team has the name, or had it.
    func has(_ name: PersonName) throws(StoreFault) -> Bool {
        if try self.person(name) != nil { return true }
        return try self.team(name) != nil
    }

    package func secondFactor(of name: PersonName) throws(StoreFault) -> SecondFactor? {
        try self.view.row(CatalogFamilies.rows, CatalogKeys.secondFactor(of: name))
    }

    /// A session that has not ended; nil where its person is disabled, or has ended all sessions since.
    ///
    /// - Parameter time: the latest log time that the reader knows.
    package func session(
        _ token: SessionToken, in slot: Slot, at time: Timestamp
    ) throws(StoreFault) -> (session: PersonSession, person: Person)? {
        let key = CatalogKeys.personSession(token, of: slot)
        guard let session = try self.view.row(CatalogFamilies.rows, key, as: PersonSession.self),
            session.ends > time, let person = try self.person(session.person),
            !person.isDisabled, person.sessionEpoch == session.epoch
        else { return nil }
        return (session, person)
    }

    /// All sessions of a person, whether they still open anything or not.
    package func sessions(of person: PersonName) throws(StoreFault) -> [PersonSession] {
        let prefix = CatalogKeys.sessions(of: person)
        let cursor = self.view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        var sessions: [PersonSession] = []
        while let pair = try cursor.next() {
            guard let token = SessionToken(sha256: Array(pair.key.dropFirst(prefix.count))),
                let session = try self.view.row(
                    CatalogFamilies.rows, CatalogKeys.personSession(token, of: person.slot),
                    as: PersonSession.self)
            else { throw .corrupt("a session of \(person) is indexed and not there") }
            sessions.append(session)
        }
        return sessions
    }

    /// The teams of slots that the group owns, in the order of slot and name.
    func teams(after: PersonName?, limit: Int) throws(StoreFault) -> [Team] {
        let cursor = self.view.scan(CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.teams))
        if let after { cursor.seek(CatalogKeys.team(after) + [0]) }
        var teams: [Team] = []
        while teams.count < limit, let pair = try cursor.next() {
            let team: Team = try CatalogView.decode(pair.value, of: CatalogFamilies.rows, pair.key)
            if case .owned = try self.view.ownership(of: team.name.slot) { teams.append(team) }
        }
        return teams
    }

    /// The people of slots that the group owns, in the order of slot and name.
    func page(after: PersonName?, limit: Int) throws(StoreFault) -> [Person] {
        let cursor = self.view.scan(CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.people))
        if let after { cursor.seek(CatalogKeys.person(after) + [0]) }
        var people: [Person] = []
        while people.count < limit, let pair = try cursor.next() {
            let person: Person = try CatalogView.decode(
                pair.value, of: CatalogFamilies.rows, pair.key)
            if case .owned = try self.view.ownership(of: person.name.slot) { people.append(person) }
        }
        return people
    }
}
