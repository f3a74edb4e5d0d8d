import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Single sign-on with OpenID Connect.
enum SignOnOperations {
    /// Says what the sign-in page offers, and how the request's user signs in.
    static func get(_ request: FilesRequest) async throws -> SignOnDocument {
        let config = try await request.users.directory.config()
        var isRecent = false
        if let session = request.signedIn?.session {
            isRecent = try await request.users.isRecentlyAuthenticated(session)
        }
        return SignOnDocument(
            provider: config.signOn?.name, passwords: config.allowsPasswords,
            recentSignIn: isRecent)
    }

    /// Begins a sign-in that creates a session, for an invited user too.
    static func begin(_ request: FilesRequest, _ body: Requests.SignOn) async throws
        -> AuthorizationDocument
    {
        var purpose = SignOnFlow.Purpose.browser
        if let secret = body.invitation {
            let name = try RequestValue.required(body.username, "username")
            purpose = .invitation(token: secret, of: try RequestValue.user(name))
        } else {
            try RequestValue.refuse(body.username, "username", "without invitation")
        }
        let label = SessionOperations.label(body.label, request)
        return try await self.begin(purpose, label: label, route: body.route, request)
    }

    /// Begins a sign-in that reauthenticates the request's session, or links its user's identity.
    static func confirm(_ request: FilesRequest, _ body: Requests.SignOnConfirmation) async throws
        -> AuthorizationDocument
    {
        guard let signedIn = request.signedIn,
            let token = UserAuthenticator.token(of: request.exchange)
        else { throw Refusal.notSignedIn }
        // The leader checks this too, but only when the user comes back.
        if signedIn.user.identity == nil { try await request.require(.recentSignIn) }
        return try await self.begin(
            .session(token: token), label: signedIn.session.label, route: body.route, request)
    }

    private static func begin(
        _ purpose: SignOnFlow.Purpose, label: String, route: String?, _ request: FilesRequest
    ) async throws -> AuthorizationDocument {
        let url = try await request.users.beginSignOn(
            for: purpose, label: label, route: route, request.exchange)
        return AuthorizationDocument(url: url)
    }

    /// The redirect URI. A user sees its response, so errors are pages too.
    static func finish(_ request: FilesRequest) async throws {
        do {
            try await request.users.finishSignOn(
                state: request.parameter("state") ?? "", code: request.parameter("code"),
                request.exchange)
        } catch {
            let refusal = Refusal(of: error)
            guard refusal.status.rawValue != 500 else { throw error }
            request.exchange.denial = refusal.denial
            let page = SignInPage.alert(refusal.message) + "<p><a href=\"/ui/\">Go back</a></p>"
            await request.users.respond(request.exchange, page: page, refusal.status)
        }
    }

    /// The back-channel logout URI, which the provider calls.
    static func logOut(_ request: FilesRequest) async throws {
        let limit = SignOnRequest.maxTokenBytes
        let form = try await request.exchange.collectBody(limitBytes: limit)
        let field = QueryParameter.split(form[...]).first {
            $0.name.elementsEqual("logout_token".utf8)
        }
        guard let token = field?.value.flatMap(PercentCoding.decodeText) else {
            throw Refusal.invalid("logout_token", "The body must be a form with a logout_token")
        }
        try await request.users.logOut(token: token, request.exchange)
        await request.respond(.ok)
    }

    static func unlink(_ request: FilesRequest) async throws {
        let name = try request.username(at: 0)
        try await request.accounts.unlinkIdentity(of: name)
    }
}
