import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// The browser's side of single sign-on. A leader does all that needs trust.
extension UserAuthenticator {
    /// The cookie of a flow is named after its state, so that several tabs can sign in at once.
    private static let cookiePrefix = "holdfast-sso-"
    private static let maxFlows = 4

    /// Begins a sign-in at the provider, and adds its cookie to the response.
    ///
    /// - Returns: The URL to send the browser to. Only this browser must learn it.
    /// - Throws: 400 or 502 with the reason.
    package func beginSignOn(
        for purpose: SignOnFlow.Purpose, label: String, route: String? = nil,
        _ exchange: APIExchange
    ) async throws -> String {
        let flow = SignOnFlow(
            random: self.environment.randomBytes(32), started: self.cluster.clock.time,
            purpose: purpose,
            redirectURI: (exchange.origin + "/v1/sso/callback").prefix(
                bytes: SignOnFlow.maxURLBytes),
            label: label, route: route)
        guard case .begun(let url, let state) = try await self.send(.begin(flow), exchange) else {
            throw Refusal(.internalError, cause: "unexpected answer")
        }
        let cookies = SessionCookie(for: exchange)
        // Abandoned flows must not fill the browser's `Cookie` header. It lists the oldest first.
        let others = cookies.all(in: exchange.head, startingWith: Self.cookiePrefix)
        exchange.extendHeaders { headers in
            for old in others.dropLast(Self.maxFlows - 1).prefix(Self.maxFlows) {
                headers.addChecked("Set-Cookie", cookies.laxHeader(old.name, "", seconds: 0))
            }
            let cookie = cookies.laxHeader(
                Self.cookiePrefix + state, Base64.encodeForURL(flow.encoded),
                seconds: SignOnFlow.lifetimeSeconds)
            headers.addChecked("Set-Cookie", cookie)
        }
        return url
    }

    /// Finishes the sign-in with which the provider has sent the browser back, and responds.
    ///
    /// - Parameter code: `nil` if the provider has refused the user.
    package func finishSignOn(state: String, code: String?, _ exchange: APIExchange) async throws {
        let cookies = SessionCookie(for: exchange)
        let found = cookies.all(in: exchange.head, startingWith: Self.cookiePrefix)
            .filter { $0.name == Self.cookiePrefix + state }
        guard found.count == 1, let bytes = Base64.decodeForURL(found[0].value),
            let flow = try? SignOnFlow(decoding: bytes)
        else {
            throw Self.refused(
                "This sign-in has expired, or wasn't started in this browser at \(exchange.origin)")
        }
        exchange.extendHeaders {
            $0.addChecked("Set-Cookie", cookies.laxHeader(found[0].name, "", seconds: 0))
        }
        guard let code, code.utf8.count <= SignOnRequest.maxTokenBytes else {
            throw Self.refused("The sign-in was cancelled, or the provider has refused it")
        }
        let request = SignOnRequest.finish(
            flow, code: code, address: exchange.clientAddress,
            lifetimeSeconds: Self.lifetimeSeconds)
        guard case .signedIn(let user, let token) = try await self.send(request, exchange) else {
            throw Refusal(.internalError, cause: "unexpected answer")
        }
        exchange.user = user.text
        switch flow.purpose {
        case .browser, .invitation:
            exchange.extendHeaders {
                $0.addChecked("Set-Cookie", cookies.header(token: token))
                // It tells the web app to look for a session.
                $0.addChecked("Set-Cookie", "holdfast-signed-in=yes; Path=/ui/; SameSite=Lax")
            }
        case .session(let token):
            self.forget(TokenHash(of: token))
            guard flow.route != nil else {
                return await self.respond(exchange, page: SignInPage.done("Close this tab."))
            }
        case .app: return await SignInPage.redirectToApp(exchange, as: user, token: token)
        case .pendingApp(let login):
            let approve = ApproveLogin(login, by: user)
            guard try await self.cluster.submit(approve, deadline: self.deadline) == .loginApproved
            else { throw Self.refused("This sign-in has expired. Start again from the app") }
            return await self.respond(exchange, page: SignInPage.done("Return to the app."))
        }
        // The route is only ever a fragment, so it can't lead to another site.
        let route = (flow.route ?? "").utf8.filter { (0x21...0x7e).contains($0) }
        await SignInPage.redirect(exchange, to: "/ui/#/" + String(repairing: route))
    }

    /// Revokes the sessions that a provider's logout token names.
    package func logOut(token: String, _ exchange: APIExchange) async throws {
        _ = try await self.send(.logOut(token: token), exchange)
    }

    private func send(_ request: SignOnRequest, _ exchange: APIExchange) async throws
        -> SignOnAnswer
    {
        switch try await self.cluster.signOn(request, deadline: self.deadline) {
        case .refused(let reason):
            self.failures.note(.singleSignOn, from: exchange.clientAddress)
            throw Self.refused(reason)
        case .failed(let reason): throw Refusal(Status(502), code: "sso-unavailable", reason)
        case let answer: return answer
        }
    }

    private static func refused(_ reason: String) -> Refusal {
        Refusal(.badRequest, code: "sso-refused", reason)
    }

    /// Responds with a `SignInPage`.
    package func respond(_ exchange: APIExchange, page content: String, _ status: Status = .ok)
        async
    {
        await SignInPage.respond(exchange, content, await self.directory.brand(), status)
    }
}
