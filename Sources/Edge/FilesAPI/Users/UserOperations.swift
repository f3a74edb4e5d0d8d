import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Accounts: one's own, and those that administrators manage.
enum UserOperations {
    static func me(_ request: FilesRequest) async throws(Problem) {
        guard let signedIn = request.signedIn else { throw .notSignedIn }
        let user = signedIn.user
        let subject = try request.subject
        var drive = JSONValue.null
        do throws(DriveError) {
            let use = try await request.drives.ask(
                DriveQuery(user.name.drive, for: subject), deadline: request.exchange.deadline)
            drive = DriveOperations.describe(use, user.name.drive)
        } catch {
            // The session opens only a part of the drive.
            guard case .refused = error else { throw Problem(error) }
        }
        guard case .object(let members) = self.describe(user) else { return }
        await request.respond(.ok, .object(members + [Member("drive", drive)]))
    }

    /// Changes how others see the user.
    static func changeMe(_ request: FilesRequest) async throws(Problem) {
        guard let signedIn = request.signedIn else { throw .notSignedIn }
        let changes = try self.changes(try await request.document())
        var user = signedIn.user
        let name = user.name
        try await mappingErrors { () throws(AccountError) in
            try await request.accounts.change(
                name, changes, by: request.right, deadline: request.exchange.deadline)
        }
        request.users.forget(signedIn.session.token)
        request.audit(.userChanged, name)
        user.displayName = changes.displayName ?? user.displayName
        user.email = changes.email ?? user.email
        await request.respond(.ok, self.describe(user))
    }

    /// Ends all sessions, and returns a new one.
    static func changePassword(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        let document = try await request.document()
        let password = try document.requiredText("password")
        try await SessionOperations.reauthenticate(request, by: "current_password", in: document)
        try await mappingErrors { () throws(AccountError) in
            try await request.accounts.setPassword(
                password, of: user, by: request.right, deadline: request.exchange.deadline)
        }
        request.audit(.passwordChanged, user)
        // The code opens one session, so that a new one needs another.
        guard try document.text("code") == nil else { return await request.respond(.noContent) }
        let signIn = UserAuthenticator.SignIn(
            name: user.text, password: password, label: request.signedIn?.session.label ?? "",
            address: request.address)
        try await SessionOperations.respond(signingIn: signIn, request)
    }

    // MARK: For administrators

    /// Refuses others before anything is looked up for them. The leader of the group decides in the end, because an edge
    /// remembers a session for a second.
    static func requireAdministrator(_ request: FilesRequest) throws(Problem) {
        guard let signedIn = request.signedIn else { throw .notSignedIn }
        guard signedIn.actsAsAdministrator else {
            throw Problem(AccountError.forbidden)
        }
    }

    static func list(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let users = try await mappingErrors { () throws(AccountError) in
            try await request.accounts.users(deadline: request.exchange.deadline)
        }
        await request.respond(.ok, .object([Member("users", .array(users.map(self.describe)))]))
    }

    /// Creates a user and invites them. With a password in the document they need no invitation.
    static func create(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let document = try await request.document()
        var user = Accounts.NewUser(try document.user("username"))
        user.isAdministrator = try document.flag("administrator")
        user.quotaBytes = try document.number("quota_bytes")
        user.password = try document.text("password")
        var changes = try self.changes(document)
        changes.mayCreateBuckets = try document.choice("may_create_buckets")
        let new = user
        let deadline = request.exchange.deadline
        let secret = try await mappingErrors { () throws(AccountError) in
            try await request.accounts.create(new, by: request.right, deadline: deadline)
            if changes != UserChanges() {
                try await request.accounts.change(
                    new.name, changes, by: request.right, deadline: deadline)
            }
            return new.password == nil
                ? try await request.accounts.invite(
                    new.name, isReset: false, by: request.right, deadline: deadline)
                : nil
        }
        request.audit(.userChanged, new.name, [.created])
        await request.respond(
            .created,
            .object([
                Member("username", .text(new.name.text)),
                Member("invitation", secret.map { self.describe($0, of: new.name) } ?? .null),
            ]))
    }

