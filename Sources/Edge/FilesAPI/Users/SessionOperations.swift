import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import ObjectAccess
import Primitives

/// Signing in and out.
enum SessionOperations {
    private static let noSuchSession = Refusal(
        .notFound, code: "no-such-session", "You have no such session"
    ).because(.notOwn("session"))

    static func create(_ request: FilesRequest, _ body: Requests.SignIn) async throws
        -> NewSessionDocument
    {
        var signIn = UserAuthenticator.SignIn(
            name: body.username, password: body.password, label: self.label(body.label, request),
            address: request.address)
        signIn.code = body.code
        signIn.scope = try body.scope.map(self.scope)
        return try await self.signIn(signIn, request)
    }

    /// Creates a session for files only, which a device can keep in place of the request's.
    static func derive(_ request: FilesRequest, _ body: Requests.FileSession) async throws
        -> NewSessionDocument
    {
        guard let parent = request.signedIn?.session else { throw Self.noSuchSession }
        let origin = RequestOrigin(
            address: request.address, label: self.label(body.label, request))
        let session = try await request.users.derive(
            from: parent, scope: try body.scope.map(self.scope) ?? .allFiles, origin: origin)
        return self.describe(session)
    }

    /// Confirms the password, which allows the session sensitive actions for ten minutes.
    static func reauthenticate(_ request: FilesRequest, _ body: Requests.Reauthentication)
        async throws
    {
        try await self.reauthenticate(request, password: body.password, code: body.code)
    }

    /// Verifies the user's password and two-factor code.
    static func reauthenticate(
        _ request: FilesRequest, password: String, code: String?
    ) async throws {
        var signIn = UserAuthenticator.SignIn(
            name: try request.user.text, password: password,
            label: request.signedIn?.session.label ?? "", address: request.address)
        signIn.code = code
        signIn.existingToken = UserAuthenticator.token(of: request.exchange)
        _ = try await request.users.signIn(signIn)
    }

    /// Returns the session label in the body, or else the user agent.
    static func label(_ given: String?, _ request: FilesRequest) -> String {
        let agent = request.exchange.head.userAgent ?? "unknown"
        return given ?? agent.prefix(bytes: CatalogLimits.userLabelBytes)
    }

    private static func scope(_ scope: Requests.Scope) throws -> AccessScope {
        let item = try scope.folder.map { try FileReference(id: $0, field: "scope.folder") }
        return AccessScope(try scope.role.map(RequestValue.role) ?? .manager, on: item?.start)
    }

    /// Signs a user in, and returns the new session. The response may set it as a cookie too.
    static func signIn(_ signIn: UserAuthenticator.SignIn, _ request: FilesRequest) async throws
        -> NewSessionDocument
    {
        let session = try await request.users.signIn(signIn)
        request.exchange.charge(.user(session.user.text))
        request.exchange.extendHeaders { headers in
            // A scoped session is for an app. The browser that requests it keeps its own.
            guard signIn.scope == nil else { return }
            // Prevent login CSRF. Browsers send `Origin` with cross-origin requests, and don't let
            // them set `X-Requested-With`.
            let sent = request.exchange.head.headers
            guard !sent.contains("origin") || sent.contains("x-requested-with") else {
                return
            }
            let cookie = SessionCookie(for: request.exchange)
            headers.addChecked("Set-Cookie", cookie.header(token: session.token))
        }
        return self.describe(session)
    }

    static func list(_ request: FilesRequest) async throws -> DocumentList<SessionDocument> {
        let user = try request.user
        let sessions = try await request.users.sessions(of: user)
        let current = request.signedIn?.session.token
        let documents = sessions.map { session in
            SessionDocument(
                id: session.token.id, label: session.label,
                createdAt: ISOTime.text(session.created), expiresAt: ISOTime.text(session.expires),
                lastUsedAt: ISOTime.text(session.lastUsed ?? session.created),
                scope: session.scope.map { .init(role: "\($0.role)", folder: $0.item?.fileID) },
                current: session.token == current)
        }
        return DocumentList(documents)
    }

    private static func describe(_ session: UserAuthenticator.NewSession) -> NewSessionDocument {
        .init(token: session.token, id: session.name.id, user: .init(username: session.user.text))
    }

    /// Revokes a session. The ID `current` stands for the request's own.
    static func revoke(_ request: FilesRequest) async throws {
        let user = try request.user
        let isOwn = request.captures[0] == "current"
        // Otherwise a stolen device could sign out those from which the user would revoke it.
        if !isOwn { try await request.require(.recentSignIn) }
        let id = isOwn ? request.signedIn?.session.token.id : request.captures[0]
        let sessions = try await request.users.sessions(of: user)
        guard let session = sessions.first(where: { $0.token.id == id }) else {
            throw Self.noSuchSession
        }
        _ = try await request.users.revoke(session.token, of: user, for: request.exchange)
    }
}
