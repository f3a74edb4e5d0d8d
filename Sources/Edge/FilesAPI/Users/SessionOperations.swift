import Catalog
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import Primitives

/// Signing in and out.
enum SessionOperations {
    private static let passwordLimitBytes = 1_024

    static func create(_ request: FilesRequest) async throws(Problem) {
        let document = try await request.document()
        try document.allow(only: ["username", "password", "code", "label", "scope"])
        let name = try document.requiredText("username", limitBytes: 256)
        let password = try document.requiredText("password", limitBytes: Self.passwordLimitBytes)
        var signIn = UserAuthenticator.SignIn(
            name: name, password: password, label: try self.label(document, request),
            address: request.address)
        signIn.code = try document.text("code", limitBytes: 64)
        signIn.scope = try self.scope(document)
        try await self.respond(signingIn: signIn, request)
    }

    /// Lets the request's session take sensitive actions for ten minutes.
    static func reauthenticate(_ request: FilesRequest) async throws(Problem) {
        let document = try await request.document()
        try await self.reauthenticate(request, by: "password", in: document)
        await request.respond(.noContent)
    }

    /// Checks the password in the named member of a document, and its `code`.
    static func reauthenticate(
        _ request: FilesRequest, by member: String, in document: FilesDocument
    ) async throws(Problem) {
        var signIn = UserAuthenticator.SignIn(
            name: try request.user.text,
            password: try document.requiredText(member, limitBytes: Self.passwordLimitBytes),
            label: request.signedIn?.session.label ?? "", address: request.address)
        signIn.code = try document.text("code", limitBytes: 64)
        signIn.existingToken = UserAuthenticator.token(of: request.exchange)
        _ = try await self.signIn(signIn, request)
    }

    /// What the client calls itself, unless it names the session.
    static func label(
        _ document: FilesDocument, _ request: FilesRequest
    ) throws(Problem) -> String {
        let agent = request.exchange.head.headers.text("user-agent") ?? "unknown"
        return try document.text("label", limitBytes: CatalogLimits.userLabelBytes)
            ?? agent.prefix(bytes: CatalogLimits.userLabelBytes)
    }

    /// `{"scope": {"role": "viewer", "folder": "ada:1k9x"}}`: the session can do no more than this.
    private static func scope(_ document: FilesDocument) throws(Problem) -> AccessScope? {
        guard let scope = try document.document("scope") else { return nil }
        try scope.allow(only: ["role", "folder"])
        var item: DriveItem?
        if let id = try scope.text("folder") {
            let file = try FileReference(id: id, field: "scope.folder")
            item = DriveItem(file.path.start, in: file.drive)
        }
        return AccessScope(try scope.role("role") ?? .manager, on: item)
    }

    private static func signIn(
        _ signIn: UserAuthenticator.SignIn, _ request: FilesRequest
    ) async throws(Problem) -> UserAuthenticator.NewSession {
        do throws(Refusal) {
            return try await request.users.signIn(signIn, deadline: request.exchange.deadline)
        } catch {
            guard error == UserAuthenticator.codeNeeded else { throw Problem(error) }
            throw Problem(.unauthorized, "code-needed", error.message, field: "code")
        }
    }

    /// Signs somebody in, and answers with the session.
    static func respond(
        signingIn signIn: UserAuthenticator.SignIn, _ request: FilesRequest
    ) async throws(Problem) {
        let session = try await self.signIn(signIn, request)
        await request.respond(
            .created,
            .object([
                Member("token", .text(session.token)), Member("id", .text(session.name.id)),
                Member("user", .object([Member("username", .text(signIn.name))])),
            ])
        ) { headers in
            // Such a session is for an app. The browser that asks for it keeps its own.
            guard signIn.scope == nil else { return }
            // A page of another origin could sign its visitor in to the author's account. Browsers
            // send `Origin` with its requests, and don't let it set `X-Requested-With`.
            let sent = request.exchange.head.headers
            guard !sent.contains("origin") || sent.contains("x-requested-with") else {
                return
            }
            let cookie = SessionCookie(for: request.exchange.request)
            headers.addChecked("Set-Cookie", cookie.header(token: session.token))
        }
    }

    static func list(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        let sessions = try await mappingErrors { () throws(Refusal) in
            try await request.users.sessions(of: user, deadline: request.exchange.deadline)
        }
        let current = request.signedIn?.session.token
        await request.respond(
            .ok,
            .object([
                Member(
                    "sessions",
                    .array(
                        sessions.map { session in
                            .object([
                                Member("id", .text(session.token.id)),
                                Member("label", .text(session.label)),
                                Member("created_at", .text(ISOTime.text(session.created))),
                                Member("ends_at", .text(ISOTime.text(session.ends))),
                                Member(
                                    "last_used_at",
                                    .text(ISOTime.text(session.lastUsed ?? session.created))),
                                Member("scope", self.describe(session.scope)),
                                Member("current", .bool(session.token == current)),
                            ])
                        }))
            ]))
    }

    private static func describe(_ scope: AccessScope?) -> JSONValue {
        guard let scope else { return .null }
        return .object([
            Member("role", .text("\(scope.role)")),
            Member(
                "folder",
                scope.item.map { .text(FileDocument.id($0.number, in: $0.drive)) } ?? .null),
        ])
    }

    /// Ends one session, or with `current` the one of the request.
    static func end(_ request: FilesRequest) async throws(Problem) {
        let user = try request.user
        let id = request.captures[0]
        let sessions = try await mappingErrors { () throws(Refusal) in
            try await request.users.sessions(of: user, deadline: request.exchange.deadline)
        }
        let current = request.signedIn?.session.token
        // Such a session can end only itself.
        let isOther = id != "current" && request.signedIn?.session.mayManageAccount != true
        let session =
            isOther
            ? nil
            : sessions.first {
                id == "current" ? $0.token == current : $0.token.id == id
            }
        guard let session else {
            throw Problem(.notFound, "no-such-session", "You have no such session")
        }
        _ = try await mappingErrors { () throws(Refusal) in
            try await request.users.end(
                session.token, of: user, deadline: request.exchange.deadline)
        }
        await request.respond(.noContent)
    }
}

extension SessionToken {
    /// Names a session or a link in the API. It opens nothing.
    var id: String { Hex.encode(self.sha256.prefix(12)) }
}