    private static func changes(_ document: FilesDocument) throws(Problem) -> UserChanges {
        var changes = UserChanges()
        changes.displayName = try self.label("display_name", document)
        changes.email = try self.label("email", document)
        return changes
    }

    /// A text that others see on their screens and terminals.
    private static func label(
        _ name: String, _ document: FilesDocument
    ) throws(Problem) -> String? {
        let text = try document.text(name, limitBytes: CatalogLimits.userLabelBytes)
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
        guard name != (try request.user) || changes.isDisabled != true else {
            throw Problem(.conflict, "is-yourself", "You can't disable yourself")
        }
        let quota = try document.number("quota_bytes")
        let (final, deadline) = (changes, request.exchange.deadline)
        try await mappingErrors { () throws(AccountError) in
            try await request.accounts.change(name, final, by: request.right, deadline: deadline)
            if document.has("quota_bytes") {
                try await request.accounts.setQuota(
                    quota, of: name, by: request.right, deadline: deadline)
            }
        }
        request.audit(
            .userChanged, name, self.noted(final) + (document.has("quota_bytes") ? [.quota] : []))
        await request.respond(.noContent)
    }

    private static func noted(_ changes: UserChanges) -> [AccountChange] {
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
        guard name != (try request.user) else {
            throw Problem(.conflict, "is-yourself", "You can't remove yourself")
        }
        let heir = try self.heir(request)
        try await mappingErrors { () throws(AccountError) in
            try await request.accounts.remove(
                name, heir: heir, by: request.right,
                deadline: request.exchange.deadline)
        }
        // The log of the account goes with its drive.
        request.audit(.userRemoved, name, in: try request.user.drive)
        await request.respond(.noContent)
    }

    /// Who gets the drives of a user or team that is removed; nil: nobody.
    static func heir(_ request: FilesRequest) throws(Problem) -> UserName? {
        guard let text = request.parameter("heir") else {
            throw .invalid("heir", "heir says who gets the drive: the name of a user, or nobody")
        }
        let heir = UserName(text)
        guard heir != nil || text == "nobody" else {
            throw .invalid("heir", "heir must be the name of a user, or nobody")
        }
        return text == "nobody" ? nil : heir
    }

    // MARK: Invitations

    static func invite(_ request: FilesRequest) async throws(Problem) {
        try self.requireAdministrator(request)
        let name = try self.name(request)
        let secret = try await mappingErrors { () throws(AccountError) in
            try await request.accounts.invite(
                name, by: request.right, deadline: request.exchange.deadline)
        }
        await request.respond(.created, self.describe(secret, of: name))
    }

    private static func describe(_ secret: PersonalSecret, of name: UserName) -> JSONValue {
        .object([
            Member("token", .text(secret.text)),
            Member("path", .text("/ui/#/invitation/\(name)/\(secret.text)")),
            Member("lifetime_seconds", .integer(Accounts.invitationSeconds)),
        ])
    }

    /// Sets the password of a user who was invited, and signs them in.
    static func acceptInvitation(_ request: FilesRequest) async throws(Problem) {
        let document = try await request.document()
        let name = try document.user("username")
        let secret = try document.requiredText("token", limitBytes: 256)
        let password = try document.requiredText("password")
        let label = try SessionOperations.label(document, request)
        try await mappingErrors { () throws(AccountError) in
            try await request.accounts.accept(
                invitation: secret, of: name, password: password,
                deadline: request.exchange.deadline)
        }
        try await SessionOperations.respond(
            signingIn: UserAuthenticator.SignIn(
                name: name.text, password: password, label: label,
                address: request.address),
            request)
    }

    private static func name(_ request: FilesRequest) throws(Problem) -> UserName {
        guard let name = UserName(request.captures[0]) else {
            throw Problem(.notFound, "no-such-user", "This is no name of a user")
        }
        return name
    }

    private static func describe(_ user: User) -> JSONValue {
        .object([
            Member("username", .text(user.name.text)),
            Member("display_name", .text(user.displayName)),
            Member("email", .text(user.email)),
            Member("administrator", .bool(user.isAdministrator)),
            Member("disabled", .bool(user.isDisabled)),
            Member("may_create_buckets", .bool(user.mayCreateBuckets)),
            Member("created_at", .text(ISOTime.text(user.created))),
        ])
    }
}
