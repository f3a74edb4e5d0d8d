import Catalog
import Documents
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Accounts: one's own, and those that administrators manage.
enum PersonOperations {
    static func me(_ request: FilesRequest) async throws(Problem) {
        guard let signedIn = request.signedIn else { throw .notSignedIn }
        let person = signedIn.person
        let subject = try request.subject
        var drive = JSONValue.null
        do throws(DriveFault) {
            let use = try await request.drives.ask(
                DriveQuery(person.name.drive, for: subject), deadline: request.exchange.deadline)
            drive = DriveOperations.describe(use, person.name.drive)
        } catch {
            // The session opens only a part of the drive.
            guard case .refused = error else { throw Problem(error) }
        }
        guard case .object(let members) = self.describe(person) else { return }
        await request.respond(.ok, .object(members + [Member("drive", drive)]))
    }

    /// Changes how others see the person.
    static func changeMe(_ request: FilesRequest) async throws(Problem) {
        guard let signedIn = request.signedIn else { throw .notSignedIn }
        let changes = try self.changes(try await request.document())
        var person = signedIn.person
        let name = person.name
        try await solving { () throws(AccountFault) in
            try await request.accounts.change(
                name, changes, by: request.right, deadline: request.exchange.deadline)
        }
        request.people.forget(signedIn.session.token)
        request.audit(.personChanged, name)
        person.displayName = changes.displayName ?? person.displayName
        person.email = changes.email ?? person.email
        await request.respond(.ok, self.describe(person))
    }

    /// Ends all sessions, and returns a new one.
    static func changePassword(_ request: FilesRequest) async throws(Problem) {
        let person = try request.person
        let document = try await request.document()
        let password = try document.requiredText("password")
        try await SessionOperations.reauthenticate(request, by: "current_password", in: document)
        try await solving { () throws(AccountFault) in
            try await request.accounts.setPassword(
                password, of: person, by: request.right, deadline: request.exchange.deadline)
        }
        request.audit(.passwordChanged, person)
        // The code opens one session, so that a new one needs another.
        guard try document.text("code") == nil else { return await request.respond(.noContent) }
        let signIn = PersonAuthenticator.SignIn(
            name: person.text, password: password, label: request.signedIn?.session.label ?? "",
            address: request.address)
        try await SessionOperations.respond(signingIn: signIn, request)
    }

    // MARK: For administrators

    /// Refuses others before anything is looked up for them. The leader of the group decides in the end, because an edge
    /// remembers a session for a second.
    static func requireAdministrator(_ request: FilesRequest) throws(Problem) {
        guard let signedIn = request.signedIn else { throw .notSignedIn }
        guard signedIn.actsAsAdministrator else {
            throw Problem(AccountFault.forbidden)
        }
    }

    static func list(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let people = try await solving { () throws(AccountFault) in
            try await request.accounts.people(deadline: request.exchange.deadline)
        }
        await request.respond(.ok, .object([Member("people", .array(people.map(self.describe)))]))
    }

    /// Creates a person and invites them. With a password in the document they need no invitation.
    static func create(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let document = try await request.document()
        var person = Accounts.NewPerson(try document.person("username"))
        person.isAdministrator = try document.flag("administrator")
        person.quotaBytes = try document.number("quota_bytes")
        person.password = try document.text("password")
        var changes = try self.changes(document)
        changes.mayCreateBuckets = try document.choice("may_create_buckets")
        let new = person
        let deadline = request.exchange.deadline
        let secret = try await solving { () throws(AccountFault) in
            try await request.accounts.create(new, by: request.right, deadline: deadline)
            if changes != PersonChanges() {
                try await request.accounts.change(
                    new.name, changes, by: request.right, deadline: deadline)
            }
            return new.password == nil
                ? try await request.accounts.invite(
                    new.name, isReset: false, by: request.right, deadline: deadline)
                : nil
        }
        request.audit(.personChanged, new.name, [.created])
        await request.respond(
            .created,
            .object([
                Member("username", .text(new.name.text)),
                Member("invitation", secret.map { self.describe($0, of: new.name) } ?? .null),
            ]))
    }

    private static func changes(_ document: FilesDocument) throws(Problem) -> PersonChanges {
        var changes = PersonChanges()
        changes.displayName = try self.label("display_name", document)
        changes.email = try self.label("email", document)
        return changes
    }

