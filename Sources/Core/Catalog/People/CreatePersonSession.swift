package import OrderedStorage
package import Primitives
internal import Wire

/// Signs a person in. Only a leader that has checked the password itself proposes this.
package struct CreatePersonSession: Command {
    package static let rules = CommandRules(
        tag: 51, scope: .dataGroups, proposer: .leader, mayRepeat: true)

    package let person: PersonName
    package let token: SessionToken
    package let label: String
    package let lifetimeSeconds: UInt32
    /// The SHA-256 of the password record that the leader checked. Another one may be in force by now.
    package let password: [UInt8]
    package var terms = SessionTerms()

    package init(
        person: PersonName, token: SessionToken, label: String, lifetimeSeconds: UInt32,
        password: [UInt8]
    ) {
        self.person = person
        self.token = token
        self.label = label
        self.lifetimeSeconds = lifetimeSeconds
        self.password = password
    }

    package enum Outcome: UInt8, CommandOutcome {
        case signedIn = 53
        /// The person is disabled, has another password now, or has used the code before.
        case signInRefused = 54
    }

    package var slot: Slot? { self.person.slot }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard let person = try entry.view.people.person(self.person), !person.isDisabled,
            person.password?.sha256 == self.password
        else { return .signInRefused }
        let sessions = try entry.view.people.sessions(of: self.person)
        let existing = sessions.first { $0.token == self.token }
        if existing != nil, !self.terms.isReauthentication { return .signedIn }
        // A session that was revoked meanwhile must not come back.
        if existing == nil, self.terms.isReauthentication { return .signInRefused }
        if let factor = try entry.view.people.secondFactor(of: self.person) {
            guard let used = factor.after(self.terms.proof) else { return .signInRefused }
            try entry.set(used, of: self.person)
        }
        if existing == nil, sessions.count >= CatalogLimits.sessionsPerPerson,
            let first = sessions.min(by: { $0.ends < $1.ends })
        {
            try Self.end(first, in: entry)
        }
        var session = PersonSession(
            token: self.token, person: self.person, epoch: person.sessionEpoch, label: self.label,
            created: entry.now, ends: entry.now + .seconds(Int64(self.lifetimeSeconds)))
        session.scope = self.terms.scope
        if let existing { session = existing }
        session.authenticated = entry.now
        try entry.slotRows.set(
            PersonSessionRows.self, CatalogKeys.personSession(self.token, of: self.person.slot),
            to: session.encoded)
        var subject = Subject(self.person)
        subject.origin = self.terms.origin
        try entry.audit(.signedIn, by: subject, name: self.person.text, in: self.person.drive)
        return .signedIn
    }

    static func end(_ session: PersonSession, in entry: OpenEntry) throws(StoreFault) {
        let key = CatalogKeys.personSession(session.token, of: session.person.slot)
        try entry.slotRows.set(PersonSessionRows.self, key, to: nil)
    }
}

/// What a session is made with besides a password.
package struct SessionTerms: Equatable, Sendable {
    package var scope: AccessScope?
    /// Needed from people who have a second factor.
    package var proof: SecondFactorProof?
    package var origin: RequestOrigin?
    /// Whether the session exists already, and only its time of authentication changes.
    package var isReauthentication = false

    package init() {}
}

extension SessionTerms: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.scope)
        writer.writeOptionalMessage(self.proof)
        writer.writeOptionalMessage(self.origin)
        if self.isReauthentication { writer.write(true) }
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.scope = try reader.readOptionalMessage()
        self.proof = try reader.readOptionalMessage()
        self.origin = try reader.readOptionalMessage()
        guard reader.remaining > 0 else { return }
        self.isReauthentication = try reader.readBool()
        guard self.isReauthentication else { throw .invalid(field: "terms", offset: reader.offset) }
    }
}

extension CreatePersonSession: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.person)
        writer.write(self.token)
        writer.writeString(self.label)
        writer.write(self.lifetimeSeconds)
        writer.writeBytes(self.password)
        writer.write(self.terms)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(
            person: try PersonName(from: &reader), token: try SessionToken(from: &reader),
            label: try reader.readString(field: "label", limit: CatalogLimits.personLabelBytes),
            lifetimeSeconds: try reader.read(),
            password: Array(try reader.readBytes(field: "password", limit: 32)))
        self.terms = try SessionTerms(from: &reader)
    }
}