    /// A text that others see on their screens and terminals.
    private static func label(
        _ name: String, _ document: FilesDocument
    ) throws(Problem) -> String? {
        let text = try document.text(name, limitBytes: CatalogLimits.personLabelBytes)
        let isShown = text?.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control }
        guard isShown ?? true else {
            throw .invalid(name, "\(name) must be one line without control characters")
        }
        return text.map { InvisibleText.matches($0) ? "" : $0 }
    }

    static func change(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let name = try self.name(request)
        let document = try await request.document()
        var changes = try self.changes(document)
        changes.isAdministrator = try document.choice("administrator")
        changes.isDisabled = try document.choice("disabled")
        changes.mayCreateBuckets = try document.choice("may_create_buckets")
        guard name != (try request.person) || changes.isDisabled != true else {
            throw Problem(.conflict, "is-yourself", "You can't disable yourself")
        }
        let quota = try document.number("quota_bytes")
        let (final, deadline) = (changes, request.exchange.deadline)
        try await solving { () throws(AccountFault) in
            try await request.accounts.change(name, final, by: request.right, deadline: deadline)
            if document.has("quota_bytes") {
                try await request.accounts.setQuota(
                    quota, of: name, by: request.right, deadline: deadline)
            }
        }
        request.audit(
            .personChanged, name, self.noted(final) + (document.has("quota_bytes") ? [.quota] : []))
        await request.respond(.noContent)
    }

    private static func noted(_ changes: PersonChanges) -> [AccountChange] {
        var noted: [AccountChange] = []
        if let isAdministrator = changes.isAdministrator {
            noted.append(isAdministrator ? .promoted : .demoted)
        }
        if let isDisabled = changes.isDisabled { noted.append(isDisabled ? .disabled : .enabled) }
        if changes.mayCreateBuckets != nil { noted.append(.buckets) }
        if changes.displayName != nil || changes.email != nil { noted.append(.profile) }
        return noted
    }

    static func remove(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let name = try self.name(request)
        guard name != (try request.person) else {
            throw Problem(.conflict, "is-yourself", "You can't remove yourself")
        }
        let heir = try self.heir(request)
        try await solving { () throws(AccountFault) in
            try await request.accounts.remove(
                name, heir: heir, by: request.right,
                deadline: request.exchange.deadline)
        }
        // The log of the account goes with its drive.
        request.audit(.personRemoved, name, in: try request.person.drive)
        await request.respond(.noContent)
    }

    /// Who gets the drives of a person or team that is removed; nil: nobody.
    static func heir(_ request: FilesRequest) throws(Problem) -> PersonName? {
        guard let text = request.parameter("heir") else {
            throw .invalid("heir", "heir says who gets the drive: the name of a person, or nobody")
        }
        let heir = PersonName(text)
        guard heir != nil || text == "nobody" else {
            throw .invalid("heir", "heir must be the name of a person, or nobody")
        }
        return text == "nobody" ? nil : heir
    }

    // MARK: Invitations

    static func invite(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let name = try self.name(request)
        let secret = try await solving { () throws(AccountFault) in
            try await request.accounts.invite(
                name, by: request.right, deadline: request.exchange.deadline)
        }
        await request.respond(.created, self.describe(secret, of: name))
    }

    private static func describe(_ secret: PersonalSecret, of name: PersonName) -> JSONValue {
        .object([
            Member("token", .text(secret.text)),
            Member("path", .text("/ui/#/invitation/\(name)/\(secret.text)")),
            Member("lifetime_seconds", .integer(Accounts.invitationSeconds)),
        ])
    }

    /// Sets the password of a person who was invited, and signs them in.
    static func acceptInvitation(_ request: FilesRequest) async throws(Problem) {
        let document = try await request.document()
        let name = try document.person("username")
        let secret = try document.requiredText("token", limitBytes: 256)
        let password = try document.requiredText("password")
        let label = try SessionOperations.label(document, request)
        try await solving { () throws(AccountFault) in
            try await request.accounts.accept(
                invitation: secret, of: name, password: password,
                deadline: request.exchange.deadline)
        }
        try await SessionOperations.respond(
            signingIn: PersonAuthenticator.SignIn(
                name: name.text, password: password, label: label,
                address: request.address),
            request)
    }

    private static func name(_ request: FilesRequest) throws(Problem) -> PersonName {
        guard let name = PersonName(request.captures[0]) else {
            throw Problem(.notFound, "no-such-person", "This is no name of a person")
        }
        return name
    }

    private static func describe(_ person: Person) -> JSONValue {
        .object([
            Member("username", .text(person.name.text)),
            Member("display_name", .text(person.displayName)),
            Member("email", .text(person.email)),
            Member("administrator", .bool(person.isAdministrator)),
            Member("disabled", .bool(person.isDisabled)),
            Member("may_create_buckets", .bool(person.mayCreateBuckets)),
            Member("created_at", .text(ISOTime.text(person.created))),
        ])
    }
}
